#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"

/// Parses and formats the numbers in Redis commands and replies, the same way as Redis does.
namespace coterie::redis {

/// Parses a signed 64-bit integer in canonical decimal form. Returns nullopt for anything else,
/// such as "+1", "01" or " 1".
[[nodiscard]] std::optional<std::int64_t> read_integer(BytesView text);

/// Reads a number such as "1.5", "1e3", "inf" or "-inf". Returns nullopt for anything else, such as
/// "nan" or " 1".
[[nodiscard]] std::optional<double> read_number(BytesView text);

/// Parses a floating-point number with the long double precision that INCRBYFLOAT uses. Otherwise
/// like read_number().
[[nodiscard]] std::optional<long double> read_long_number(BytesView text);
/// Parses the minimum or maximum of a score range. Unlike read_number(), this also accepts "", " 1"
/// and "1e999", as Redis does.
[[nodiscard]] std::optional<double> read_lax_number(BytesView text);

/// Formats a number with the fewest digits that give the same number when they are read.
[[nodiscard]] Bytes print_number(double value);
/// Formats a finite number in fixed-point notation, with at most 17 decimal places.
[[nodiscard]] Bytes print_long_number(long double value);

}  // namespace coterie::redis
