#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/id_map.h"
#include "base/ids.h"
#include "ring/autopilot_state.h"
#include "ring/bucket.h"
#include "ring/change.h"
#include "ring/site.h"
#include "ring/stage.h"
#include "ring/token.h"
#include "ring/transition/configuration.h"

namespace coterie {

/// The Member::tilt of a member that has exactly its share, and the highest tilt.
inline constexpr std::uint32_t even_tilt = 1U << 16;
inline constexpr std::uint32_t tilt_most = 1U << 24;

/// A member of the cluster, as it was when the epoch was proposed. Its address and number of shards
/// may have changed since; gossip knows the current ones.
struct Member {
  NodeId id;
  std::string zone = "default";  ///< the name of the member's zone, in printable ASCII
  /// The node's share of the copies is its weight divided by the sum of all weights. From 1 to
  /// limits::weight_most.
  std::uint32_t weight = 1;
  std::string address;      ///< the host and port of the member's gossip door
  std::string site = {};    ///< empty if the member is in no site
  bool is_witness = false;  ///< a witness votes on epochs, and holds no data
  /// Balancing has given the member more or fewer partitions than its weight says. Later plans keep
  /// that: they multiply the weight by tilt / even_tilt. 0 if the member was never balanced.
  std::uint32_t tilt = 0;

  /// Returns "site/zone", or only the zone without a site. Two sites may use the same zone names.
  [[nodiscard]] std::string whole_zone() const { return site.empty() ? zone : site + "/" + zone; }

  bool operator==(const Member&) const = default;
};

/// The rates that an operator has set for all nodes, in bytes per second. With 0, each node uses
/// its own setting.
struct Rates {
  static constexpr std::uint64_t least = 1024;
  static constexpr std::uint64_t most = std::uint64_t{1} << 40;

  std::uint64_t stream_bytes = 0;  ///< replaces streams.bytes_per_second
  std::uint64_t repair_bytes = 0;  ///< replaces anti_entropy.bytes_per_second

  [[nodiscard]] static bool allows(std::uint64_t rate) {
    return rate == 0 || (least <= rate && rate <= most);
  }
  bool operator==(const Rates&) const = default;
};

/// The contents of an epoch as plain data, for code that makes epochs. All other code uses the
/// class `Epoch`.
struct EpochContents {
  EpochNumber number;           ///< lineage and number both begin at 1
  ClusterId cluster;            ///< the id of the cluster; never zero
  std::uint64_t hash_seed = 0;  ///< the seed for hashing keys to tokens; see token_of()
  std::uint32_t partitions = 0;
  std::uint32_t replicas = 0;
  std::vector<Member> members;  ///< sorted by id
  /// The nodes that decide the next epoch, sorted by id. Their number is odd, and at most
  /// limits::voters_most.
  std::vector<NodeId> voters;
  std::vector<Bucket> buckets;  ///< sorted by id; names are unique
  /// The owners of all partitions, one partition after the other. The owners of partition p begin
  /// at index p * replicas. They are distinct, and the preferred coordinator is first.
  std::vector<NodeId> owners;
  /// The configuration number of each partition, at least 1.
  std::vector<ConfigurationNumber> configurations;
  std::vector<Stage> stages;    ///< for each partition: the stage of its change, or `stable`
  std::vector<Change> changes;  ///< the changes of owners in progress, sorted by id
  /// The highest id of all buckets that were deleted, or 0 if none was.
  BucketId highest_deleted_bucket{};
  /// The revisions of a new linearizable bucket begin above this number. Deleting a bucket raises
  /// the number, so that a key's revision cannot go backwards in a re-created bucket.
  std::uint64_t next_revision_base = 0;
  /// True if all members know transactions over several partition keys. It is never cleared.
  bool has_transactions = false;
  /// How many members have left while the cluster had feeds. Their notes have left with them.
  std::uint64_t departures = 0;
  /// The sites that hold copies, in the order of their owners. Empty in a ring without sites.
  std::vector<Site> sites = {};
  /// The sites of the new owners, while a resize changes them. Otherwise empty.
  std::vector<Site> new_sites = {};
  autopilot::State autopilot = {};
  /// True if all members know wire::large_changes_feature, so that its formats may be stored. It is
  /// never cleared.
  bool has_large_changes = false;
  Rates rates = {};

  /// Returns true if the autopilot was set, or a member was balanced. Older builds refuse such an
  /// epoch.
  [[nodiscard]] bool uses_autopilot() const;

  /// Returns the number of copies per partition after the changes in progress have finished. It
  /// differs from `replicas` only during a resize, which always covers all partitions.
  [[nodiscard]] std::uint32_t new_replicas() const {
    if (changes.empty() || changes.front().handovers.empty()) return replicas;
    return static_cast<std::uint32_t>(changes.front().handovers.front().new_owners.size());
  }

  bool operator==(const EpochContents&) const = default;
};

/// A numbered, immutable and verified description of the ring: the members of the cluster, and the
/// owners of each partition. Threads share it as std::shared_ptr<const Epoch>.
class Epoch {
 public:
  /// Creates an epoch after checking `contents` against the size limits and the rules documented in
  /// EpochContents. Owners and voters must be members. Each bucket must have r + w > replicas, with
  /// r and w between 1 and replicas.
  [[nodiscard]] static Result<Epoch> make(EpochContents contents);

  [[nodiscard]] EpochNumber number() const { return contents_.number; }
  [[nodiscard]] ClusterId cluster() const { return contents_.cluster; }
  [[nodiscard]] std::uint64_t hash_seed() const { return contents_.hash_seed; }
  [[nodiscard]] std::uint32_t partitions() const { return contents_.partitions; }
  [[nodiscard]] std::uint32_t replicas() const { return contents_.replicas; }
  [[nodiscard]] std::uint32_t new_replicas() const { return contents_.new_replicas(); }
  [[nodiscard]] bool is_resizing() const {
    return new_replicas() != replicas() || !contents_.new_sites.empty();
  }
  [[nodiscard]] std::span<const Site> sites() const { return contents_.sites; }
  /// Returns the sites after the changes in progress have finished.
  [[nodiscard]] std::span<const Site> new_sites() const {
    return contents_.new_sites.empty() ? contents_.sites : contents_.new_sites;
  }
  [[nodiscard]] std::span<const Member> members() const { return contents_.members; }
  [[nodiscard]] std::span<const NodeId> voters() const { return contents_.voters; }
  [[nodiscard]] std::span<const Bucket> buckets() const { return contents_.buckets; }
  [[nodiscard]] const autopilot::State& autopilot() const { return contents_.autopilot; }
  [[nodiscard]] const EpochContents& contents() const { return contents_; }
  /// A 64-bit hash of the whole contents. Two epochs with the same number and hash are equal.
  [[nodiscard]] std::uint64_t hash() const { return hash_; }

  [[nodiscard]] Token token(const Bucket& bucket, BytesView partition_key) const {
    return bucket.is_linearizable()
               ? slotted_token_of(bucket.id, partition_key, contents_.hash_seed)
               : token_of(bucket.id, partition_key, contents_.hash_seed);
  }
  [[nodiscard]] Token token(BucketId bucket, BytesView partition_key) const;
  [[nodiscard]] PartitionId partition(Token token) const {
    return partition_of(token, contents_.partitions);
  }

  /// Returns the N owners of the partition, with the preferred coordinator first. The span is valid
  /// for the lifetime of this Epoch. Here and below, `partition` must be less than partitions().
  [[nodiscard]] std::span<const NodeId> owners(PartitionId partition) const;
  [[nodiscard]] bool owns(NodeId node, PartitionId partition) const;
  [[nodiscard]] ConfigurationNumber configuration(PartitionId partition) const;
  /// Returns a number that grows whenever the configuration of some partition changes.
  [[nodiscard]] std::uint64_t sum_of_configurations() const;
  [[nodiscard]] Stage stage(PartitionId partition) const;
  /// Returns the partition's owners and the stage of its change. The functions in ring/transition
  /// use them to compute quorums and to decide when the next stage may begin. The result is valid
  /// for the lifetime of this Epoch.
  [[nodiscard]] transition::Configuration at(PartitionId partition) const;
  [[nodiscard]] std::span<const Change> changes() const { return contents_.changes; }
  /// Returns the partition's change of owners, or null if the partition is stable.
  [[nodiscard]] const Change* change(PartitionId partition) const;
  /// Returns true if the node leaves the cluster when a change finishes.
  [[nodiscard]] bool is_leaving(NodeId node) const;
  /// The nodes that have a copy of the partition or are getting one: the owners, followed by the
  /// new owners of a change. Each node is listed once.
  [[nodiscard]] std::vector<NodeId> holders(PartitionId partition) const;
  [[nodiscard]] bool holds(NodeId node, PartitionId partition) const;
  /// The partitions that `node` holds, in ascending order.
  [[nodiscard]] std::vector<PartitionId> partitions_held_by(NodeId node) const;
  /// Returns the owners that answer reads and coordinate requests: the new owners at the stage
  /// `cut_over`, and owners() otherwise. The span is valid for the lifetime of this Epoch.
  [[nodiscard]] std::span<const NodeId> readers(PartitionId partition) const;
  /// Returns the first `most` nodes of the preference list. The owners come first, then the
  /// fallbacks, which are the owners of the following partitions on the ring. Members that own
  /// nothing come last, sorted by id. Witnesses are left out.
  [[nodiscard]] std::vector<NodeId> preference_list(PartitionId partition, std::size_t most) const;
  /// The partitions that `node` owns, in ascending order.
  [[nodiscard]] std::vector<PartitionId> partitions_of(NodeId node) const;

  /// member() and bucket() return null if the id or name is unknown. The pointer is valid for the
  /// lifetime of this Epoch.
  [[nodiscard]] const Member* member(NodeId id) const;
  [[nodiscard]] const Bucket* bucket(BucketId id) const;
  [[nodiscard]] const Bucket* bucket(std::string_view name) const;
  [[nodiscard]] bool was_deleted(BucketId id) const {
    return id <= contents_.highest_deleted_bucket && bucket(id) == nullptr;
  }
  /// The index of `id` in members(), or nullopt if it is not a member.
  [[nodiscard]] std::optional<std::size_t> member_index(NodeId id) const;

  bool operator==(const Epoch& other) const { return contents_ == other.contents_; }

 private:
  explicit Epoch(EpochContents contents);
  [[nodiscard]] const Handover* handover(PartitionId partition) const;

  EpochContents contents_;
  // The indexes of contents_.buckets, sorted by the name of the bucket.
  std::vector<std::uint16_t> buckets_by_name_;
  IdMap<BucketId, std::uint16_t> buckets_by_id_;  // each index of contents_.buckets, plus 1
  std::uint64_t hash_ = 0;
};

}  // namespace coterie
