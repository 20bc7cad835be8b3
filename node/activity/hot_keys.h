#pragma once

#include <cstdint>
#include <vector>

#include "base/random.h"
#include "node/activity/report.h"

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
    /// Grows with each sample of this key, and shrinks with each sample of a key that needs the
    /// same slot. At zero the other key takes the slot.
    std::uint32_t lead = 0;
    std::uint32_t samples = 0;
    std::uint64_t requests = 0;
  };
  struct Period {
    Instant end = Instant::min();
    std::uint32_t samples = 0;
    std::vector<Counted> keys = std::vector<Counted>(limits::hot_keys_counted);
    std::vector<std::uint32_t> partitions;  // the requests of each partition
  };

  void sample(const Subject& subject, Instant now);
  void begin_period(Instant now);
  void count_key(const Subject& subject);

  std::uint32_t until_sample_ = 1;
  std::uint32_t weight_ = 1;  // the number of requests for which the next sample stands
  Period current_;
  Period previous_;
  Random random_{1};
};

}  // namespace coterie::activity
