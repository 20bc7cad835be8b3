#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/limits/activity_limits.h"

namespace coterie::activity {

/// The kind of a client request. `read` and `change` apply to linearizable buckets.
enum class Operation : std::uint8_t { get, put, scan, read, change };
inline constexpr std::array<std::string_view, 5> operation_names = {"get", "put", "scan", "read",
                                                                    "change"};
[[nodiscard]] inline std::string_view name(Operation operation) {
  return operation_names[static_cast<std::size_t>(operation)];
}

/// Converts a duration to milliseconds for display, with microsecond precision.
[[nodiscard]] inline double in_ms(Duration duration) {
  return static_cast<double>(duration / std::chrono::microseconds(1)) / 1000;
}

/// A small histogram. All nodes use the same bounds, so their counts can be added.
struct Latencies {
  static constexpr std::array<std::int64_t, 17> bounds_us = {
      50,     100,     250,     500,     1'000,     2'500,     5'000,     10'000,    25'000,
      50'000, 100'000, 250'000, 500'000, 1'000'000, 2'500'000, 5'000'000, 10'000'000};

  /// counts[i] is the number of durations above the previous bound and up to bounds_us[i]. The last
  /// entry counts the durations above the highest bound.
  std::array<std::uint64_t, bounds_us.size() + 1> counts{};
  std::uint64_t sum_us = 0;

  void add(Duration duration);
  void add(const Latencies& other);
  [[nodiscard]] std::uint64_t count() const;
};

/// The first bytes of a key, stored in a fixed-size buffer.
class KeyStart {
 public:
  void assign(BytesView key) {
    size_ = key.size();
    key.copy(bytes_.data(), bytes_.size());
  }
  [[nodiscard]] BytesView view() const { return {bytes_.data(), std::min(size_, bytes_.size())}; }
  [[nodiscard]] bool is_cut() const { return size_ > bytes_.size(); }

 private:
  std::size_t size_ = 0;  // the size of the key before truncation
  std::array<char, limits::shown_key_bytes> bytes_{};
};

/// Identifies the record that a request reads or writes. For a scan of a whole partition, `key` is
/// empty.
struct Subject {
  Token token;
  BucketId bucket;
  PartitionId partition;
  KeyStart key;
  KeyStart sort_key;
};

struct SlowRequest {
  Subject subject;
  WallTime ended;
  Operation operation = Operation::get;
  std::string_view protocol;
  Duration total{0};
  Duration disk{0};
  Duration owners{0};
  NodeId owner;  ///< the node for which the request waited longest; zero if it waited for none
  bool is_forwarded = false;  ///< this node passed the request on to `owner`
  std::optional<ErrorCode> error;

  [[nodiscard]] Duration queue() const { return total - disk - owners; }
};

/// The measurements of one shard, or the sum over a node's shards.
struct Report {
  struct Series {
    BucketId bucket;
    std::string_view protocol;
    Operation operation = Operation::get;
    Latencies latencies;
  };
  struct HotKey {
    Subject subject;
    double per_second = 0;
  };
  struct HotPartition {
    PartitionId partition;
    double per_second = 0;
  };
  struct SiblingKey {
    Subject subject;
    std::size_t siblings = 0;
    WallTime seen;
  };

  std::vector<Series> series;
  std::vector<HotKey> hot_keys;
  std::vector<HotPartition> hot_partitions;
  std::vector<SiblingKey> sibling_keys;
  std::vector<SlowRequest> slow_requests;
  std::uint64_t coordinated = 0;
  std::uint64_t slow_total = 0;

  /// Merges another shard's report into this one. Then sorts each list and truncates it to its
  /// maximum length.
  void add(const Report& other);
  /// Sorts each list of the report, largest or newest entry first, and truncates it to its maximum
  /// length.
  void trim();
};

}  // namespace coterie::activity
