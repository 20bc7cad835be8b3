#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "node/ports/s3/formats/fault.h"
#include "node/ports/s3/formats/http.h"
#include "node/ports/s3/rights/actions.h"
#include "node/ports/s3/rights/statement.h"

namespace coterie::s3 {

/// Reads the JSON of a bucket's policy. If Coterie would not enforce some part, it refuses the
/// whole, and names that part.
[[nodiscard]] Outcome<std::vector<Statement>> read_policy(std::string_view json,
                                                          std::string_view bucket);
/// Names the statement at this index of its policy for an error, by its number and its Sid.
[[nodiscard]] std::string place_of(const Statement& statement, std::size_t index);
/// Returns a policy that shows what an ACL of the bucket allows.
[[nodiscard]] std::string policy_like(Acl acl, std::string_view bucket);

/// Returns what the conditions of a policy can ask about a request (Sender::facts). If it has a
/// `form`, its fields stand for the headers that begin with x-amz.
[[nodiscard]] Pairs facts_in(const Request& request, const Pairs& form, Action action,
                             bool is_encrypted);
/// Adds the fact that a request with this ACL in its header would have. It outweighs the header.
void add_acl(Pairs& facts, Acl acl);

}  // namespace coterie::s3
