#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "ring/epoch.h"
#include "storage/counts/shard_counts.h"

namespace coterie::sizes {

/// Says why the count of a partition may differ from what a read would find. The worst is last.
enum class Doubt : std::uint8_t {
  none,
  lasting,  ///< keys have expired or are estimated, or too few copies have answered
  passing,  ///< a register is locked, or the copies differ
  flush,    ///< a flush may or may not have taken effect
  unknown,  ///< no copy that is complete and counted has answered
};

struct PartitionCount {
  std::uint64_t keys = 0;
  std::uint64_t stored_records = 0;  ///< of all buckets, with pages and tombstones
  Doubt doubt = Doubt::unknown;
};

/// The size of a bucket in the whole cluster. Each key counts once.
struct BucketCount {
  BucketId bucket;
  std::uint64_t flushes = 0;  ///< the highest Bucket::flushes that any shard knew
  /// The Redis keys of a Redis database, or the living records of any other bucket.
  std::uint64_t keys = 0;
  std::uint64_t expiring = 0;
  std::uint64_t bytes = 0;
  std::uint64_t held_bytes = 0;  ///< the part of `bytes` in the partitions of the first answer
  bool is_complete = true;       ///< false if some partition has Doubt::unknown
  bool is_changing = false;      ///< true if some partition has a doubt that will pass soon
  std::vector<PartitionCount> partitions = {};  ///< empty for a calm one of several buckets
};

/// What a shard says about one of its copies.
struct SurveyedCopy {
  PartitionId partition;
  bool is_complete = false;  ///< false if the copy may lack data
  std::uint64_t stored_records = 0;
};

/// Returns the answer of a shard, or nullopt if the question is malformed.
[[nodiscard]] std::optional<Bytes> answer_survey(BytesView question, const Epoch& epoch,
                                                 std::span<const SurveyedCopy> copies,
                                                 const ShardCounts& counts, std::uint64_t now_ms);

/// Collects the answers to one survey.
class SurveySheet {
 public:
  /// Buckets that the epoch does not have are left out.
  SurveySheet(std::shared_ptr<const Epoch> epoch, std::span<const BucketId> buckets);

  [[nodiscard]] Bytes question() const;
  /// Takes the answer of one shard of `node`. Returns false if it is malformed.
  bool add(NodeId node, BytesView answer);
  /// Returns true if enough copies of each partition have answered.
  [[nodiscard]] bool has_quorums() const { return lacking_ == 0; }
  [[nodiscard]] std::vector<BucketCount> result() const;

 private:
  /// A shard's view of a bucket's flushes.
  struct Flushes {
    std::uint64_t number = 0;
    bool is_prepared = false;
  };
  /// The counts of one bucket in one copy.
  struct Row {
    std::size_t bucket = 0;  // an index into buckets_
    std::uint64_t hash = 0;
    std::uint64_t keys = 0;
    std::uint64_t expiring = 0;
    std::uint64_t bytes = 0;
    Doubt doubt = Doubt::none;
  };
  struct Copy {
    std::size_t answer = 0;  // an index into flushes_
    bool is_sure = false;
    std::uint64_t stored_records = 0;
    std::size_t first_row = 0;
    std::size_t rows = 0;
  };

  [[nodiscard]] Row row_of(const Copy& copy, std::size_t bucket) const;
  [[nodiscard]] Row choose(PartitionId partition, std::size_t bucket, std::uint64_t flushes) const;

  std::shared_ptr<const Epoch> epoch_;
  std::vector<const Bucket*> buckets_;
  std::vector<std::vector<Flushes>> flushes_;  // for each answer and bucket
  std::vector<Row> rows_;
  std::vector<std::vector<Copy>> copies_;  // by partition, in the order of the answers
  std::size_t quorum_ = 0;                 // the highest one among the buckets
  std::size_t lacking_ = 0;                // the partitions with fewer sure copies
};

}  // namespace coterie::sizes
