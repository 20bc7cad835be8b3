#include "tools/coterie/bulk/record_flow.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "client/results.h"

namespace coterie::tool {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t complaints_most = 10;
constexpr Backoff record_backoff{.least = 50ms, .most = 1s};

std::string queue_name(const FileRecord& record) {
  return std::to_string(record.key.size()) + ":" + record.key + record.sort_key;
}

}  // namespace

Result<void> RecordFlow::step() {
  while (!later_.empty() && (is_stopped_ || later_.begin()->first <= parts_.clock.now())) {
    const std::uint64_t id = later_.begin()->second;
    later_.erase(later_.begin());
    Job& due = jobs_.at(id);
    if (is_stopped_) {
      give_up(due);
    } else {
      attempt(due);
    }
  }
  if (fatal_) return std::unexpected(*fatal_);
  while (!is_at_end_ && jobs_.size() < options_.in_flight) {
    auto record = parts_.source();
    if (!record || !*record) is_at_end_ = true;
    if (!record) return std::unexpected(record.error());
    if (!*record) break;
    begin(std::move(**record));
  }
  return {};
}

void RecordFlow::begin(FileRecord record) {
  const std::uint64_t id = ++tally_.read;
  Job& made = jobs_[id];
  made.id = id;
  made.record = std::move(record);
  if (options_.keeps_order) {
    auto& queue = queues_[queue_name(made.record)];
    queue.push_back(id);
    if (queue.size() > 1) return;
  }
  attempt(made);
}

void RecordFlow::attempt(Job& job) {
  if (!job.write.is_in_doubt && !in_doubt_.empty()) {
    const std::string name = queue_name(job.record);
    const auto other = in_doubt_.lower_bound({name, 0});
    if (other != in_doubt_.end() && other->first == name && other->second != job.id) {
      later_.emplace(parts_.clock.now() + record_backoff.least, job.id);
      return;
    }
  }
  if (!end_if_expired(job)) parts_.perform(*this, job);
}

void RecordFlow::stop() {
  is_stopped_ = true;
  is_at_end_ = true;
}

bool RecordFlow::end_if_expired(Job& job) {
  const std::chrono::milliseconds expires(
      std::max(job.record.expires_ms, job.record.owner_expires_ms));
  if (expires == 0ms || WallTime(expires) > parts_.clock.wall_now()) return false;
  ++tally_.expired;
  end(job);
  return true;
}

void RecordFlow::good(Job& job, std::size_t siblings) {
  ++tally_.good;
  last_answer_ = parts_.clock.now();
  if (siblings > 1) ++tally_.siblings;
  if (job.write.is_in_doubt) ++tally_.settled;
  end(job);
}

void RecordFlow::different(Job& job, std::uint64_t Tally::*kind, const std::string& why) {
  ++(tally_.*kind);
  last_answer_ = parts_.clock.now();
  complain(job.record.key + ": " + why);
  end(job);
}

void RecordFlow::failed(Job& job, const Error& error) {
  const Instant now = parts_.clock.now();
  // A rate limit is not an outage, so the wait does not count towards `options_.patience`.
  const bool is_limited = client::is_over_rate_limit(error);
  if (job.failures == 0) job.first_failure = now;
  ++job.failures;
  if (job.write.is_in_doubt) in_doubt_.emplace(queue_name(job.record), job.id);
  // The client has already refreshed the ring and still cannot find the bucket, so a retry would
  // not help.
  if (error.code == ErrorCode::unknown_bucket) {
    fatal_ = error;
    is_at_end_ = true;
    ++tally_.failed;
    return end(job);
  }
  if (error.code == ErrorCode::unauthenticated) {
    fatal_ = error;
    stop();
    return give_up(job);
  }
  const bool may_pass = client::may_retry(error);
  if (may_pass && !is_stopped_ &&
      (is_limited || options_.patience.lasts(now - job.first_failure))) {
    const Duration pause = std::max<Duration>(record_backoff.doubled(job.failures - 1),
                                              std::chrono::milliseconds(error.retry_after_ms));
    later_.emplace(now + pause, job.id);
    if (is_limited) job.first_failure = now + pause;
    return;
  }
  complain(job.record.key + ": " + error.message);
  if (may_pass) {
    const bool is_hopeless =
        options_.patience.lasts() && last_answer_.value_or(job.first_failure) <= job.first_failure;
    if (is_hopeless) stop();
    return give_up(job);
  }
  ++(job.write.is_in_doubt ? tally_.unknown : tally_.failed);
  end(job);
}

void RecordFlow::give_up(Job& job) {
  ++(job.write.is_in_doubt ? tally_.unknown : tally_.failed);
  first_given_up_ = std::min(first_given_up_.value_or(job.id), job.id);
  if (++given_up_ >= options_.in_flight) stop();
  end(job);
}

void RecordFlow::end(Job& job) {
  if (job.failures > 0) in_doubt_.erase({queue_name(job.record), job.id});
  if (options_.keeps_order) {
    const auto queue = queues_.find(queue_name(job.record));
    queue->second.pop_front();
    if (queue->second.empty()) {
      queues_.erase(queue);
    } else {
      // Schedule the next record with this key to start later, in step(). Starting it here could
      // recurse deeply, because a record that ends at once would start its successor in the same
      // way.
      later_.emplace(parts_.clock.now(), queue->second.front());
    }
  }
  jobs_.erase(job.id);
}

void RecordFlow::complain(std::string why) {
  if (tally_.complaints.size() < complaints_most) {
    tally_.complaints.push_back(std::move(why));
  } else {
    ++tally_.complaints_left_out;
  }
}

}  // namespace coterie::tool
