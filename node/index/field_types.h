#pragma once

#include <optional>

#include "base/bytes.h"
#include "ring/index.h"

/// Reads the values of a field that has a type. Records and queries use the same functions.
namespace coterie::index {

/// Converts an encoded value (terms.h) to the type. Returns nullopt if the type cannot read it.
[[nodiscard]] std::optional<Bytes> with_type(FieldType type, Bytes value);

/// A point in time, encoded as a text that sorts like the time.
struct Time {
  Bytes value;
  /// The lowest encoded value after this time. For a plain date, that is the next midnight.
  Bytes end;
};
/// Reads a date, or a date and a time as in RFC 3339. The seconds may be missing. A time without an
/// offset is in UTC, and a date stands for its midnight in UTC.
[[nodiscard]] std::optional<Time> time_in(BytesView text);

/// Returns the same bytes for all texts that differ only in case or in Unicode's forms. It changes
/// only the characters of Unicode 15.0, for which later versions promise the same result.
[[nodiscard]] Bytes without_case(BytesView text);

}  // namespace coterie::index
