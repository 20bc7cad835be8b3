#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

// Argument parsing and replies shared by the commands of several Redis data types. If an argument
// is invalid, these functions make the command fail.

/// A range of consecutive indexes.
struct Slice {
  std::size_t first = 0;
  std::size_t count = 0;

  [[nodiscard]] std::size_t end() const { return first + count; }
};

/// Returns the range from `start` through `stop`, clamped to `size` elements. Negative indexes
/// count from the end.
[[nodiscard]] Slice slice_of(std::int64_t start, std::int64_t stop, std::size_t size);
/// Returns the range from `start` through `stop` within a string's bytes or bits. Negative indexes
/// count from the end. Unlike in slice_of(), a `stop` before the first index counts as 0.
[[nodiscard]] Slice string_slice_of(std::int64_t start, std::int64_t stop, std::size_t size);
/// Returns the absolute value. This also works for INT64_MIN.
[[nodiscard]] std::size_t magnitude(std::int64_t value);

/// The four ways to say when a key expires, named after the options of SET: in seconds or
/// milliseconds from now (ex, px), or as a Unix time in seconds or milliseconds (exat, pxat).
enum class TimeForm : std::uint8_t { ex, px, exat, pxat };

/// Parses the command's word at `index` as an expiry time. Returns milliseconds since 1970.
[[nodiscard]] std::int64_t read_expiry(Invocation& call, std::size_t index, TimeForm form);

/// A condition of SET or DELEX on the text of a string: IFEQ, IFNE, IFDEQ or IFDNE.
struct TextCondition {
  bool wants_equal = true;
  bool compares_digest = false;
  BytesView operand;
};

/// Parses the word at `index` and the next one. Returns nullopt if they are no such condition.
[[nodiscard]] std::optional<TextCondition> read_text_condition(const Invocation& call,
                                                               std::size_t index);
/// Returns the form of a time option, or nullopt if the word at `index` is none.
[[nodiscard]] std::optional<TimeForm> time_option(const Invocation& call, std::size_t index);

/// The options of SET and GETEX.
struct SetOptions {
  bool nx = false;
  bool xx = false;
  bool get = false;
  bool keepttl = false;
  bool persist = false;
  std::optional<TimeForm> form;
  std::size_t time_index = 0;
  std::optional<TextCondition> condition = {};
};

/// Parses the words from index `first` on.
[[nodiscard]] SetOptions read_set_options(Invocation& call, std::size_t first);
/// Returns the expiry time in milliseconds since 1970, or 0 if the options specify none.
[[nodiscard]] std::int64_t expiry_of(Invocation& call, const SetOptions& options);

/// The options of EXPIRE and its relatives.
struct ExpiryConditions {
  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;
};
[[nodiscard]] ExpiryConditions read_expiry_conditions(Invocation& call);

/// Sets the expiry of a key that exists, or removes the key if the time has passed.
void expire_at(Keyspace& data, BytesView key, std::int64_t time_ms);
/// Does expire_at() for the command's first key, which must exist, and records the event.
void change_expiry(Invocation& call, std::int64_t time_ms);

/// Validates the timeout argument of a blocking command. The waiting itself is handled by the
/// client's connection.
void check_timeout(Invocation& call, std::size_t index);
/// Returns how long the command waits for data, or nullopt if it never waits. 0 means for ever. An
/// invalid timeout gives any number, because the command refuses it when it runs.
[[nodiscard]] std::optional<double> wait_seconds(const Command& command, Words words);

/// One end of a list or a sorted set. Redis commands call the front LEFT for a list, and MIN for a
/// sorted set.
enum class End : std::uint8_t { front, back };

[[nodiscard]] End read_end(Invocation& call, std::size_t index, Type type);

/// The arguments of LMPOP, ZMPOP and their blocking forms.
struct MultiPop {
  Words keys;
  End end = End::front;
  std::size_t count = 1;
};

[[nodiscard]] MultiPop read_multi_pop(Invocation& call, Type type, bool blocks);
/// Returns the first of `keys` that exists and has the given type. If the result is nullopt, the
/// command's reply (null or an error) has already been set.
[[nodiscard]] std::optional<BytesView> key_to_pop(Invocation& call, Words keys, Type type,
                                                  bool blocks);

/// Returns the amount of INCR or INCRBY.
[[nodiscard]] std::int64_t read_increment(Invocation& call);
/// Returns the amount of DECR or DECRBY. It can be negated.
[[nodiscard]] std::int64_t read_decrement(Invocation& call);

// Adds two numbers for INCRBY and similar commands. The command fails on overflow, infinity or NaN.
[[nodiscard]] std::int64_t add_integers(Invocation& call, std::int64_t left, std::int64_t right);
[[nodiscard]] Bytes add_numbers(Invocation& call, long double left, long double right);

/// Fails the command if a reply of size `bytes` would be too large. If a value appears several
/// times in the reply, `bytes` must include every occurrence.
void check_answer_size(Invocation& call, std::size_t bytes);
/// Replies with an array of values and nulls. Fails the command if that reply would be too large.
void answer_values(Invocation& call, std::span<const std::optional<BytesView>> values);

}  // namespace coterie::redis
