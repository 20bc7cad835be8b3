#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/error.h"
#include "base/instant.h"
#include "client/tool/access.h"

namespace coterie::admin_tool {

/// The answer of an admin door.
struct Fetched {
  int status = 0;  // the HTTP status
  std::string body;
  /// This machine's wall-clock time, halfway between the request and its answer.
  WallTime at;
};

/// Sends GET `path` to an admin door. The path may contain a query. Waits a few seconds at most.
/// Errors: `unavailable` if the node could not be asked (the message says why); `unknown_outcome`
/// if there was no answer.
[[nodiscard]] Result<Fetched> fetch(const tool::Access& access, const Address& door,
                                    const std::string& path);

/// Sends GET `path` to many doors, several at a time. Returns the answers in the order of the
/// doors.
[[nodiscard]] std::vector<Result<Fetched>> fetch_all(const tool::Access& access,
                                                     const std::vector<Address>& doors,
                                                     const std::string& path);

/// Sends a JSON document by POST to many doors, several at a time. Returns the answers in the order
/// of the doors.
[[nodiscard]] std::vector<Result<Fetched>> post_all(const tool::Access& access,
                                                    const std::vector<Address>& doors,
                                                    const std::string& path,
                                                    const std::string& document);

/// Sends an order to a node, as a JSON document by POST. Waits longer than fetch(), because a node
/// may need much time for an order.
[[nodiscard]] Result<Fetched> post_patiently(const tool::Access& access, const Address& door,
                                             const std::string& path, const std::string& document);

/// Encodes a text for use as a value in the query of a URL.
[[nodiscard]] std::string percent_encoded(std::string_view text);

}  // namespace coterie::admin_tool
