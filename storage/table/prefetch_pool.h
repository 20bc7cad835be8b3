#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/env/clock.h"
#include "base/env/worker.h"
#include "base/instant.h"
#include "storage/table/fair_queue.h"
#include "storage/table/table.h"

namespace coterie {

/// Prefetches a table's pages on worker threads, so that the event loop does not block on the disk.
/// This is needed only while is_cold() returns true. Single keys have priority over ranges, and
/// the buckets take turns. A range is read in parts, so that other reads can run in between. All
/// methods are called on the loop's thread.
class PrefetchPool {
 public:
  struct Parts {
    const Table& table;
    /// Runs the disk reads, in any order. It needs one thread for each concurrent read.
    Worker& worker;
    /// Must be safe to use from any thread.
    const Clock& clock;
    /// Returns the number of major page faults of the calling thread.
    std::function<std::uint64_t()> faults;
  };

  explicit PrefetchPool(const Parts& parts) : parts_(parts), known_faults_(parts.faults()) {}

  PrefetchPool(const PrefetchPool&) = delete;
  PrefetchPool& operator=(const PrefetchPool&) = delete;
  /// Cancels the reads that have not started yet.
  ~PrefetchPool() { *is_over_ = true; }

  /// True if the loop or a worker thread recently had to wait for a page to be read from disk.
  [[nodiscard]] bool is_cold() const { return is_cold_; }
  /// Checks whether the loop's thread has had to wait for the disk (major page faults). The result
  /// decides whether pages must be prefetched; see is_cold(). Call this after reading on the loop.
  /// It is cheap, because the check runs at most once per limits::cold_look.
  void look();
  /// Reads the wanted data into memory on worker threads, then calls `done` on the loop. Returns
  /// false if too many fetches are pending, or if this one would probably miss the deadline
  /// `until`. See Store::fetch().
  [[nodiscard]] bool fetch(std::vector<Wanted> wanted, Instant until,
                           std::move_only_function<void()> done);
  /// Sets what later fetches do with each value that they have read.
  void set_on_touched(Table::OnTouched on_touched) {
    on_touched_ = std::make_shared<const Table::OnTouched>(std::move(on_touched));
  }
  /// Returns the total number of fetches so far.
  [[nodiscard]] std::uint64_t fetches() const { return fetches_; }
  /// Returns the number of fetches that are queued or in progress.
  [[nodiscard]] std::size_t fetching() const { return singles_.size() + ranges_.size() + reading_; }

 private:
  struct Job {
    std::vector<Wanted> wanted;
    BucketId bucket;
    Instant until;
    std::move_only_function<void()> done;
    std::shared_ptr<const Table::OnTouched> on_touched;
    bool is_range = false;
    std::size_t next = 0;  // the index of the first entry of `wanted` that is not fully read
    bool has_waited = false;

    /// True if all entries of `wanted` have been read.
    [[nodiscard]] bool is_done() const { return next >= wanted.size(); }
    /// Reads the next part of `wanted`. Runs on a worker thread.
    void read_part(const Table& table);
  };
  using Queue = FairQueue<std::shared_ptr<Job>>;

  void note_faults();
  /// Hands queued jobs to the worker, up to the limit on concurrent reads.
  void begin(Instant now);
  [[nodiscard]] Queue* next_queue();
  void read(const std::shared_ptr<Job>& job);
  void on_read(const std::shared_ptr<Job>& job);
  void measure(Instant now);
  /// Returns the average interval between read completions while all worker threads are busy.
  [[nodiscard]] Duration time_a_read(Instant now) const;
  void drop_expired(Instant now);

  const Parts parts_;
  std::shared_ptr<std::atomic<bool>> is_over_ = std::make_shared<std::atomic<bool>>(false);
  std::shared_ptr<const Table::OnTouched> on_touched_ = std::make_shared<Table::OnTouched>();
  std::uint64_t known_faults_;
  bool is_cold_ = false;
  Instant cold_until_;
  std::size_t reads_in_memory_ = 0;  // number of consecutive reads that needed no disk access
  Instant look_at_;
  std::uint64_t fetches_ = 0;
  Queue singles_;
  Queue ranges_;
  std::size_t reading_ = 0;  // number of jobs submitted to the worker and not yet finished
  std::size_t reading_ranges_ = 0;
  Duration known_time_a_read_{0};
  Instant window_since_;  // beginning of the period over which read times are averaged
  std::int64_t window_reads_ = 0;
  Instant drop_at_;
};

}  // namespace coterie
