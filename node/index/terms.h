#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/limits/index_limits.h"
#include "ring/bucket.h"

/// A *term* holds one value for each field of an index. Each value is encoded so that its bytes
/// sort like the value, and so that no encoding is a prefix of another one. The term is these
/// encodings one after the other (docs/reference/storage-formats.md, Indexes).
namespace coterie::index {

/// The first byte of an encoded value. These bytes are stored on disk.
enum class Tag : char { truth = 1, number = 2, text = 3, end = 4 };

[[nodiscard]] Bytes encode_truth(bool truth);
/// Equal numbers have the same encoding, whatever their type is. `number` must not be NaN.
[[nodiscard]] Bytes encode_number(double number);
[[nodiscard]] Bytes encode_number(std::int64_t number);
[[nodiscard]] Bytes encode_number(std::uint64_t number);
[[nodiscard]] Bytes encode_text(BytesView text);
/// Returns the bytes with which the encodings of all texts with this prefix begin.
[[nodiscard]] Bytes encode_prefix(BytesView prefix);

/// Returns the lowest string that is above all strings with this prefix. `prefix` must have a byte
/// other than 0xff.
[[nodiscard]] Bytes end_of_prefix(BytesView prefix);

/// The encoded values that one JSON value, map or set has in each field of an index.
using FieldValues = std::array<std::vector<Bytes>, limits::index_fields>;

/// Sorts the strings, and drops the duplicates.
void make_set(std::vector<Bytes>& strings);

/// Returns how many fields the entries of an index hold. In a merging bucket, two fields of a map
/// may come from different copies, so that no copy has both. The entries then hold only the first.
[[nodiscard]] std::size_t entry_fields(const Bucket& bucket, const Index& index);

/// Returns the number of terms that the first `fields` fields give, or limits::index_terms + 1 if
/// there are more than the limit.
[[nodiscard]] std::size_t count_terms(const FieldValues& values, std::size_t fields);
/// Adds each combination of the values in the first `fields` fields to `terms`. The terms are cut
/// at limits::index_entry_term_bytes.
void add_entry_terms(const FieldValues& values, std::size_t fields, std::vector<Bytes>& terms);

/// Returns the bytes that identify a record in a position: its token, and a hash of its key.
[[nodiscard]] Bytes tail_of(BytesView stored_key);
[[nodiscard]] inline BytesView term_in(BytesView position) {
  return position.substr(0, position.size() - limits::index_tail_bytes);
}

}  // namespace coterie::index
