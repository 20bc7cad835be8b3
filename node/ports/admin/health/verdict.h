#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/env/tls/tls_status.h"
#include "base/ids.h"
#include "base/instant.h"
#include "node/common/account_status.h"
#include "node/common/ring_view.h"
#include "node/control/members/silence.h"
#include "node/ports/admin/health/availability.h"
#include "node/ports/admin/health/lagging.h"
#include "node/ports/admin/health/sites.h"
#include "node/ports/admin/health/unfinished.h"
#include "node/service/tenants/held_back.h"
#include "ring/epoch.h"

namespace coterie::admin {

/// The state of a member as this node sees it. `unheard` means that this node has never heard of it
/// by gossip.
enum class SeenState : std::uint8_t { alive, suspect, dead, left, unheard };
[[nodiscard]] const char* name(SeenState state);

struct MemberFacts {
  NodeId node;
  std::string zone;
  SeenState state = SeenState::unheard;
  // The epoch that the member has, according to gossip; zero if unknown.
  EpochNumber epoch;
  // Whether the member's epoch has differed from this node's for some seconds.
  bool is_epoch_late = false;
  bool is_removed = false;  // whether a change in progress is removing the member as dead
  std::string door;         // the last known address of the member's gossip door
  /// Why no gossip arrives from the member even though it is running. Empty if gossip does arrive,
  /// or if the member is down.
  std::optional<Silence> silence = std::nullopt;
  std::optional<WallTime> unconfirmed_since = std::nullopt;  // as in MemberMeta
  /// True if the member is in another site, and this node cannot reach its peer port. Gossip may
  /// still see it alive, through a witness or a third site.
  bool is_cut_off = false;
  CopyTrouble disk = CopyTrouble::none;  ///< see worst_disk()
  std::uint64_t stuck_shards = 0;        ///< see DiskTrouble::stuck

  [[nodiscard]] bool has_bad_disk() const { return CopyHealth{.trouble = disk}.has_bad_disk(); }
  [[nodiscard]] bool is_reachable() const { return state == SeenState::alive && !is_cut_off; }
};

/// A live member that cannot reach the peer port of another one.
struct LinkFacts {
  NodeId from;
  NodeId to;
  std::string address;     // the peer port of `to`
  bool is_silent = false;  // true if nothing answers; false if connections are refused or closed
};

/// The state of one of this node's own shards.
struct ShardFacts {
  std::uint32_t shard = 0;
  enum class Store : std::uint8_t { healthy, read_only, stopped } store = Store::healthy;
  std::string reason;
  bool is_behind = false;
  std::size_t copies_in_doubt = 0;  // copies that may lack data after a loss of power
  std::size_t damaged_records = 0;  // records with a bad checksum that are not repaired yet
  std::uint64_t unreadable = 0;     // the number of key ranges that a scrub could not read
  std::string scrub_trouble;
};

/// The result of comparing this node's clock with the others. The values are in milliseconds,
/// because they are shown to people.
struct ClockFacts {
  std::int64_t ahead_ms = 0;  // how far this clock is ahead of the median; negative if it is behind
  bool is_clamped = false;
  std::int64_t clamped_by_ms = 0;  // how far this clock is ahead of the one that stamps writes
  // If half of the cluster's clocks are far ahead of the other half, nobody can tell which half is
  // right. This is the gap between the halves, or 0 if it is within limits::max_clock_skew.
  std::int64_t disputed_by_ms = 0;
};

using HeldBackBuckets = std::map<BucketId, tenants::HeldBack>;

struct Facts {
  NodeId self;
  /// The newest epoch; nullptr while the cluster forms.
  std::shared_ptr<const Epoch> epoch;
  std::vector<std::string> blockers;
  // Advice for the operator, set only if another process is using this node's id.
  std::optional<std::string> double_trouble;
  /// The members of the epoch. Other nodes that gossip knows are left out.
  std::vector<MemberFacts> members;
  MarkedCopies unsure;         // copies that count towards no quorum, even if their nodes are alive
  MarkedCopies without_votes;  // copies that count towards no quorum of a linearizable bucket
  // Why this node cannot get the fence that lets its copies vote again, and what to do.
  std::optional<std::string> fence_obstacle;
  std::vector<LinkFacts> broken_links = {};
  std::vector<ShardFacts> shards;
  std::size_t shards_expected = 0;
  ClockFacts clock;
  Lagging lagging;
  Unfinished unfinished = {};
  // Advice for the operator if the node is short of file descriptors; otherwise empty.
  std::string descriptor_shortage;
  TlsStatus tls = {};
  AccountStatus accounts = {};
  WallTime now = {};
  std::shared_ptr<const RingView> view = {};  // has what the members announce; may be null
  bool are_owners_new = false;                // as in ShardStatus
  std::set<BucketId> full_buckets = {};       // the buckets that refuse data at their size limit
  HeldBackBuckets held_back = {};
  std::set<std::uint64_t> blocked_indexes = {};  // see index::Status::State::blocked

  [[nodiscard]] std::set<NodeId> reachable() const;
};

/// The severity of a problem, in ascending order.
enum class Level : std::uint8_t { ok, degraded, forming, critical };
[[nodiscard]] const char* name(Level level);

/// One problem, with a text that says what is wrong and what to do.
struct Problem {
  Level level = Level::degraded;
  /// A fixed name by which programs can recognise the problem. It never changes.
  std::string code;
  std::string text;
  /// The node that has the problem. Zero if the problem concerns the whole cluster.
  NodeId node;
  /// The bucket that is held back or has blocked indexes; otherwise empty. Several nodes may report
  /// it with the same code. Tools then show one notice.
  std::string bucket = {};
};

struct Verdict {
  Level level = Level::ok;
  /// One line that names the worst problem, or says that all is well.
  std::string text;
  /// All problems. The worst one comes first.
  std::vector<Problem> problems;
  // How many partitions have a quorum, and how many more nodes may fail. Empty while the cluster
  // forms.
  Availability availability;
  std::vector<SiteHealth> sites = {};  // empty unless the cluster has at least two sites
};

/// Returns a warning with advice if the cluster has several nodes but keeps only one copy of each
/// record. Otherwise returns an empty string.
[[nodiscard]] std::string one_copy(const Epoch& epoch);

/// Judges the state of the cluster. The same facts always give the same verdict.
[[nodiscard]] Verdict judge(const Facts& facts);

}  // namespace coterie::admin
