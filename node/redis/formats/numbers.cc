#include "node/redis/formats/numbers.h"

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
  if (value == 0 && std::signbit(value)) return "-0";
  if (value == std::trunc(value) && std::abs(value) < 1e17) {
    return std::to_string(static_cast<std::int64_t>(value));
  }
  char text[32];
  const auto end = std::to_chars(text, text + sizeof text, value, std::chars_format::general, 17);
  return {text, end.ptr};
}

}  // namespace coterie::redis
