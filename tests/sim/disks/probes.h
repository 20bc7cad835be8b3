#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "tests/sim/mix/scene.h"
#include "tests/sim/nodes/sdk_host.h"

namespace coterie::sim {

/// A client with the SDK that reaches every partition of an eventual and of a linearizable bucket.
/// It knows when each of its values ends in true time. All functions wait for their calls.
class Probes {
 public:
  Probes(Scene& scene, Random random) : scene_(scene), random_(random) {}

  /// Call this first.
  void create_buckets();
  /// Writes a new value to each partition of both buckets. Returns the error of a write that has
  /// failed again and again.
  [[nodiscard]] std::optional<std::string> write_everywhere(Duration life);
  /// Reads all acknowledged values. Each must be there before its end, and gone after it.
  void read_all(bool must_succeed);

 private:
  struct Value {
    const char* bucket = nullptr;
    std::string key;
    /// The value ends between these two times.
    Instant ends_from;
    Instant ends_by;
  };

  void write(const char* bucket, PartitionId partition, Duration life, int tries);
  void read(const Value& value, int tries);
  void judge(const Value& value, Instant begin, bool is_present);
  void wait_for_calls();

  Scene& scene_;
  Random random_;
  std::deque<Value> values_;
  std::optional<std::string> error_;  // of the calls that the current function has made
  std::uint64_t keys_ = 0;
  std::size_t running_ = 0;
  std::optional<SdkHost> host_;  // ends the open calls first, because they use the other members
};

}  // namespace coterie::sim
