#include "storage/table/prefetch_pool.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/limits.h"

namespace coterie {

void PrefetchPool::look() {
  const Instant now = parts_.clock.now();
  if (now < look_at_) return;
  look_at_ = now + limits::cold_look;
  const auto faults = parts_.faults();
  if (faults != known_faults_) {
    known_faults_ = faults;
    note_faults();
  }
  // If no read has waited for the disk for a while, assume that the data is in memory again. If a
  // background read is still waiting for the disk, it corrects this assumption when it ends.
  if (is_cold_ && now >= cold_until_) is_cold_ = false;
}

void PrefetchPool::note_faults() {
  is_cold_ = true;
  cold_until_ = parts_.clock.now() + limits::cold_time;
  reads_in_memory_ = 0;
}

bool PrefetchPool::fetch(std::vector<Wanted> wanted, Instant until,
                         std::move_only_function<void()> done) {
  const Instant now = parts_.clock.now();
  if (fetching() >= limits::fetches_a_shard) drop_expired(now);
  const BucketId bucket = wanted.empty() ? BucketId{} : wanted[0].bucket;
  const bool has_few =
      singles_.size(bucket) + ranges_.size(bucket) < limits::fetch_reserve_requests;
  const std::size_t most = limits::fetches_a_shard + (has_few ? limits::fetches_in_reserve : 0);
  if (until <= now || fetching() >= most) return false;
  const bool is_range = wanted.size() != 1 || wanted[0].records > 0;
  const std::size_t ahead =
      singles_.ahead_of(bucket) + reading_ + (is_range ? ranges_.ahead_of(bucket) : 0);
  // Double the estimated wait, so that half of the time until the deadline remains for the work
  // after the read.
  const auto wait = 2 * static_cast<std::int64_t>(ahead) * time_a_read(now);
  if (until - now < wait) return false;
  ++fetches_;
  auto job = std::make_shared<Job>();
  job->wanted = std::move(wanted);
  job->bucket = bucket;
  job->until = until;
  job->done = std::move(done);
  job->on_touched = on_touched_;
  job->is_range = is_range;
  (is_range ? ranges_ : singles_).push(bucket, std::move(job));
  begin(now);
  return true;
}

void PrefetchPool::drop_expired(Instant now) {
  if (now < drop_at_) return;
  drop_at_ = now + limits::cold_look;
  for (auto* queue : {&singles_, &ranges_}) {
    queue->erase_if([now](const auto& job) { return job->until <= now; });
  }
}

void PrefetchPool::begin(Instant now) {
  while (reading_ < limits::fetches_begun_a_shard) {
    auto* queue = next_queue();
    if (queue == nullptr) return;
    const auto job = queue->pop();
    if (job->until <= now) continue;
    if (reading_ == 0) {
      window_since_ = now;
      window_reads_ = 0;
    }
    ++reading_;
    if (job->is_range) ++reading_ranges_;
    read(job);
  }
}

/// Returns the queue from which to take the next read, or null. Single-key reads have priority, but
/// one range read may always run, so that range reads do not starve.
PrefetchPool::Queue* PrefetchPool::next_queue() {
  const std::size_t ranges = singles_.empty() ? limits::fetch_ranges_begun : 1;
  if (!ranges_.empty() && reading_ranges_ < ranges) return &ranges_;
  return singles_.empty() ? nullptr : &singles_;
}

void PrefetchPool::read(const std::shared_ptr<Job>& job) {
  parts_.worker.submit(
      [job, &table = parts_.table, &clock = parts_.clock, faults = parts_.faults,
       is_over = is_over_] {
        if (*is_over || job->until <= clock.now()) return;
        const auto before = faults();
        job->read_part(table);
        job->has_waited = faults() != before;
      },
      [this, job] { on_read(job); });
}

void PrefetchPool::Job::read_part(const Table& table) {
  std::size_t part = limits::fetch_reader_bytes;
  for (std::size_t i = 0; i < limits::fetch_reader_records && part > 0 && !is_done(); ++i) {
    const std::size_t allowed = wanted[next].bytes;
    if (table.touch(wanted[next], *on_touched)) return;
    const std::size_t left = wanted[next].bytes;
    part -= std::min(allowed - left, part);
    ++next;
    if (is_done()) return;
    wanted[next].bytes = std::min(wanted[next].bytes, left);
    if (left == 0) next = wanted.size();
  }
}

void PrefetchPool::on_read(const std::shared_ptr<Job>& job) {
  const Instant now = parts_.clock.now();
  --reading_;
  if (job->is_range) --reading_ranges_;
  const bool is_done = job->is_done();
  if (std::exchange(job->has_waited, false)) {
    note_faults();
  } else if (is_done && ++reads_in_memory_ >= limits::cold_reads) {
    is_cold_ = false;
  }
  measure(now);
  if (!is_done && now < job->until) ranges_.push(job->bucket, job);
  begin(now);
  if (is_done) job->done();
}

void PrefetchPool::measure(Instant now) {
  ++window_reads_;
  const Duration mean = (now - window_since_) / window_reads_;
  if (now - window_since_ >= limits::fetch_rate_window) {
    known_time_a_read_ = mean;
    window_since_ = now;
    window_reads_ = 0;
  } else if (reading_ == 0) {
    // Some threads were idle, so the measured time for a read may be too high. Use it only if it is
    // lower than the previous estimate.
    known_time_a_read_ = std::min(known_time_a_read_, mean);
  }
}

Duration PrefetchPool::time_a_read(Instant now) const {
  const Duration passed = now - window_since_;
  if (reading_ == 0 || passed < limits::fetch_rate_window) return known_time_a_read_;
  // No read has completed for a while, so the disk may be stalled. The longer this lasts, the
  // higher the estimated time per read.
  return std::clamp<Duration>(
      passed / (window_reads_ + 1), known_time_a_read_,
      std::max<Duration>(known_time_a_read_, limits::request_deadline_most));
}

}  // namespace coterie
