#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/limits/redis_limits.h"
#include "redis_formats/dump/rdb.h"
#include "tools/backup/items.h"
#include "tools/coterie/moving/cluster_access.h"
#include "tools/coterie/moving/limits.h"
#include "tools/coterie/moving/sorter.h"

namespace coterie::tool {

/// Turns the items of a snapshot into the keys that Redis clients see.
///
/// A register has all its heads first, and then the elements, ordered by the ids of their
/// collections. So the heads are sorted by those ids, and one collection at a time is put together.
class SnapshotKeys {
 public:
  struct Options {
    ClusterLayout cluster = {};
    std::size_t value_bytes = limits::redis_moved_bytes;
    std::size_t name_bytes = limits::export_name_bytes;
  };
  using Sink = std::function<Result<void>(redis::Saved)>;

  SnapshotKeys(Options options, Sink sink)
      : options_(std::move(options)), sink_(std::move(sink)), heads_(options_.name_bytes) {}

  /// The items must come in key order. Errors: `corrupt`, `io`, and those of the sink.
  [[nodiscard]] Result<void> add(const backup::Item& item);
  /// Passes on the last keys.
  [[nodiscard]] Result<void> finish();

  /// Call this after finish(). Returns nullopt if the catalog may lie outside of the snapshot.
  [[nodiscard]] std::optional<std::vector<redis::Saved>> libraries() const;

 private:
  struct Collection {
    std::uint64_t object = 0;
    redis::Saved saved = {};
    std::size_t bytes = 0;
    std::size_t length = 0;  ///< only for a string in chunks
  };

  Result<void> add_eventual(BytesView value);
  Result<void> add_record(BytesView sort_key, BytesView value);
  Result<void> add_head(const redis::Head& head, std::uint64_t expires_ms);
  Result<void> add_element(const redis::ElementKey& element, BytesView value);
  /// Passes on the current collection, if there is one, and begins the next.
  Result<void> next_collection();
  [[nodiscard]] bool has_expired(std::uint64_t expires_ms) const {
    return expires_ms != 0 && expires_ms <= options_.cluster.now_ms;
  }

  Options options_;
  Sink sink_;
  // The next three fields say where the last item lies.
  BucketId bucket_;
  ClusterLayout::Database database_;
  Bytes partition_key_;
  Sorter heads_;
  std::optional<Collection> collection_;
  std::map<BucketId, Bytes> catalogs_;  // the stored libraries of each bucket that has a catalog
};

}  // namespace coterie::tool
