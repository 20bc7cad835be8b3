#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/lifeline.h"
#include "node/transfer/anti_entropy/anti_entropy_port.h"

namespace coterie::transfer {

/// Decides whether enough other owners have answered for this node to replace its damaged data.
/// N-W+1 complete copies are enough, because every acknowledged write is in at least one of them.
/// It is also enough if all other owners have answered, because there is no one left to ask.
///
/// With sites, the same must hold in each site, because only one site may hold a local write.
struct RefillQuorum {
  struct Group {
    std::vector<NodeId> others;
    std::size_t needed = 0;  ///< how many complete copies meet every write quorum of this group
  };
  /// All other owners, and then those of each site.
  std::vector<Group> groups;

  /// Returns true if enough owners have answered to replace the damaged data. `definite` has the
  /// owners that have answered, and `full` those of them that have complete copies.
  [[nodiscard]] bool is_reached(const std::set<NodeId>& full,
                                const std::set<NodeId>& definite) const;
};

/// Repairs records of this node that have a bad checksum. Each is replaced by the merged records of
/// the other owners. This happens only when enough of them have answered (RefillQuorum), because
/// fewer answers may miss an acknowledged write. One key is repaired at a time. Used by one thread.
class DamagedRecords {
 public:
  struct Environment {
    RepairedCopies& copies;
    OtherOwners& others;
    /// Returns the owners of the partition except this node.
    std::function<std::vector<NodeId>(PartitionId)> owners;
    std::function<RefillQuorum(PartitionId)> quorum;
  };

  explicit DamagedRecords(Environment environment) : env_(std::move(environment)) {}
  DamagedRecords(const DamagedRecords&) = delete;
  DamagedRecords& operator=(const DamagedRecords&) = delete;

  /// Queues a key for repair. If limits::damaged_keys_a_shard keys are already queued, the key is
  /// ignored; anti-entropy will find it again later.
  void add(PartitionId partition, BytesView key);
  /// Starts repairing the next key. Returns false if no key is queued, if a repair is in progress,
  /// or if all queued keys are waiting for a retry.
  bool step(Instant now);
  /// Deletes a partition's damaged records instead of repairing them, and returns how many there
  /// were. Errors: those of the store.
  Result<std::size_t> give_up(PartitionId partition);
  /// Returns the time at which failed repairs will be retried. Meaningful only if size() is not 0.
  [[nodiscard]] Instant due() const { return retry_at_; }
  [[nodiscard]] std::size_t size() const { return keys_.size(); }
  /// Returns the partitions of the queued keys, each once, in ascending order.
  [[nodiscard]] std::vector<PartitionId> partitions() const;
  [[nodiscard]] std::uint64_t refilled() const { return refilled_; }

 private:
  using Key = std::pair<PartitionId, Bytes>;
  struct Gathered {
    Key key;
    RefillQuorum quorum{};  // decides whether enough of the asked owners have answered
    std::size_t unanswered = 0;
    std::set<NodeId> full = {};
    std::set<NodeId> definite = {};
    ConfigurationNumber configuration = {};
    Generation generation;
    Generation highest = {};  // the highest generation of the answers
    std::vector<Bytes> records;
  };

  void take(NodeId from, const wire::ReplicaRecordsReply& reply);
  void conclude();
  [[nodiscard]] bool are_answers_equal() const;
  [[nodiscard]] bool replace();

  Environment env_;
  std::set<Key> keys_;
  /// The key of the most recent repair attempt. Keys are repaired in ascending order.
  Key last_;
  Instant retry_at_;
  std::uint64_t refilled_ = 0;
  std::unique_ptr<Gathered> gathered_;
  Lifeline lifeline_;
};

}  // namespace coterie::transfer
