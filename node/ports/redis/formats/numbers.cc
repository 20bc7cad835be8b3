#include "node/ports/redis/formats/numbers.h"

#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <string>

namespace coterie::redis {
namespace {

constexpr std::size_t number_bytes = 5120;  // enough for all digits of the largest long double

template <class Number>
std::optional<Number> read_strictly(BytesView text, Number (*convert)(const char*, char**)) {
  if (text.empty() || text.size() >= number_bytes) return std::nullopt;
  if (std::isspace(static_cast<unsigned char>(text[0])) != 0) return std::nullopt;
  const Bytes terminated(text);
  char* end = nullptr;
  errno = 0;
  const Number value = convert(terminated.c_str(), &end);
  const bool is_lost = errno == ERANGE && (value == 0 || std::isinf(value));
  if (is_lost || end != terminated.c_str() + text.size() || std::isnan(value)) return std::nullopt;
  return value;
}

/// Writes a positive number such as "1.25" times ten to the power of `exponent`. Like Redis, it
/// uses an exponent only if the number would otherwise have many zeros or decimal places.
Bytes lay_out(BytesView mantissa, int exponent) {
  Bytes digits(mantissa);
  std::erase(digits, '.');
  const auto count = static_cast<int>(digits.size());
  const int places = count - 1 - exponent;  // behind the point
  if (places <= 0 && places > -8) return digits.append(static_cast<std::size_t>(-places), '0');
  if (places > 0 && (places < 7 || std::abs(exponent) < 4)) {
    if (exponent < 0) return "0." + Bytes(static_cast<std::size_t>(-exponent - 1), '0') + digits;
    return digits.insert(static_cast<std::size_t>(exponent) + 1, ".");
  }
  return Bytes(mantissa) + (exponent < 0 ? "e" : "e+") + std::to_string(exponent);
}

}  // namespace

std::optional<std::int64_t> read_integer(BytesView text) {
  std::int64_t value = 0;
  const char* end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, value);
  if (read.ec != std::errc() || read.ptr != end) return std::nullopt;
  const BytesView digits = text.starts_with('-') ? text.substr(1) : text;
  const bool is_padded = digits.starts_with('0') && (digits.size() > 1 || text != digits);
  return is_padded ? std::nullopt : std::optional(value);
}

std::optional<double> read_number(BytesView text) {
  return read_strictly<double>(text, std::strtod);
}

std::optional<long double> read_long_number(BytesView text) {
  return read_strictly<long double>(text, std::strtold);
}

std::optional<double> read_lax_number(BytesView text) {
  const Bytes terminated(text);
  char* end = nullptr;
  const double value = std::strtod(terminated.c_str(), &end);
  return *end != '\0' || std::isnan(value) ? std::nullopt : std::optional(value);
}

Bytes print_long_number(long double value) {
  char digits[number_bytes];
  const auto end =
      std::to_chars(digits, digits + sizeof digits, value, std::chars_format::fixed, 17);
  BytesView text(digits, end.ptr);
  while (text.ends_with('0')) text.remove_suffix(1);
  if (text.ends_with('.')) text.remove_suffix(1);
  return Bytes(text == "-0" ? "0" : text);
}

Bytes print_number(double value) {
  if (std::isinf(value)) return value > 0 ? "inf" : "-inf";
  if (std::isnan(value)) return "nan";
  if (value == 0 && std::signbit(value)) return "-0";
  if (value == std::trunc(value) && std::abs(value) <= 0x1p62) {
    return std::to_string(static_cast<std::int64_t>(value));
  }
  char buffer[32];
  const auto end =
      std::to_chars(buffer, buffer + sizeof buffer, std::abs(value), std::chars_format::scientific);
  const BytesView text(buffer, end.ptr);
  const BytesView mantissa = text.substr(0, text.find('e'));
  int exponent = 0;
  std::from_chars(buffer + text.find_last_of("e+") + 1, end.ptr, exponent);
  return (value < 0 ? "-" : "") + lay_out(mantissa, exponent);
}

}  // namespace coterie::redis
