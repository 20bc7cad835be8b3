#include "client/core/write_attempts.h"

#include <algorithm>
#include <chrono>
#include <variant>

#include "base/hash.h"
#include "base/limits.h"
#include "base/wire/expiry.h"
#include "base/wire/feature_bits.h"

namespace coterie::client {
namespace {

/// A put has this long to reach its owner, and longer if it is large or the node is slow.
constexpr Duration put_window = std::chrono::seconds(1);
constexpr Duration put_window_a_byte = std::chrono::microseconds(10);
constexpr int put_window_latencies = 4;
/// Nodes refuse an older retry of a change, because its register may have forgotten the answer.
constexpr Duration register_retry_age = limits::register_outcome_kept / 2;

bool replaces_in_doubt(const Call& call) {
  const auto* write = std::get_if<WriteCall>(&call.request);
  return write != nullptr && write->options.replaces_in_doubt;
}

auto whole_key_of(const WriteCall& call) {
  const Key& key = call.write.key;
  return std::tie(key.bucket, key.partition_key, key.sort_key);
}

/// Never returns 0.
std::uint64_t fingerprint_of(const Write& write) {
  const std::uint64_t rest =
      write.expires_ms << 2 | (write.is_delete ? 2U : 0U) | (write.is_change ? 1U : 0U);
  return hash64(write.value, hash64(write.context.bytes(), rest)) | 1;
}

WallTime time_of_nodes(const Ring& ring, Instant now) {
  return ring.clock + std::chrono::floor<std::chrono::milliseconds>(now - ring.received);
}

}  // namespace

bool are_names_known(const Ring& ring) {
  // A node that has not been heard of has no shards.
  return ring.clock != WallTime() && std::ranges::all_of(ring.nodes, [](const Ring::Node& node) {
           return node.shards == 0 || (node.features & wire::write_names_feature) != 0;
         });
}

bool has_too_old_name(const Call& call) {
  const auto* write = std::get_if<WriteCall>(&call.request);
  return write != nullptr && write->named.taken.name.is_too_old(call.window.lead_ms());
}

std::uint64_t open_window(Call& call, const Ring& ring, Duration latency) {
  if (ring.clock == WallTime()) return 0;
  Duration way = call.deadline - call.sent;
  // A register recognizes a late attempt for minutes, so its window need not be short.
  if (call.change == 0 || replaces_in_doubt(call)) {
    way = std::min(way, put_window_latencies * latency +
                            static_cast<std::int64_t>(call.bytes) * put_window_a_byte);
  }
  return call.window.open(call.sent, time_of_nodes(ring, call.sent), put_window + way);
}

std::uint64_t removal_window(const Call& call, const Ring& ring) {
  if (ring.clock == WallTime()) return 0;
  const Duration left = call.deadline - call.sent;
  // The clock of one node may be ahead, and that of another behind.
  const Duration margin = std::min<Duration>(left / 4, 2 * limits::max_clock_skew);
  const WallTime end = ring.clock + std::chrono::floor<std::chrono::milliseconds>(
                                        call.deadline - margin - ring.received);
  return static_cast<std::uint64_t>(end.time_since_epoch().count());
}

void set_time_to_live(Call& call, const Clock& clock) {
  auto* write = std::get_if<WriteCall>(&call.request);
  if (write == nullptr || write->write.expires_ms == 0) return;
  write->options.time_to_live = wire::time_to_live_until(write->write.expires_ms, clock.wall_now());
}

void WritesInDoubt::on_start(Call& call, ChangeNumbers& changes) {
  if (!replaces_in_doubt(call)) return;
  auto& write = std::get<WriteCall>(call.request);
  write.id.low = 1;
  const auto found = entries_.find(whole_key_of(write));
  if (found == entries_.end()) return;
  const Entry& entry = found->second;
  const bool is_same = entry.fingerprint == fingerprint_of(write.write);
  write.named = {.taken = {.name = entry.name},
                 .has_one_effect = entry.has_one_effect,
                 .is_retry = is_same && entry.name.repetition == 0};
  if (!is_same) write.named.taken.name.repetition = 0;
  write.id = {.high = entry.id.high, .low = entry.id.low + (write.named.is_retry ? 0 : 1)};
  call.window = entry.window;
  call.began = std::max(call.began, entry.over);
  if (is_same && !entry.change.is_zero()) {
    changes.resume(entry.change);
    call.change = entry.change.low;
    call.first_sent = entry.first_sent;
    call.is_in_doubt = true;
  }
  entries_.erase(found);
}

void WritesInDoubt::on_send(Call& call, const Bucket& bucket, const Ring& ring, Random& random) {
  if (!replaces_in_doubt(call) || bucket.is_linearizable() || bucket.is_staging()) return;
  auto& write = std::get<WriteCall>(call.request);
  const Key& key = write.write.key;
  const wire::Put put{.key = {bucket.id, key.partition_key, key.sort_key},
                      .context = write.write.context.bytes(),
                      .is_delete = write.write.is_delete};
  if (write.id.low != 1 || write.named.has_one_effect || call.is_in_doubt ||
      !are_names_known(ring) || !needs_name(put, bucket.resolver)) {
    return;
  }
  write.named.has_one_effect = true;
  if (names_ == nullptr) names_ = std::make_unique<WriteNames>(random.next());
  const auto taken = names_->take(put.key, bucket.resolver, time_of_nodes(ring, call.sent));
  if (!taken) return;
  write.named.taken = *taken;
  // The nodes' time was read a while ago, and its way to this client has taken time.
  write.named.taken.name.is_rough = true;
  if (taken->name.lane != 0) write.id.high = taken->name.request_high();
}

bool WritesInDoubt::drops_name(Call& call, const Error& error) {
  if (error.reason != ErrorReason::not_repeatable || error.code != ErrorCode::refused ||
      !replaces_in_doubt(call)) {
    return false;
  }
  WriteNames::Taken& taken = std::get<WriteCall>(call.request).named.taken;
  if (taken.name.stamp == 0 || call.is_in_doubt) return false;
  names_->give_back(taken, false);
  taken = {};
  return true;
}

void WritesInDoubt::on_ended(Call& call) {
  auto* write = std::get_if<WriteCall>(&call.request);
  if (write != nullptr && names_ != nullptr) names_->give_back(write->named.taken, false);
}

void WritesInDoubt::on_failed(Call& call, Error& error, ChangeNumbers& changes) {
  if (!replaces_in_doubt(call)) return;
  auto& write = std::get<WriteCall>(call.request);
  const bool is_first = write.id.low == 1 && !write.named.is_retry;
  if (is_first && !call.is_in_doubt) return;
  // The register has answered for all attempts. An equal write must not get this answer again.
  if (call.change != 0 && error.code == ErrorCode::condition_failed) return;
  if (names_ != nullptr) names_->give_back(write.named.taken, true);
  Entry entry{.id = write.id,
              .window = call.window,
              .over = call.began,
              .name = write.named.taken.name,
              .has_one_effect = write.named.has_one_effect};
  const bool is_change_in_doubt = call.change != 0 && call.is_in_doubt;
  if (is_change_in_doubt && call.sent - call.first_sent > register_retry_age) {
    error.reason = ErrorReason::not_repeatable;
  }
  // A write that replaces others carries their name, and has none of its own.
  const bool has_own_name = entry.name.stamp != 0 && (is_first || entry.name.repetition != 0);
  const WriteName repeated{.stamp = entry.name.stamp, .lane = entry.name.lane, .repetition = 1};
  if (call.is_in_doubt && has_own_name && repeated.is_too_old(call.window.lead_ms())) {
    error.reason = ErrorReason::not_repeatable;
  }
  const bool may_have_run = call.is_in_doubt || write.named.is_retry || has_own_name;
  const bool may_repeat = (write.named.has_one_effect || is_change_in_doubt) && may_have_run &&
                          error.reason != ErrorReason::not_repeatable &&
                          entry.name.repetition < repetitions_most;
  if (may_repeat) entry.fingerprint = fingerprint_of(write.write);
  if (may_repeat && is_change_in_doubt) {
    entry.change = changes.suspend(call.change);
    entry.first_sent = call.first_sent;
  }
  if (call.is_in_doubt) {
    if (may_repeat && has_own_name) ++entry.name.repetition;
    // The clock of one node may be ahead, and that of another behind.
    entry.over = std::max<Instant>(entry.window.abandon(), call.sent) + 2 * limits::max_clock_skew;
    // A change of a register may wait at its owner until its deadline.
    if (call.change != 0) entry.over = std::max(entry.over, call.deadline);
  }
  if (entries_.size() >= limits::client_calls) entries_.erase(entries_.begin());
  entries_.emplace(whole_key_of(write), entry);
}

}  // namespace coterie::client
