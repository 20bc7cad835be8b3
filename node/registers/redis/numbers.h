#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"

/// Numbers in the arguments and answers of Redis commands. They are written and read as Redis does.
namespace coterie::redis {

/// Reads a whole number of 64 bits. Returns nullopt for anything else, such as "+1", "01" or " 1".
[[nodiscard]] std::optional<std::int64_t> read_integer(BytesView text);

/// Reads a number such as "1.5", "1e3", "inf" or "-inf". Returns nullopt for anything else, such as
/// "nan" or " 1".
[[nodiscard]] std::optional<double> read_number(BytesView text);

/// Like read_number(), with the precision in which INCRBYFLOAT adds.
[[nodiscard]] std::optional<long double> read_long_number(BytesView text);
/// Reads the end of a range of scores. Redis also accepts "", " 1" and "1e999" there.
[[nodiscard]] std::optional<double> read_lax_number(BytesView text);

[[nodiscard]] Bytes print_number(double value);
/// Writes a finite number without an exponent, and with at most 17 digits after the point.
[[nodiscard]] Bytes print_long_number(long double value);

}  // namespace coterie::redis
