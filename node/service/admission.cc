#include "node/service/admission.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <ranges>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/hash.h"

namespace coterie::service {
namespace {

/// Gossip needs longer than this to declare a node dead.
constexpr auto unnoticed_stall = std::chrono::seconds(2);
constexpr auto time_to_hear_of_removal = std::chrono::seconds(5);

/// A node that is short of memory sends a large answer this often, because a single answer may be
/// the cause of the shortage.
constexpr auto large_answer_pause = std::chrono::milliseconds(250);
/// Sending an answer to a client may make this many extra copies of it.
constexpr std::size_t answer_copies = 3;

}  // namespace

Admission::Admission(Parts parts, const Limits& limits)
    : parts_(std::move(parts)),
      limits_(limits),
      shares_(parts_.own_clock, parts_.timers, parts_.turns, limits.bytes_a_shard),
      rates_(parts_.clock, parts_.timers, parts_.shard_calls, parts_.self),
      ran_at_(parts_.clock.now()) {}

void Admission::set_view(std::shared_ptr<const RingView> view) {
  shares_.set_epoch(*view->epoch);
  rates_.set_view(std::move(view));
}

void Admission::note_running(const autopilot::Policy& policy) {
  const Instant now = parts_.clock.now();
  const bool removes = policy.replace_after.count() != 0 && !policy.is_dry_run;
  if (removes && now - ran_at_ > policy.replace_after + unnoticed_stall) {
    may_be_removed_until_ = now + time_to_hear_of_removal;
  }
  ran_at_ = now;
}

Result<void> Admission::check_stall(const autopilot::Policy& policy) {
  note_running(policy);
  if (ran_at_ >= may_be_removed_until_) return {};
  return fail(ErrorCode::unavailable,
              "this node was frozen for so long that the autopilot may have removed it; "
              "use another node, or try again in a few seconds");
}

Result<void> Admission::disk_refusal() {
  return std::unexpected(
      Error{.code = ErrorCode::overloaded,
            .message = "the disk of this node is too slow for the writes; try again later",
            .retry_after_ms = 100});
}

Result<void> Admission::expire() {
  ++expired_;
  return fail(ErrorCode::expired, "the deadline passed before the request began");
}

Result<void> Admission::reserve(std::size_t bytes, Arrival arrived, bool is_light,
                                ConnectionLoad& connection, Instant now) {
  const Duration delay = std::max(now - arrived.latest, Duration(0));
  // Measure the queueing delay before deciding whether to refuse the request. Otherwise, the
  // measured delay would depend on which requests are refused.
  look_at_queue(std::max(now - arrived.earliest, delay), now);
  // One connection, such as the link from another node, may carry the requests of many buckets.
  // Light buckets get twice its limits, so that the heavy ones cannot take all its places.
  const std::size_t factor = is_light ? 2 : 1;
  if (connection.requests >= factor * limits_.requests_a_connection) {
    return refuse("this connection has too many unanswered requests", limits_.delay_target);
  }
  if (connection.requests > 0 && connection.bytes + bytes > factor * limits_.bytes_a_connection) {
    return refuse("the unanswered requests of this connection are too large", limits_.delay_target);
  }
  if (requests_ >= limits_.requests_a_shard) {
    return refuse("this node has too many unanswered requests", limits_.delay_interval);
  }
  if (requests_ > 0 && bytes_ + bytes > limits_.bytes_a_shard) {
    return refuse("the unanswered requests of this node are too large", limits_.delay_interval);
  }
  if (is_standing_ && delay > limits_.delay_most && !is_light) {
    return refuse("this node is overloaded", std::max(2 * delay, limits_.delay_interval));
  }
  ++connection.requests;
  connection.bytes += bytes;
  ++requests_;
  bytes_ += bytes;
  return {};
}

Result<void> Admission::wait_for_share(const Ticket& ticket, Instant deadline,
                                       std::uint64_t not_after_ms,
                                       std::move_only_function<void()> resume) {
  return shares_.wait({.bucket = ticket.bucket,
                       .bytes = ticket.bytes,
                       .deadline = deadline,
                       .window_end = window_end(not_after_ms)},
                      std::move(resume));
}

Result<Admission::Verdict> Admission::on_write(Ticket& ticket, const Bucket& bucket, BytesView key,
                                               const wire::Put& put) {
  if (auto room = parts_.check_room(key, put); !room) return std::unexpected(room.error());
  return put.is_delete ? Verdict::go : on_write(ticket, bucket, put.key.partition_key);
}

Admission::Verdict Admission::on_write(Ticket& ticket, const Bucket& bucket,
                                       BytesView partition_key) {
  if (evictions_of(bucket) == nullptr || ticket.paced.bytes != 0) return Verdict::go;
  ticket.paced = {.bucket = bucket.id,
                  .bytes = room_of(bucket, ticket.bytes),
                  .key_hash = hash64(partition_key)};
  return evictions_->begin(ticket.paced) ? Verdict::go : Verdict::wait;
}

void Admission::delay(const Ticket& ticket, Instant deadline, std::uint64_t not_after_ms,
                      std::move_only_function<void()> resume) {
  const Instant now = parts_.clock.now();
  const Duration left = std::min(deadline, window_end(not_after_ms)) - now;
  evictions_->delay(ticket.paced, now + left / 2, std::move(resume));
}

Instant Admission::window_end(std::uint64_t not_after_ms) const {
  if (not_after_ms == 0) return Instant::max();
  const auto left_ms =
      std::min<std::uint64_t>(not_after_ms - std::min(not_after_ms, wall_ms()), UINT32_MAX);
  return parts_.clock.now() + std::chrono::milliseconds(left_ms);
}

bool Admission::may_send_large(std::size_t bytes) {
  if (!parts_.memory.has_room_for(answer_copies * bytes)) return false;
  if (!parts_.memory.is_short()) return true;
  const Instant now = parts_.clock.now();
  if (now < next_large_answer_) return false;
  next_large_answer_ = now + large_answer_pause;
  return true;
}

void Admission::finish(const Ticket& ticket, ConnectionLoad& connection, std::size_t answer_bytes,
                       bool is_listed_page) {
  const std::size_t bytes = ticket.bytes;
  check(connection.requests > 0 && connection.bytes >= bytes && requests_ > 0 && bytes_ >= bytes,
        "what is finished was started");
  --connection.requests;
  connection.bytes -= bytes;
  --requests_;
  bytes_ -= bytes;
  if (ticket.paced.bytes != 0) evictions_->end(ticket.paced);
  shares_.work_for(ticket.bucket);
  if (ticket.is_metered) rates_.charge(ticket.bucket, is_listed_page ? 1 : 0, answer_bytes);
}

std::vector<tenants::HeldBack> Admission::held_back() const {
  std::map<BucketId, tenants::HeldBack> all;
  shares_.report(all);
  rates_.report(all);
  return {std::views::values(all).begin(), std::views::values(all).end()};
}

/// Detects a standing queue, that is, a request queue that never drains. This is CoDel for servers
/// (Nichols, Jacobson, "Controlling Queue Delay", 2012; Maurer, "Fail at Scale", 2015). The queue
/// counts as standing if even the shortest delay in an interval exceeds the target delay. This is
/// checked again at the end of each interval.
void Admission::look_at_queue(Duration delay, Instant now) {
  if (now >= interval_end_) {
    is_standing_ =
        is_recent(now) && least_delay_ != Duration::max() && least_delay_ > limits_.delay_target;
    interval_end_ = now + limits_.delay_interval;
    least_delay_ = delay;
  } else {
    least_delay_ = std::min(least_delay_, delay);
  }
}

std::unexpected<Error> Admission::refuse(const char* why, Duration retry_after) {
  ++refused_;
  const auto ms = std::chrono::ceil<std::chrono::milliseconds>(retry_after).count();
  return std::unexpected(Error{.code = ErrorCode::overloaded,
                               .message = std::string(why) + "; nothing was executed",
                               .retry_after_ms = static_cast<std::uint32_t>(ms)});
}

}  // namespace coterie::service
