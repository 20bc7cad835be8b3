#include "base/wire/batch.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/limits/transaction_limits.h"

namespace coterie::wire {
namespace {

constexpr std::uint8_t format = 1;
// This format adds fields to a range and its reply. Older nodes refuse it, so the encoder uses it
// only if these fields are needed.
constexpr std::uint8_t long_range_format = 2;
// Each encoded step, and each encoded result, has at least this many bytes.
constexpr std::size_t step_least = 8;
constexpr std::size_t result_least = 4;

Step read_batch_step(ByteReader& reader) {
  Step step{.sort_key = reader.sized()};
  step.condition = static_cast<Condition>(reader.u8());
  step.revision = reader.varint();
  step.expected = reader.sized();
  step.action = static_cast<Action>(reader.u8());
  step.value = reader.sized();
  step.amount = static_cast<std::int64_t>(reader.u64());
  step.time_to_live_ms = reader.varint();
  return step;
}

void write_result(ByteWriter& writer, const StepResult& result) {
  writer.u8(result.is_present ? 1 : 0);
  writer.varint(result.revision);
  writer.varint(result.expires_ms);
  writer.sized(result.value);
}

StepResult read_result(ByteReader& reader) {
  StepResult result{.is_present = reader.u8() != 0};
  result.revision = reader.varint();
  result.expires_ms = reader.varint();
  result.value = reader.sized();
  return result;
}

std::unexpected<Error> malformed(std::string_view what) {
  return fail(ErrorCode::corrupt, std::string(what) + " is truncated or malformed");
}

std::unexpected<Error> unknown_range_option() {
  return fail(ErrorCode::unsupported_version, "this build does not know an option of the range");
}

Result<void> check_step(const Step& step) {
  if (step.condition > Condition::bounds || step.action > Action::clear) {
    return fail(ErrorCode::unsupported_version, "this build does not know a part of the batch");
  }
  // Redis commands write longer sort keys, which the reader of a feed must be able to read.
  if (step.action != Action::read && step.sort_key.size() > limits::key_bytes) {
    return fail(ErrorCode::too_large,
                "a sort key may have " + std::to_string(limits::key_bytes) + " bytes");
  }
  constexpr auto most = static_cast<std::uint64_t>(limits::time_to_live_most.count());
  if (step.time_to_live_ms > most) {
    return fail(ErrorCode::invalid_argument,
                "a time to live may be at most " + std::to_string(most) + " ms");
  }
  if (step.condition != Condition::bounds) return {};
  if (auto bounds = decode_bounds(step.expected); !bounds) return std::unexpected(bounds.error());
  return {};
}

Result<Batch> read_steps(ByteReader& reader, std::size_t most) {
  if (reader.u8() != format) return malformed("the batch");
  const std::uint64_t count = reader.varint();
  if (count > most) {
    return fail(ErrorCode::too_large, "a batch may have " + std::to_string(most) + " steps");
  }
  if (count == 0 || count > reader.left() / step_least) return malformed("the batch");
  Batch out;
  out.steps.reserve(count);
  for (std::uint64_t i = 0; i < count; ++i) {
    out.steps.push_back(read_batch_step(reader));
    if (auto good = check_step(out.steps.back()); reader.ok() && !good) {
      return std::unexpected(good.error());
    }
  }
  return out;
}

}  // namespace

bool is_better_home(BytesView one, BytesView other) {
  return std::pair(hash64(one), one) < std::pair(hash64(other), other);
}

bool Batch::only_reads() const {
  return std::ranges::all_of(steps, [](const Step& step) { return step.action == Action::read; });
}

bool Batch::has_bounds() const {
  return std::ranges::find(steps, Condition::bounds, &Step::condition) != steps.end();
}

Bytes encode(const Bounds& bounds) {
  Bytes out;
  ByteWriter writer(out);
  writer.u64(static_cast<std::uint64_t>(bounds.at_least));
  writer.u64(static_cast<std::uint64_t>(bounds.at_most));
  return out;
}

Result<Bounds> decode_bounds(BytesView bytes) {
  ByteReader reader(bytes);
  Bounds out{.at_least = static_cast<std::int64_t>(reader.u64())};
  out.at_most = static_cast<std::int64_t>(reader.u64());
  if (!reader.finished()) return malformed("a bound");
  if (out.at_least <= out.at_most) return out;
  return fail(ErrorCode::invalid_argument, "no number is at least " + std::to_string(out.at_least) +
                                               " and at most " + std::to_string(out.at_most) +
                                               "; swap the bounds");
}

Bytes encode(const Batch& batch) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(format);
  writer.varint(batch.steps.size());
  for (const Step& step : batch.steps) {
    writer.sized(step.sort_key);
    writer.u8(std::to_underlying(step.condition));
    writer.varint(step.revision);
    writer.sized(step.expected);
    writer.u8(std::to_underlying(step.action));
    writer.sized(step.value);
    writer.u64(static_cast<std::uint64_t>(step.amount));
    writer.varint(step.time_to_live_ms);
  }
  return out;
}

Bytes encode(const Transact& transact) {
  Bytes out = encode(transact.batch);
  for (const BytesView key : transact.partition_keys) ByteWriter(out).sized(key);
  return out;
}

Bytes encode(const BatchReply& reply) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(format);
  writer.u8(reply.is_applied ? 1 : 0);
  writer.varint(reply.failed);
  writer.varint(reply.results.size());
  for (const StepResult& result : reply.results) write_result(writer, result);
  return out;
}

Bytes encode(const RangeRead& range) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(range.has_options() ? long_range_format : format);
  writer.sized(range.from);
  writer.sized(range.to);
  writer.varint(range.records);
  if (range.has_options()) {
    writer.u8(range.descends ? 1 : 0);
    writer.u8(std::to_underlying(range.shape));
  }
  return out;
}

Bytes encode(const RangeReply& reply) {
  Bytes out;
  ByteWriter writer(out);
  const bool is_long = reply.count != 0 || !reply.next.empty();
  writer.u8(is_long ? long_range_format : format);
  writer.u8(reply.has_more ? 1 : 0);
  writer.varint(reply.records.size());
  for (const RangeRecord& each : reply.records) {
    writer.sized(each.sort_key);
    write_result(writer, each.record);
  }
  if (is_long) {
    writer.varint(reply.count);
    writer.sized(reply.next);
  }
  return out;
}

Result<RangeRead> decode_range(BytesView bytes) {
  ByteReader reader(bytes);
  const std::uint8_t version = reader.u8();
  if (version > long_range_format) return unknown_range_option();
  if (version < format) return malformed("the range");
  RangeRead out{.from = reader.sized()};
  out.to = reader.sized();
  out.records = static_cast<std::uint32_t>(reader.varint());
  if (version == long_range_format) {
    const std::uint8_t direction = reader.u8();
    out.descends = direction == 1;
    out.shape = static_cast<RangeShape>(reader.u8());
    if (direction > 1 || out.shape > RangeShape::count) return unknown_range_option();
  }
  if (!reader.finished()) return malformed("the range");
  return out;
}

Result<RangeReply> decode_range_reply(BytesView bytes) {
  ByteReader reader(bytes);
  const std::uint8_t version = reader.u8();
  const bool is_long = version == long_range_format;
  if (version != format && !is_long) return malformed("the records of the range");
  RangeReply out{.records = {}, .has_more = reader.u8() != 0};
  const std::uint64_t count = reader.varint();
  if (count > reader.left() / result_least) return malformed("the records of the range");
  out.records.reserve(count);
  for (std::uint64_t i = 0; i < count; ++i) {
    const BytesView sort_key = reader.sized();
    out.records.push_back({.sort_key = sort_key, .record = read_result(reader)});
  }
  if (is_long) {
    out.count = reader.varint();
    out.next = reader.sized();
  }
  if (!reader.finished()) return malformed("the records of the range");
  return out;
}

Result<Batch> decode_batch(BytesView bytes) {
  ByteReader reader(bytes);
  auto out = read_steps(reader, limits::batch_steps);
  if (out && !reader.finished()) return malformed("the batch");
  return out;
}

Result<Transact> decode_transact(BytesView bytes) {
  ByteReader reader(bytes);
  auto batch = read_steps(reader, limits::transaction_keys);
  if (!batch) return std::unexpected(batch.error());
  Transact out{.partition_keys = {}, .batch = *std::move(batch)};
  while (reader.ok() && out.partition_keys.size() < out.batch.steps.size()) {
    const BytesView key = out.partition_keys.emplace_back(reader.sized());
    if (reader.ok() && (key.empty() || key.size() > limits::register_key_bytes)) {
      return fail(key.empty() ? ErrorCode::invalid_argument : ErrorCode::too_large,
                  "a partition key of a linearizable bucket must have 1 to " +
                      std::to_string(limits::register_key_bytes) + " bytes");
    }
  }
  if (!reader.finished()) return malformed("the transaction");
  return out;
}

Result<BatchReply> decode_batch_reply(BytesView bytes) {
  ByteReader reader(bytes);
  if (reader.u8() != format) return malformed("the answer to the batch");
  BatchReply out{.is_applied = reader.u8() != 0};
  out.failed = static_cast<std::uint32_t>(reader.varint());
  const std::uint64_t count = reader.varint();
  if (count > reader.left() / result_least) return malformed("the answer to the batch");
  out.results.reserve(count);
  for (std::uint64_t i = 0; i < count; ++i) {
    out.results.push_back(read_result(reader));
  }
  if (!reader.finished()) return malformed("the answer to the batch");
  return out;
}

}  // namespace coterie::wire
