#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/log.h"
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

/// Tracks which of the keys recently accessed on this shard have the most siblings.
class SiblingKeys {
 public:
  SiblingKeys() { keys_.reserve(limits::top_list_entries + 1); }

  void note(const Subject& subject, std::size_t siblings, Instant now) {
    if ((listed_ & bit_of(subject)) != 0 || may_enter(siblings, now)) {
      update(subject, siblings, now);
    }
  }
  void report(Instant now, WallTime wall, Report& out) const;

 private:
  struct Key {
    Subject subject;
    std::size_t siblings = 0;
    Instant seen;

    [[nodiscard]] Instant expiry() const { return seen + limits::sibling_keys_kept; }
  };

  [[nodiscard]] static std::uint64_t bit_of(const Subject& subject) {
    return std::uint64_t{1} << subject.token.value % 64;
  }
  [[nodiscard]] bool may_enter(std::size_t siblings, Instant now) const {
    return siblings > fewest_ || now > first_expiry_;
  }
  void update(const Subject& subject, std::size_t siblings, Instant now);
  void prune(Instant now);

  // A small Bloom filter for keys_. Each tracked key sets one of the 64 bits, chosen by its token.
  // A key whose bit is 0 is not tracked.
  std::uint64_t listed_ = 0;
  std::size_t fewest_ = 1;  // a key needs more siblings than this to be added to keys_
  Instant first_expiry_ = Instant::max();
  std::vector<Key> keys_;
};

/// Keeps a shard's most recent slow requests and logs them, with rate limiting. Log lines never
/// include keys, because people who read the log may not be allowed to see them.
class SlowLog {
 public:
  explicit SlowLog(Log& log) : log_(log) { last_.reserve(limits::slow_requests_kept); }

  void add(const SlowRequest& request, std::string_view bucket, Instant now);
  void report(Report& out) const;

 private:
  void write(const SlowRequest& request, std::string_view bucket);

  Log& log_;
  std::vector<SlowRequest> last_;
  std::uint64_t total_ = 0;
  // The number of slow requests that were not logged since the last log line.
  std::uint64_t skipped_ = 0;
  Instant next_line_ = Instant::min();  // the earliest time for the next log line
};

}  // namespace coterie::activity
