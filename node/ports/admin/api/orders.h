#pragma once

#include <map>
#include <string>

#include "base/error.h"
#include "base/ids.h"
#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"

/// Helpers that parse the JSON body of a POST request to the admin door, and format the response.
namespace coterie::admin {

/// Returns `invalid_argument` with this message.
[[nodiscard]] std::unexpected<Error> wrong_order(std::string words);

/// The fields of an order's JSON body, by name. Unsigned integers and booleans are converted to
/// strings, and null fields are omitted. read_order() rejects all other non-string values with
/// `invalid_argument`.
using Order = std::map<std::string, std::string>;
[[nodiscard]] Result<Order> read_order(const HttpRequest& request);

/// Returns the value of the field `name`, or an empty string if the field is missing.
[[nodiscard]] std::string field(const Order& order, const std::string& name);
/// Parses the field `name` as a node id. Errors: invalid_argument.
[[nodiscard]] Result<NodeId> node_in(const Order& order, const std::string& name);

/// Parses the field `name` as a boolean. A missing field counts as false. Errors: invalid_argument.
[[nodiscard]] Result<bool> flag_in(const Order& order, const std::string& name);
/// Parses the field `name` as an unsigned integer. Errors: invalid_argument.
[[nodiscard]] Result<std::uint64_t> number_in(const Order& order, const std::string& name);

/// Runs a task on all shards and returns the sum of the results. A shard that returns not_found
/// contributes 0. All other errors, from a shard or from `source`, are passed on.
[[nodiscard]] Result<std::uint64_t> sum_over_shards(const Source& source, ShardOrder task);

/// Returns the JSON answer to an order: {"format": 1, "action": ..., `what`: `count`}.
/// If `count` is an error, returns that error.
[[nodiscard]] Result<std::string> done_document(const std::string& action, const std::string& what,
                                                const Result<std::uint64_t>& count);

}  // namespace coterie::admin
