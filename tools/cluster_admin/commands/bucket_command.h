#pragma once

#include <functional>
#include <string>
#include <vector>

#include "tools/cluster_admin/fetch.h"
#include "tools/cluster_admin/session.h"
#include "tools/cluster_admin/views/views.h"

/// Functions that read a node's JSON documents for the command `bucket`.
namespace coterie::admin_tool {

/// Formats the list of buckets in a /v1/ring document. Fails with `corrupt` if `document` is
/// malformed.
[[nodiscard]] Result<Rendered> buckets_view(const std::string& document, bool use_color);

/// Fetches /v1/members from each of these admin addresses.
using AskNodes = std::function<std::vector<Result<Fetched>>(const std::vector<Address>&)>;

/// Returns a comma-separated list of the live members that may lack the epoch of the node that
/// sent `document`. Fails with `corrupt` if `document` is not a /v1/members document.
/// Gossip can take many seconds to report a member's new epoch, so this also asks those members.
[[nodiscard]] Result<std::string> nodes_behind(const std::string& document,
                                               const AskNodes& ask_nodes);

struct Confirmation {
  std::string warning;  ///< ends with a newline
  std::string verb;     ///< such as "delete"
  std::string thing;    ///< such as "bucket"
  std::string name;
};
/// Prints the warning, and lets the user type the name. Without a terminal, it asks for --yes.
/// Returns exit_well if the user has confirmed.
[[nodiscard]] int confirm_by_name(const Options& options, const Confirmation& asked);

/// Waits until all live nodes have the new epoch. Otherwise the user's next request may reach a
/// node that does not know the bucket yet.
void wait_for_others(const Options& options);

}  // namespace coterie::admin_tool
