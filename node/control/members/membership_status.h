#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/wire/messages_changes.h"
#include "node/control/epochs/founding.h"
#include "node/control/members/membership.h"
#include "node/control/members/silent_nodes.h"
#include "node/control/recovery/restore_check.h"
#include "ring/epoch.h"

namespace coterie {

/// Returns true if the autopilot joins empty nodes, and lets them recover as lost members.
[[nodiscard]] bool takes_empty_nodes(const Epoch& epoch);

/// Reports whether this node belongs to a cluster and, if not, why and what the operator can do.
class MembershipStatus {
 public:
  struct Seams {
    Log& log;
    const Membership& members;
    const RestoreCheck& restore;
    const Founding& founding;
    const SilentNodes& silent_nodes;
  };
  struct Options {
    std::string address;  ///< the address at which other nodes reach this node's gossip door
    /// True if the data directory holds files of a shard.
    bool has_data = false;
    /// True if the setting cluster.initial_members lists the nodes that form a new cluster.
    bool has_initial_members = false;
    bool is_spare = false;
    std::vector<Address> contacts = {};  ///< the other initial members, and the seeds
  };
  MembershipStatus(Seams seams, Options options) : seams_(seams), options_(std::move(options)) {}

  [[nodiscard]] wire::NodeStanding get() const;
  /// Says why this node does not belong to a cluster and what to do. Returns an empty list for a
  /// member.
  [[nodiscard]] std::vector<std::string> blockers() const;
  /// Logs why this node does not belong to a cluster, if the reasons have changed since the last
  /// call.
  void report();
  /// Remembers the epoch of a cluster that this node does not belong to yet. Then logs why this
  /// node is not a member, if the reasons have changed.
  void note_foreign(const std::shared_ptr<const Epoch>& epoch);
  /// Returns true if this node has no epoch, and note_foreign() has had the one with this mark.
  [[nodiscard]] bool has_seen(const gossip::EpochMark& mark) const;
  /// Returns the newest epoch that note_foreign() has had, or null.
  [[nodiscard]] const std::shared_ptr<const Epoch>& foreign() const { return foreign_; }
  /// Returns true if this node has neither an epoch nor data, and does not recover yet.
  [[nodiscard]] bool is_empty() const;
  /// Sets the text that says when this empty node recovers as a member; empty if it will not.
  void note_comeback(std::string text);

 private:
  [[nodiscard]] std::string way_back() const;
  [[nodiscard]] std::vector<std::string> missing_seeds() const;
  [[nodiscard]] std::string awaited_step() const;
  [[nodiscard]] std::vector<std::string> blockers_of_member() const;
  [[nodiscard]] std::vector<std::string> missing_founders() const;

  Seams seams_;
  Options options_;
  // The newest epoch seen so far that does not list this node as a member.
  std::shared_ptr<const Epoch> foreign_;
  std::string comeback_;
  std::vector<std::string> reported_;
};

}  // namespace coterie
