#include "client/core/write_attempts.h"

#include <algorithm>
#include <chrono>
#include <variant>

#include "base/limits.h"
#include "base/wire/expiry.h"

namespace coterie::client {
namespace {

/// A put has this long to reach its owner, and longer if it is large or the node is slow.
constexpr Duration put_window = std::chrono::seconds(1);
constexpr Duration put_window_a_byte = std::chrono::microseconds(10);
constexpr int put_window_latencies = 4;

bool replaces_in_doubt(const Call& call) {
  const auto* write = std::get_if<WriteCall>(&call.request);
  return write != nullptr && write->options.replaces_in_doubt;
}

auto whole_key_of(const WriteCall& call) {
  const Key& key = call.write.key;
  return std::tie(key.bucket, key.partition_key, key.sort_key);
}

}  // namespace

std::uint64_t open_window(Call& call, const Ring& ring, Duration latency) {
  if (ring.clock == WallTime()) return 0;
  Duration way = call.deadline - call.sent;
  // A register recognizes a late attempt for minutes, so its window need not be short.
  if (call.change == 0 || replaces_in_doubt(call)) {
    way = std::min(way, put_window_latencies * latency +
                            static_cast<std::int64_t>(call.bytes) * put_window_a_byte);
  }
  const auto since = std::chrono::floor<std::chrono::milliseconds>(call.sent - ring.received);
  return call.window.open(call.sent, ring.clock + since, put_window + way);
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

void WritesInDoubt::on_start(Call& call) {
  if (!replaces_in_doubt(call)) return;
  auto& write = std::get<WriteCall>(call.request);
  write.id.low = 1;
  const auto found = entries_.find(whole_key_of(write));
  if (found == entries_.end()) return;
  write.id = {.high = found->second.id.high, .low = found->second.id.low + 1};
  call.window = found->second.window;
  call.began = std::max(call.began, found->second.over);
  entries_.erase(found);
}

void WritesInDoubt::on_failed(const Call& call) {
  if (!replaces_in_doubt(call)) return;
  const auto& write = std::get<WriteCall>(call.request);
  const bool is_first = write.id.low == 1;
  if (is_first && !call.is_in_doubt) return;
  Entry entry{.id = write.id, .window = call.window, .over = call.began};
  if (call.is_in_doubt) {
    // The clock of one node may be ahead, and that of another behind.
    entry.over = std::max<Instant>(entry.window.abandon(), call.sent) + 2 * limits::max_clock_skew;
    // A change of a register may wait at its owner until its deadline.
    if (call.change != 0) entry.over = std::max(entry.over, call.deadline);
  }
  if (entries_.size() >= limits::client_calls) entries_.erase(entries_.begin());
  entries_.emplace(whole_key_of(write), entry);
}

}  // namespace coterie::client
