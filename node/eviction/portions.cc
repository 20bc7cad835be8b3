#include "node/eviction/portions.h"

#include <algorithm>
#include <chrono>
#include <cmath>

#include "base/codec.h"
#include "node/eviction/limits.h"

namespace coterie::eviction {
namespace {

/// No portion is larger, so no sum of portions overflows.
constexpr std::uint64_t portion_bytes_most = std::uint64_t{1} << 50;

bool is_silent(const HeardPortion& heard) {
  return heard.age > limits::eviction_silence;
}

/// Estimates the size of the keys that are older than `horizon_ms`.
double bytes_before(const HeardPortion& heard, double horizon_ms) {
  if (is_silent(heard)) return 0;
  const double reported_ms = std::chrono::duration<double, std::milli>(heard.age).count();
  double bytes = 0;
  for (const Slice& slice : heard.portion->slices) {
    const double end_ms = static_cast<double>(slice.oldest_ms + 1) + reported_ms;
    const auto width_ms = static_cast<double>(slice.oldest_ms + 1 - slice.newest_ms);
    bytes +=
        static_cast<double>(slice.bytes) * std::clamp((end_ms - horizon_ms) / width_ms, 0.0, 1.0);
  }
  return bytes;
}

bool read_portion(ByteReader& reader, Portion& portion) {
  portion.bucket = BucketId{reader.u32()};
  portion.flushes = reader.varint();
  portion.bytes = reader.varint();
  portion.waiting_bytes = reader.varint();
  portion.saved_bytes = reader.varint();
  portion.coming_bytes = reader.varint();
  portion.ticket = reader.varint();
  for (unsigned left = reader.u8(); left > 0 && reader.ok(); --left) {
    const Slice slice{
        .oldest_ms = reader.varint(), .newest_ms = reader.varint(), .bytes = reader.varint()};
    if (slice.oldest_ms > leaving_age_ms || slice.newest_ms > slice.oldest_ms ||
        slice.bytes > portion_bytes_most) {
      return false;
    }
    portion.slices.push_back(slice);
  }
  return reader.ok() && std::max({portion.bytes, portion.waiting_bytes, portion.saved_bytes,
                                  portion.coming_bytes}) <= portion_bytes_most;
}

}  // namespace

std::uint64_t age_ms(Instant then, Instant now) {
  const auto age = std::chrono::floor<std::chrono::milliseconds>(now - std::min(then, now));
  return static_cast<std::uint64_t>(age.count());
}

Bytes encode(const Report& report) {
  Bytes out;
  ByteWriter writer(out);
  writer.u64(report.node.high);
  writer.u64(report.node.low);
  writer.u16(report.shard.value);
  writer.u64(report.division);
  for (const Portion& portion : report.portions) {
    writer.u32(portion.bucket.value);
    writer.varint(portion.flushes);
    writer.varint(portion.bytes);
    writer.varint(portion.waiting_bytes);
    writer.varint(portion.saved_bytes);
    writer.varint(portion.coming_bytes);
    writer.varint(portion.ticket);
    writer.u8(static_cast<std::uint8_t>(portion.slices.size()));
    for (const Slice& slice : portion.slices) {
      writer.varint(slice.oldest_ms);
      writer.varint(slice.newest_ms);
      writer.varint(slice.bytes);
    }
  }
  return out;
}

std::optional<Report> decode_report(BytesView bytes) {
  ByteReader reader(bytes);
  Report report{.node = {.high = reader.u64(), .low = reader.u64()},
                .shard = ShardIndex{reader.u16()},
                .division = reader.u64()};
  while (reader.ok() && reader.left() > 0) {
    if (!read_portion(reader, report.portions.emplace_back())) return std::nullopt;
  }
  if (!reader.ok()) return std::nullopt;
  return report;
}

Assessment assess(std::span<const HeardPortion> portions, std::uint64_t max_bytes) {
  if (portions.empty()) return {};
  const std::uint64_t ticket = portions.front().portion->ticket;
  Assessment assessment{.has_first_ticket = ticket != 0};
  std::uint64_t waiting_bytes = 0;
  for (const HeardPortion& heard : portions) {
    assessment.bytes += heard.portion->bytes;
    if (heard.portion->bytes != 0) ++assessment.holders;
    if (is_silent(heard)) continue;
    waiting_bytes += heard.portion->waiting_bytes;
    assessment.saved_bytes += heard.portion->saved_bytes;
    assessment.coming_bytes += heard.portion->coming_bytes;
    if (heard.portion->ticket != 0 && heard.portion->ticket < ticket) {
      assessment.has_first_ticket = false;
    }
    if (!heard.portion->slices.empty()) assessment.has_victims = true;
  }
  assessment.saved_bytes =
      std::min(assessment.saved_bytes, max_bytes / 100 * limits::eviction_saved_percent);
  const std::uint64_t ahead_bytes =
      assessment.saved_bytes +
      std::min(waiting_bytes, max_bytes / 100 * limits::eviction_ahead_percent);
  max_bytes -= std::min(ahead_bytes, max_bytes);
  if (assessment.bytes <= max_bytes) return assessment;
  const auto excess = static_cast<double>(assessment.bytes - max_bytes);
  double enough_ms = 0;
  auto too_few_ms = static_cast<double>(2 * leaving_age_ms);
  // A binary search, down to a microsecond.
  for (int step = 0; step < 52; ++step) {
    const double horizon_ms = (enough_ms + too_few_ms) / 2;
    double bytes = 0;
    for (const HeardPortion& heard : portions) bytes += bytes_before(heard, horizon_ms);
    (bytes >= excess ? enough_ms : too_few_ms) = horizon_ms;
  }
  const double owed = std::min(excess, bytes_before(portions.front(), enough_ms));
  assessment.owed_bytes = static_cast<std::uint64_t>(std::ceil(owed));
  const std::uint64_t batch =
      portions.front().portion->bytes * limits::eviction_batch_percent / 100;
  const std::uint64_t batch_most = assessment.holders > 1 ? batch + 1 + ahead_bytes : UINT64_MAX;
  assessment.batch_bytes = std::min(assessment.owed_bytes, batch_most);
  return assessment;
}

}  // namespace coterie::eviction
