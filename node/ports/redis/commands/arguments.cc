#include "node/ports/redis/commands/arguments.h"

#include <algorithm>
#include <cmath>
#include <string>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/streams/read_commands.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis {

Slice slice_of(std::int64_t start, std::int64_t stop, std::size_t size) {
  const auto length = static_cast<std::int64_t>(size);
  if (start < 0) start = std::max<std::int64_t>(start + length, 0);
  stop = stop < 0 ? stop + length : std::min(stop, length - 1);
  if (start > stop) return {};
  return {.first = magnitude(start), .count = magnitude(stop - start + 1)};
}

Slice string_slice_of(std::int64_t start, std::int64_t stop, std::size_t size) {
  return slice_of(start, std::max(stop, -static_cast<std::int64_t>(size)), size);
}

std::size_t magnitude(std::int64_t value) {
  const auto bits = static_cast<std::size_t>(value);
  return value < 0 ? 0 - bits : bits;
}

std::int64_t read_expiry(Invocation& call, std::size_t index, TimeForm form) {
  const std::int64_t unit_ms = form == TimeForm::ex || form == TimeForm::exat ? 1000 : 1;
  const bool is_relative = form == TimeForm::ex || form == TimeForm::px;
  const auto base_ms = static_cast<std::int64_t>(is_relative ? call.data.now_ms() : 0);
  std::int64_t time_ms = 0;
  if (__builtin_mul_overflow(call.integer(index), unit_ms, &time_ms) ||
      __builtin_add_overflow(time_ms, base_ms, &time_ms)) {
    call.fail_by_name("invalid expire time in");
  }
  return time_ms;
}

std::optional<TextCondition> read_text_condition(const Invocation& call, std::size_t index) {
  if (index + 1 >= call.words.size()) return std::nullopt;
  const BytesView operand = call.words[index + 1];
  if (call.is(index, "ifeq")) return TextCondition{true, false, operand};
  if (call.is(index, "ifne")) return TextCondition{false, false, operand};
  if (call.is(index, "ifdeq")) return TextCondition{true, true, operand};
  if (call.is(index, "ifdne")) return TextCondition{false, true, operand};
  return std::nullopt;
}

std::optional<TimeForm> time_option(const Invocation& call, std::size_t index) {
  if (call.is(index, "ex")) return TimeForm::ex;
  if (call.is(index, "px")) return TimeForm::px;
  if (call.is(index, "exat")) return TimeForm::exat;
  if (call.is(index, "pxat")) return TimeForm::pxat;
  return std::nullopt;
}

SetOptions read_set_options(Invocation& call, std::size_t first) {
  SetOptions options;
  for (std::size_t i = first; i < call.words.size(); ++i) {
    const auto form = time_option(call, i);
    if (form && i + 1 < call.words.size() && options.form.value_or(*form) == *form) {
      options.form = form;
      options.time_index = ++i;
    } else if (call.is(i, "nx") && !options.xx) {
      options.nx = true;
    } else if (call.is(i, "xx") && !options.nx) {
      options.xx = true;
    } else if (call.is(i, "get")) {
      options.get = true;
    } else if (call.is(i, "keepttl")) {
      options.keepttl = true;
    } else if (call.is(i, "persist")) {
      options.persist = true;
    } else if (const auto condition = read_text_condition(call, i);
               condition && !options.condition && call.is(0, "set")) {
      options.condition = condition;
      ++i;
    } else {
      call.fail(syntax_error);
    }
  }
  if (options.form && (options.keepttl || options.persist)) call.fail(syntax_error);
  if (options.condition && (options.nx || options.xx)) call.fail(syntax_error);
  return options;
}

std::int64_t expiry_of(Invocation& call, const SetOptions& options) {
  if (!options.form) return 0;
  if (call.integer(options.time_index) <= 0) call.fail_by_name("invalid expire time in");
  return read_expiry(call, options.time_index, *options.form);
}

ExpiryConditions read_expiry_conditions(Invocation& call) {
  bool nx = false, xx = false, gt = false, lt = false;
  for (std::size_t i = 3; i < call.words.size(); ++i) {
    if (call.is(i, "nx")) {
      nx = true;
    } else if (call.is(i, "xx")) {
      xx = true;
    } else if (call.is(i, "gt")) {
      gt = true;
    } else if (call.is(i, "lt")) {
      lt = true;
    } else {
      call.fail("ERR Unsupported option " + Bytes(call.words[i].substr(0, 128)));
    }
  }
  if (nx && (xx || gt || lt)) {
    call.fail("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (gt && lt) call.fail("ERR GT and LT options at the same time are not compatible");
  return {.nx = nx, .xx = xx, .gt = gt, .lt = lt};
}

void expire_at(Keyspace& data, BytesView key, std::int64_t time_ms) {
  if (time_ms > static_cast<std::int64_t>(data.now_ms())) {
    data.set_expiry(key, static_cast<std::uint64_t>(time_ms));
  } else {
    data.remove(key);
  }
}

void change_expiry(Invocation& call, std::int64_t time_ms) {
  expire_at(call.data, call.words[1], time_ms);
  call.notify_result(EventClass::generic, "expire", call.words[1], true);
}

void check_timeout(Invocation& call, std::size_t index) {
  const auto seconds = read_long_number(call.words[index]);
  if (!seconds) return call.fail("ERR timeout is not a float or out of range");
  // Like Redis, report the timeout as negative if its value in milliseconds overflows a signed
  // 64-bit integer.
  if (*seconds < 0 || *seconds * 1000 >= 0x1p63L) call.fail("ERR timeout is negative");
}

std::optional<double> wait_seconds(const Command& command, Words words) {
  if ((command.flags & blocking) == 0) return std::nullopt;
  if (command.keys.find == keys_of_xread) {
    const auto ms = block_option(words);
    return ms ? std::optional(read_number(*ms).value_or(0) / 1000) : std::nullopt;
  }
  return read_number(command.keys.counted_at != 0 ? words[1] : words.back()).value_or(0);
}

End read_end(Invocation& call, std::size_t index, Type type) {
  if (call.is(index, type == Type::list ? "right" : "max")) return End::back;
  if (!call.is(index, type == Type::list ? "left" : "min")) call.fail(syntax_error);
  return End::front;
}

MultiPop read_multi_pop(Invocation& call, Type type, bool blocks) {
  const std::size_t first_key = blocks ? 3 : 2;
  const std::size_t keys = call.at_least(first_key - 1, 1, "ERR numkeys should be greater than 0");
  const End end = read_end(call, first_key + keys, type);
  if (call.has_failed) return {};
  MultiPop pop{.keys = call.words.subspan(first_key, keys), .end = end};
  std::size_t next = first_key + keys + 1;
  if (call.has_value(next, "count")) {
    pop.count = call.at_least(next + 1, 1, "ERR count should be greater than 0");
    next += 2;
  }
  if (next != call.words.size()) call.fail(syntax_error);
  if (blocks) check_timeout(call, 1);
  return pop;
}

std::optional<BytesView> key_to_pop(Invocation& call, Words keys, Type type, bool blocks) {
  if (call.has_failed) return std::nullopt;
  for (const BytesView key : keys) {
    const auto present = call.data.find(key);
    if (!present) continue;
    if (present->type == type) return key;
    if (call.has_waited) continue;
    call.fail(wrong_type);
    return std::nullopt;
  }
  call.must_wait = blocks;
  call.reply.null_array();
  return std::nullopt;
}

std::int64_t read_increment(Invocation& call) {
  return call.words.size() > 2 ? call.integer(2) : 1;
}

std::int64_t read_decrement(Invocation& call) {
  const std::int64_t amount = read_increment(call);
  if (amount != INT64_MIN) return amount;
  call.fail("ERR decrement would overflow");
  return 0;
}

std::int64_t add_integers(Invocation& call, std::int64_t left, std::int64_t right) {
  std::int64_t sum = 0;
  if (__builtin_add_overflow(left, right, &sum)) call.fail(would_overflow);
  return sum;
}

Bytes add_numbers(Invocation& call, long double left, long double right) {
  if (std::isfinite(left + right)) return print_long_number(left + right);
  call.fail("ERR increment would produce NaN or Infinity");
  return {};
}

void check_answer_size(Invocation& call, std::size_t bytes) {
  if (bytes <= limits::redis_repeated_bytes) return;
  call.fail("ERR the answer would have more than " + std::to_string(limits::redis_repeated_bytes) +
            " bytes; ask for fewer values");
}

void answer_values(Invocation& call, std::span<const std::optional<BytesView>> values) {
  std::size_t bytes = 0;
  for (const auto& value : values) bytes += value ? value->size() : 0;
  check_answer_size(call, bytes);
  if (call.has_failed) return;
  call.reply.array(values.size());
  for (const auto& value : values) call.reply.bulk_or_null(value);
}

}  // namespace coterie::redis
