#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/wire/messages.h"

/// What clients and nodes exchange about the keys of merging buckets: changes, their outcomes, and
/// values. docs/reference/protocol.md describes the encodings. Decoded structs point into their
/// input.
namespace coterie::merging {

using wire::ValueType;

/// Returns "text", "counter", "set" or "map".
[[nodiscard]] std::string_view name_of(ValueType type);

/// Says what an operation does, and what the number of its outcome means. The values are part of
/// the protocol.
enum class Verb : std::uint8_t {
  /// Gives the key's value at this point of the change. The outcome's number is 1 if there is one.
  /// If `number` is not 0, the value's type must be one of its bits (type_bit()).
  read = 1,
  remove_key = 2,    ///< 1 if the key had a value
  remove_value = 3,  ///< like remove_key, but a value that this change writes keeps the expiry
  set_text = 4,      ///< replaces a text by `text`, and keeps the expiry
  /// Adds `number` to a counter, or to a text that is a whole number. Gives the new count.
  add = 5,
  add_member = 6,     ///< 1 if `name` was not in the set
  remove_member = 7,  ///< 1 if `name` was in the set
  set_field = 8,      ///< sets the field `name` to `text`; 1 if the field is new
  add_to_field = 9,   ///< like add, for the field `name`
  remove_field = 10,  ///< 1 if the map had the field `name`
  /// Lets the key expire in `number` milliseconds; a time that has passed removes it. 1 if the key
  /// has a value and the conditions hold.
  expire_in = 11,
  expire_at = 12,  ///< like expire_in; `number` counts milliseconds since 1970
  persist = 13,    ///< 1 if the key had an expiry
  /// Begins a step. If an operation of a step fails, the rest of the step is skipped and the change
  /// goes on, as in Redis' MULTI. Any other failure refuses the whole change.
  step = 14,
};

[[nodiscard]] constexpr std::int64_t type_bit(ValueType type) {
  return std::int64_t{1} << static_cast<int>(type);
}

/// The bits of Operation::conditions. They test the expiry that the coordinator sees.
inline constexpr std::uint8_t if_no_expiry = 1;
inline constexpr std::uint8_t if_expiry = 2;
inline constexpr std::uint8_t if_later = 4;    ///< never holds for a key without an expiry
inline constexpr std::uint8_t if_earlier = 8;  ///< always holds for a key without an expiry

struct Operation {
  Verb verb = Verb::read;
  BytesView name = {};  ///< a member or a field
  BytesView text = {};
  std::int64_t number = 0;
  std::uint8_t conditions = 0;  ///< only for expire_in and expire_at

  bool operator==(const Operation&) const = default;
};

/// Operations on one key that take effect at once. A put with `is_change` carries it as its value.
struct Change {
  std::vector<Operation> operations = {};
  /// If true, a removal drops only the texts and members that the put's context covers. With an
  /// empty context, it drops nothing. With any other, it drops all that the coordinator sees of a
  /// counter.
  bool only_seen = false;

  bool operator==(const Change&) const = default;
};
[[nodiscard]] Bytes encode(const Change& change);
/// Errors: invalid_argument, too_large (more than limits::merging_operations).
[[nodiscard]] Result<Change> decode_change(BytesView bytes);
/// Returns true if a second attempt at another owner may replace an attempt that is in doubt
/// (Put::repeats_after_ms). That holds if it has no condition, writes no counter, member or
/// field, and writes nothing after a read.
[[nodiscard]] bool is_repeatable(const Change& change);

enum class Failure : std::uint8_t {
  none = 0,
  wrong_type = 1,
  not_a_number = 2,  ///< an addition met a text that is no whole number
  overflow = 3,
  skipped = 4,  ///< an earlier operation of the step has failed
};

struct Outcome {
  Failure failure = Failure::none;
  std::int64_t number = 0;
  /// Only for a read of a key that has a value. Its timestamp is not sent.
  std::optional<wire::SiblingView> value = {};
};
/// PutReply::outcomes has one outcome for each operation of the change.
void append(Bytes& outcomes, const Outcome& outcome);
/// Errors: corrupt.
[[nodiscard]] Result<std::vector<Outcome>> decode_outcomes(BytesView bytes);

// A read shows a key as one wire::SiblingView with a type. Its value is the text itself, a counter
// in decimal digits, or an encoded set or map. Members and fields ascend by their bytes.

/// Returns the number that `text` is the usual decimal form of. "+1", "01" and " 1" are no numbers.
[[nodiscard]] std::optional<std::int64_t> whole_number(BytesView text);

struct Field {
  BytesView name;
  BytesView value;  ///< a text, or a counter in decimal digits
  bool is_counter = false;

  bool operator==(const Field&) const = default;
};
void append_member(Bytes& set, BytesView member);
void append_field(Bytes& map, const Field& field);
/// Errors: corrupt.
[[nodiscard]] Result<std::vector<BytesView>> decode_set(BytesView bytes);
[[nodiscard]] Result<std::vector<Field>> decode_map(BytesView bytes);

/// Returns the operations that give a key without a value this one. They point into `value`.
/// Errors: corrupt.
[[nodiscard]] Result<std::vector<Operation>> operations_for(ValueType type, BytesView value);

}  // namespace coterie::merging
