#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "storage/records/key.h"
#include "storage/records/merkle_tree.h"
#include "storage/records/record_counts.h"

namespace coterie {

/// The keys and bytes of each bucket in each partition of a shard
/// (docs/internals/keys-on-registers.md).
class ShardCounts {
 public:
  /// The sum for those records of a bucket that have the same Weight::flushes.
  struct Row {
    BucketId bucket;
    Weight sum;
    std::uint64_t fresh_expiry_ms = 0;  ///< the first expiry written since begin_expiry_search()
  };
  /// The counts of one bucket.
  struct Sum {
    Weight living;
    RecordCounts leftovers;  ///< the data that a flush has removed, and that is still stored
  };

  explicit ShardCounts(std::uint32_t partitions) : partitions_(partitions) {}

  /// Returns false while the partition must be counted anew. Its numbers may be wrong meanwhile.
  [[nodiscard]] bool is_counted(PartitionId partition) const {
    return !uncounted_.contains(partition);
  }
  /// Returns false if the bucket surely has no values in the partition, not even expired ones.
  [[nodiscard]] bool may_have_values(PartitionId partition, BucketId bucket) const;
  /// `flushes` is the bucket's Bucket::flushes.
  [[nodiscard]] Sum of(PartitionId partition, BucketId bucket, std::uint64_t flushes) const;
  /// Returns the living counts of a bucket in all partitions of the shard.
  [[nodiscard]] RecordCounts total(BucketId bucket, std::uint64_t flushes) const;
  /// Returns the sum for all partitions. Its first expiry is not raised by searches.
  [[nodiscard]] Sum of_shard(BucketId bucket, std::uint64_t flushes) const;
  /// Returns the rows of a partition, sorted by bucket.
  [[nodiscard]] std::span<const Row> rows(PartitionId partition) const;

  /// Sets the function that returns the size of a bucket's indexes on this shard. of(), total()
  /// and of_shard() then include these bytes, but the rows do not.
  void set_index_bytes(std::function<std::uint64_t(BucketId)> of_bucket) {
    index_bytes_ = std::move(of_bucket);
  }
  /// Estimates the size of the index entries for `record_bytes` of a bucket's records.
  [[nodiscard]] std::uint64_t index_share(BucketId bucket, std::uint64_t record_bytes) const;

  /// Writes only lower Weight::first_expiry_ms. To raise it, call the first function, read all of
  /// the bucket's records in the partition, and give their first expiry to the second one.
  void begin_expiry_search(PartitionId partition, BucketId bucket);
  void end_expiry_search(PartitionId partition, BucketId bucket, std::uint64_t first_expiry_ms);

  // The other methods are for the store.

  /// Notes that the weight of the record at `key` has changed. Call this for each new version.
  void change(BytesView key, const Weight& before, const Weight& after);
  /// Has the partition counted anew.
  void distrust(PartitionId partition);
  /// Notes that the partition has no records any more.
  void drop(PartitionId partition);

  /// Returns the keys that the current or next recount has yet to read, or nullopt if all
  /// partitions are counted.
  [[nodiscard]] std::optional<KeyRange> unread();
  [[nodiscard]] bool wants_recount() const { return !uncounted_.empty(); }
  /// Gives the recount the first record of unread().
  void recount(BytesView key, const Weight& weight);
  /// Call this when no record of unread() lies before `next`. An empty key ends the recount.
  void end_recount_page(BytesView next);
  /// Lets the other partitions go first, because this one cannot be read.
  void put_off_recount() { recount_.reset(); }

  /// The keys of the stored counts in Space::meta begin with this text.
  static constexpr BytesView meta_prefix = "store/counts/";
  [[nodiscard]] static Bytes meta_key(PartitionId partition);
  /// Returns the partitions whose stored counts are outdated, and forgets them.
  [[nodiscard]] std::vector<PartitionId> take_changed();
  /// Returns the stored form of a partition's counts, or nullopt if nothing must be stored. `root`
  /// is the root of its Merkle tree.
  [[nodiscard]] std::optional<Bytes> encode(PartitionId partition, const TreeCell& root) const;
  /// Takes the stored counts. If they are missing, damaged, or belong to another root, the
  /// partition is counted anew.
  void restore(PartitionId partition, const TreeCell& root, std::optional<BytesView> stored);

 private:
  using Rows = std::vector<Row>;  // sorted by bucket and Weight::flushes
  struct Partition {
    Rows rows;
    bool is_changed = false;
  };
  struct Recount {
    PartitionId partition;
    KeyRange unread;
    Rows rows = {};
  };

  [[nodiscard]] Sum with_indexes(BucketId bucket, Sum sum) const;
  void set_counted(PartitionId partition, Rows rows);
  void replace_rows(PartitionId partition, Rows rows);

  std::vector<Partition> partitions_;
  Rows totals_;
  std::set<PartitionId> uncounted_;
  std::optional<Recount> recount_;
  PartitionId last_recounted_;
  std::function<std::uint64_t(BucketId)> index_bytes_;
};

}  // namespace coterie
