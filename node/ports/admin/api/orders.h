#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/error.h"
#include "base/ids.h"
#include "node/ports/admin/http/http_server.h"

/// Helpers that parse the JSON body of a POST request to the admin door.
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

}  // namespace coterie::admin
