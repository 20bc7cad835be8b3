#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/limits/index_limits.h"
#include "ring/bucket.h"

/// A *term* holds one value for each field of an index. Each value is encoded so that its bytes
/// sort like the value, and so that no encoding is a prefix of another one. The term is these
/// encodings one after the other (docs/reference/storage-formats.md, Indexes).
namespace coterie::index {

/// The first byte of an encoded value. These bytes are stored on disk.
enum class Tag : char { null = 0, truth = 1, number = 2, text = 3, end = 4 };

[[nodiscard]] Bytes encode_null();
[[nodiscard]] Bytes encode_truth(bool truth);
/// Equal numbers have the same encoding, whatever their type is. `number` must not be NaN.
[[nodiscard]] Bytes encode_number(double number);
[[nodiscard]] Bytes encode_number(std::int64_t number);
[[nodiscard]] Bytes encode_number(std::uint64_t number);
/// Encodes a decimal number, which may have a sign, leading zeros, a fraction and an exponent. An
/// integer of any length stays exact. Returns nullopt if `text` is no number.
[[nodiscard]] std::optional<Bytes> encode_decimal(BytesView text);
[[nodiscard]] bool is_json_number(BytesView text);
/// Returns true for an encoded integer beyond 64 bits that no double equals.
[[nodiscard]] bool is_long_integer(BytesView value);
/// Rounds a long integer to the nearest double, as the entries of 0.4 do. Other values stay.
[[nodiscard]] Bytes rounded(BytesView value);
/// Returns a bound that is above rounded() of each value below `bound`.
[[nodiscard]] Bytes end_of_rounded(BytesView bound);
[[nodiscard]] Bytes encode_text(BytesView text);
/// Returns the text in an encoded value, or nullopt if that is no text. Each zero byte of the text
/// is still followed by a byte 255.
[[nodiscard]] std::optional<BytesView> text_in(BytesView value);
/// Returns the bytes with which the encodings of all texts with this prefix begin.
[[nodiscard]] Bytes encode_prefix(BytesView prefix);

/// Returns the lowest string that is above all strings with this prefix. `prefix` must have a byte
/// other than 0xff.
[[nodiscard]] Bytes end_of_prefix(BytesView prefix);

/// Sorts the strings, and drops the duplicates.
void make_set(std::vector<Bytes>& strings);

/// Returns the size of the first `count` values of a term, or 0 if it has fewer whole values.
[[nodiscard]] std::size_t bytes_of_values(BytesView term, std::size_t count);

/// Returns true if the index keeps a list for each field (field_lists.h).
[[nodiscard]] bool has_field_lists(const Bucket& bucket, const Index& index);
/// Returns how many fields the entries of an index hold. Without such lists, an index of a merging
/// bucket has only the first.
[[nodiscard]] std::size_t entry_fields(const Bucket& bucket, const Index& index);

/// Returns the bytes that identify a record in a position: its token, and a hash of its key.
[[nodiscard]] Bytes tail_of(BytesView stored_key);
[[nodiscard]] inline BytesView term_in(BytesView position) {
  return position.substr(0, position.size() - limits::index_tail_bytes);
}

}  // namespace coterie::index
