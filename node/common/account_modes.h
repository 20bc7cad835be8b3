#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "node/common/ring_view.h"
#include "node/common/shared_settings.h"

/// A cluster requires accounts from when most members' files say so, until no member's file says so
/// any more (docs/guides/accounts.md).
namespace coterie {

/// What the other members announce as their `accounts.mode`. For a member that is down, its last
/// announcement counts.
struct AccountModes {
  std::vector<NodeId> requiring;
  std::vector<NodeId> unknown;
  std::size_t open = 0;      ///< the number of members with `off` or `optional`
  bool is_fetching = false;  ///< a member in `unknown` is alive, and is being asked

  /// Returns true if a node must require accounts, whatever its own file says. A node that has
  /// started without data cannot know whether the cluster has required them, so one member is
  /// enough.
  [[nodiscard]] bool must_require(bool is_empty_node) const {
    const std::size_t members = requiring.size() + unknown.size() + open + 1;
    return requiring.size() > (is_empty_node ? 0 : members / 2);
  }
  /// Returns true if a node that requires accounts may go back to the mode in its own file.
  [[nodiscard]] bool may_open() const { return requiring.empty() && unknown.empty(); }
};

[[nodiscard]] bool requires_accounts(const SharedSettings& settings);

/// Leaves out the node `self`.
[[nodiscard]] AccountModes account_modes(const RingView& view, NodeId self);

/// Refuses a node that does not require accounts, if any member does. `settings` are the node's
/// encoded SharedSettings.
[[nodiscard]] Result<void> check_newcomer_accounts(const RingView& view, BytesView settings,
                                                   const std::string& address);

}  // namespace coterie
