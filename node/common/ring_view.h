#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/clock_bounds.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/wire/messages.h"
#include "ring/epoch.h"
#include "ring/partition_marks.h"

namespace coterie {

struct SharedSettings;

/// A live node that a member cannot reach on its peer port.
struct Unreached {
  NodeId node;
  bool is_silent = false;  ///< true if nothing answers; false if connections are refused or closed

  auto operator<=>(const Unreached&) const = default;
};

/// A node that has answered much later than others in the last seconds.
struct SlowNode {
  NodeId node;
  bool is_lasting = false;  ///< true if that has happened several times

  auto operator<=>(const SlowNode&) const = default;
};
[[nodiscard]] bool has_node(const std::vector<SlowNode>& slow, NodeId node);

/// Says why the announced times of unconfirmed writes may leave out some writes.
struct RiskGaps {
  bool has_unchecked = false;  ///< the member's site may have unconfirmed writes without hints
  bool has_lost_data = false;  ///< the member may have lost writes that it confirmed to any site

  bool operator==(const RiskGaps&) const = default;
};

/// The shards of a member whose disks are in trouble. Bit i stands for shard i.
struct DiskTrouble {
  std::uint64_t failed = 0;  ///< a write or sync has failed, so the shard has stopped
  std::uint64_t hung = 0;    ///< no sync returns
  std::uint64_t full = 0;
  std::uint64_t stuck = 0;  ///< the shard's loop is blocked; its disk also counts as hung or failed

  bool operator==(const DiskTrouble&) const = default;
};

/// Facts that gossip spreads about a member, besides whether it is alive. The gossip code calls
/// them `meta`.
struct MemberMeta {
  Address client;
  Address peer;
  Address admin;
  std::uint16_t shards = 0;
  RunId run;
  std::string zone;
  std::uint32_t weight = 0;
  std::string build;
  /// The partitions whose copy on this member is damaged or being refilled, and so counts towards
  /// no quorum. Encoded by mark_partitions().
  Bytes unsure;
  /// Where Redis clients connect. The port is 0 if the member does not serve them.
  Address redis = {};
  /// Bits that say which features the member supports (base/wire/feature_bits.h). 0 for older
  /// builds, which do not send them.
  std::uint64_t features = 0;
  /// The hash of the member's encoded SharedSettings. 0 for builds without
  /// wire::redis_layout_feature.
  std::uint64_t settings_hash = 0;
  /// The name by which operators know the member. Empty without wire::node_name_feature.
  std::string name = {};
  /// Sorted by node. The list may be incomplete, because gossip has little room. Empty
  /// without wire::large_frames_feature.
  std::vector<Unreached> unreached = {};
  /// The partitions whose copy on this member does not vote in linearizable buckets, although it is
  /// not unsure. Encoded by mark_partitions(). Empty without wire::vote_marks_feature.
  Bytes without_votes = {};
  /// The time of the oldest write that this member has coordinated and that no other site has
  /// confirmed. A write of the last second or two is not announced.
  std::optional<WallTime> unconfirmed_since = {};
  RiskGaps risk_gaps = {};
  /// The nodes that this member finds slow. Empty without wire::slow_nodes_feature.
  std::vector<SlowNode> slow = {};
  /// Where HTTP clients connect. The port is 0 if the member does not serve them.
  Address http = {};
  /// Older builds do not announce this. copy_health() says what it means for each copy.
  DiskTrouble disks = {};
  /// The further ports for Redis clients. A port is 0 if the member lacks it.
  Address sentinel = {};
  Address replica = {};

  bool operator==(const MemberMeta&) const = default;
};

[[nodiscard]] Bytes encode_meta(const MemberMeta& meta);
/// Decodes a member's metadata. Errors: corrupt, unsupported_version.
[[nodiscard]] Result<MemberMeta> decode_meta(BytesView bytes);

/// A member as this node sees it now.
struct PeerView {
  NodeId node;
  Address gossip;
  wire::Liveness liveness = wire::Liveness::dead;
  EpochNumber epoch;
  // What the member has announced about itself through gossip. Empty until gossip has heard of the
  // member.
  MemberMeta meta;
  // True if the member's epoch has differed from this node's for several seconds.
  bool is_epoch_late = false;
  // True if a change in progress is removing this member as dead. The member then counts as dead
  // even if it responds.
  bool is_removed = false;
  // The settings that `meta.settings_hash` stands for. Null if this node does not know them.
  std::shared_ptr<const SharedSettings> settings = {};

  /// Returns true if the member could be asked for settings that this node lacks.
  [[nodiscard]] bool has_unknown_settings() const {
    return settings == nullptr && meta.settings_hash != 0 && liveness == wire::Liveness::alive;
  }

  bool operator==(const PeerView&) const = default;
};

/// The member `from` is alive, but reports that it cannot reach the peer port of the live node
/// `to`.
struct BrokenLink {
  const PeerView* from = nullptr;
  const PeerView* to = nullptr;
  bool is_silent = false;  ///< as in Unreached
};

/// The ring and the state of its members, as far as the control loop knows them. A view never
/// changes, so all shards can share it.
struct RingView {
  // The ring's current epoch. May be null only before the shards have started.
  std::shared_ptr<const Epoch> epoch;
  // All members of the epoch, plus any other nodes known through gossip, sorted by node id.
  std::vector<PeerView> peers;
  // The range in which this node's wall clock must lie to be considered correct. nullopt if the
  // node has nothing to compare its clock with.
  std::optional<ClockBounds> clock;
  ClockTrust clock_trust = ClockTrust::agreed;

  /// Returns the member with this id, or null if it is unknown.
  [[nodiscard]] const PeerView* peer(NodeId node) const;
  /// Returns this node's wall time, or the nearest time that the other nodes' clocks allow.
  [[nodiscard]] WallTime cluster_time(Instant now, WallTime wall) const {
    return clock ? clock->clamp(now, wall) : wall;
  }
  /// Returns the unsure copies of each member that has any. They do not count towards quorums (see
  /// MemberMeta::unsure).
  [[nodiscard]] MarkedCopies unsure_copies() const;
  /// Returns the broken links between members. The result points into this view.
  [[nodiscard]] std::vector<BrokenLink> broken_links() const;
  /// Returns the members that a running member finds slow, sorted by id. The slowness is lasting
  /// if two members say so, or the only other one of the site. Returns none while a member of an
  /// older release runs, because that member would choose other coordinators than the rest.
  [[nodiscard]] std::vector<SlowNode> slow_nodes() const;
  /// Returns the copies that do not vote in linearizable buckets (see MemberMeta::without_votes).
  [[nodiscard]] MarkedCopies copies_without_votes() const;
  /// Returns true if the site may have more writes at risk than its members announce, until copies
  /// have been compared or refilled.
  [[nodiscard]] bool has_risk_gaps(const std::string& site) const;
};

}  // namespace coterie
