#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "node/registers/redis/command.h"

namespace coterie::redis {

// Arguments and answers that the commands of several types have in common. A function that finds a
// wrong argument lets the command fail.

/// A range of consecutive indexes.
struct Slice {
  std::size_t first = 0;
  std::size_t count = 0;

  [[nodiscard]] std::size_t end() const { return first + count; }
};

/// Returns the indexes from `start` through `stop` that exist. Negative ones count from the end.
[[nodiscard]] Slice slice_of(std::int64_t start, std::int64_t stop, std::size_t size);
/// Like slice_of(), for the bytes or bits of a string. A `stop` before the first index counts as 0.
[[nodiscard]] Slice string_slice_of(std::int64_t start, std::int64_t stop, std::size_t size);
/// Returns the absolute value. This also works for INT64_MIN.
[[nodiscard]] std::size_t magnitude(std::int64_t value);

/// The four ways to say when a key expires, named after the options of SET.
enum class TimeForm : std::uint8_t { ex, px, exat, pxat };

/// Returns the time in the word with this index as milliseconds since 1970.
[[nodiscard]] std::int64_t read_expiry(Invocation& call, std::size_t index, TimeForm form);
/// Sets the expiry of a key that exists, or removes the key if the time has passed.
void expire_at(Keyspace& data, BytesView key, std::int64_t time_ms);

/// Checks the timeout of a blocking command. The connection does the waiting.
void check_timeout(Invocation& call, std::size_t index);

/// An end of a list or a sorted set. The front is LEFT or MIN.
enum class End : std::uint8_t { front, back };

[[nodiscard]] End read_end(Invocation& call, std::size_t index, Type type);

/// The arguments of LMPOP, ZMPOP and their blocking forms.
struct MultiPop {
  Words keys;
  End end = End::front;
  std::size_t count = 1;
};

[[nodiscard]] MultiPop read_multi_pop(Invocation& call, Type type, bool blocks);
/// Returns the first key that exists and has this type. If it returns nullopt, the command has its
/// answer: null or an error.
[[nodiscard]] std::optional<BytesView> key_to_pop(Invocation& call, Words keys, Type type,
                                                  bool blocks);

// Addition for INCRBY and similar commands. The command fails if the sum cannot be stored.
[[nodiscard]] std::int64_t add_integers(Invocation& call, std::int64_t left, std::int64_t right);
[[nodiscard]] Bytes add_numbers(Invocation& call, long double left, long double right);

/// Fails if `bytes` is too much for one answer. Count a value as often as the answer repeats it.
void check_answer_size(Invocation& call, std::size_t bytes);
/// Answers with an array of values and nulls, unless it is too large.
void answer_values(Invocation& call, std::span<const std::optional<BytesView>> values);

}  // namespace coterie::redis
