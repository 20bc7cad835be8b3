#pragma once

#include <cstdint>
#include <vector>

#include "base/random.h"
#include "node/service/activity/report.h"

namespace coterie::activity {

/// Estimates which partition keys and partitions of a shard get the most requests. It samples the
/// requests. The more requests arrive, the lower the sampling rate becomes.
class HotKeys {
 public:
  void set_partitions(std::uint32_t partitions);
  void note(const Subject& subject, Instant now) {
    if (--until_sample_ == 0 || now >= current_.end) sample(subject, now);
  }
  void report(Instant now, Report& out) const;

 private:
  struct Counted {
    Subject subject;
    /// Goes up when this key is sampled, and down when another key that maps to the same slot is
    /// sampled. When it reaches zero, the other key takes over the slot.
    std::uint32_t lead = 0;
    std::uint32_t samples = 0;
    std::uint64_t requests = 0;
  };
  struct Period {
    Instant end = Instant::min();
    std::uint32_t samples = 0;
    std::vector<Counted> keys = std::vector<Counted>(limits::hot_keys_counted);
    std::vector<std::uint32_t> partitions;  // the request count for each partition
  };

  void sample(const Subject& subject, Instant now);
  void begin_period(Instant now);
  void count_key(const Subject& subject);

  std::uint32_t until_sample_ = 1;
  std::uint32_t weight_ = 1;  // the number of requests that the next sample represents
  Period current_;
  Period previous_;
  Random random_{1};
};

}  // namespace coterie::activity
