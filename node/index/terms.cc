#include "node/index/terms.h"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <limits>
#include <span>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/planted.h"

namespace coterie::index {
namespace {

__extension__ using WideInteger = __int128;

/// A number is stored as the highest double that is not above it, and the rest. Only integers above
/// 2^53 have a rest.
Bytes encode_parts(double floor, std::uint16_t rest) {
  const auto bits = std::bit_cast<std::uint64_t>(floor == 0 ? 0.0 : floor);
  constexpr std::uint64_t sign = std::uint64_t{1} << 63;
  Bytes out(1, std::to_underlying(Tag::number));
  ByteWriter writer(out);
  writer.u64_sorted((bits & sign) != 0 ? ~bits : bits | sign);
  writer.u16_sorted(rest);
  return out;
}

template <class Integer>
Bytes encode_integer(Integer number) {
  auto floor = static_cast<double>(number);
  if (static_cast<WideInteger>(floor) > number) floor = std::nextafter(floor, -HUGE_VAL);
  return encode_parts(floor, static_cast<std::uint16_t>(number - static_cast<WideInteger>(floor)));
}

/// This rest marks an integer beyond 64 bits that no double equals. Its digits follow.
constexpr std::uint16_t rest_in_digits = 0xffff;
constexpr std::size_t double_bytes = 9;  // with the tag
constexpr std::size_t number_bytes = double_bytes + 2;
constexpr BytesView decimal_digits = "0123456789";

/// A decimal number in its parts.
struct Decimal {
  bool is_negative = false;
  BytesView whole = {};     // without leading zeros
  BytesView fraction = {};  // the digits behind the point
  BytesView exponent = {};  // with its sign
  BytesView unsigned_text = {};
  bool is_integer = true;
};

BytesView take_digits(BytesView& text) {
  const BytesView digits = text.substr(0, text.find_first_not_of(decimal_digits));
  text.remove_prefix(digits.size());
  return digits;
}

bool take_one_of(BytesView& text, BytesView bytes) {
  if (text.empty() || !bytes.contains(text[0])) return false;
  text.remove_prefix(1);
  return true;
}

std::optional<Decimal> decimal_in(BytesView text) {
  Decimal out{.is_negative = text.starts_with('-')};
  take_one_of(text, "+-");
  out.unsigned_text = text;
  out.whole = take_digits(text);
  out.is_integer = text.empty();
  if (take_one_of(text, ".")) out.fraction = take_digits(text);
  if (out.whole.empty() && out.fraction.empty()) return std::nullopt;
  out.whole.remove_prefix(std::min(out.whole.find_first_not_of('0'), out.whole.size()));
  if (take_one_of(text, "eE")) {
    out.exponent = text;
    take_one_of(text, "+-");
    if (take_digits(text).empty()) return std::nullopt;
  }
  return text.empty() ? std::optional(out) : std::nullopt;
}

/// Returns the nearest double, which may be 0 or infinite.
double nearest_double(const Decimal& number) {
  double size = 0;
  const BytesView text = number.unsigned_text;
  if (std::from_chars(text.data(), text.data() + text.size(), size).ec != std::errc()) {
    // The number is too large or too small. The place of its first digit says which.
    BytesView exponent = number.exponent;
    take_one_of(exponent, "+-");
    std::int64_t power = exponent.empty() ? 0 : INT32_MAX;
    std::from_chars(exponent.data(), exponent.data() + exponent.size(), power);
    const auto zeros = static_cast<std::int64_t>(number.fraction.find_first_not_of('0'));
    const std::int64_t place = number.whole.empty() ? -zeros : std::ssize(number.whole);
    size = (number.exponent.starts_with('-') ? place > power : power > -place) ? HUGE_VAL : 0;
  }
  return number.is_negative ? -size : size;
}

/// The bytes of a negative number are inverted, so that a higher magnitude sorts first.
void invert_if(bool is_negative, std::span<char> bytes) {
  if (!is_negative) return;
  for (char& byte : bytes) byte = static_cast<char>(~byte);
}

Bytes encode_long_integer(const Decimal& number) {
  constexpr double most = std::numeric_limits<double>::max();
  double floor = std::clamp(nearest_double(number), -most, most);
  std::array<char, std::numeric_limits<double>::max_exponent10 + 1> room{};
  const BytesView digits(room.data(), std::to_chars(room.data(), room.data() + room.size(),
                                                    std::abs(floor), std::chars_format::fixed, 0)
                                          .ptr);
  if (number.whole == digits) return encode_parts(floor, 0);
  const bool is_smaller =
      std::pair(number.whole.size(), number.whole) < std::pair(digits.size(), digits);
  if (is_smaller != number.is_negative) floor = std::nextafter(floor, -HUGE_VAL);
  Bytes out = encode_parts(floor, rest_in_digits);
  ByteWriter(out).u32_sorted(static_cast<std::uint32_t>(number.whole.size()));
  out += number.whole;
  invert_if(number.is_negative, std::span(out).subspan(number_bytes));
  return out;
}

/// Returns the size of the value with which these bytes begin. If they end before the value does,
/// the result is 0 or exceeds their size.
std::size_t first_value_bytes(BytesView bytes) {
  if (bytes.empty()) return 0;
  const Tag tag{bytes[0]};
  if (tag == Tag::null || tag == Tag::truth) return tag == Tag::null ? 1 : 2;
  if (tag == Tag::text) {
    const std::size_t end = bytes.find(BytesView("\0\0", 2));
    return end == BytesView::npos ? 0 : end + 2;
  }
  if (tag != Tag::number || bytes.size() < number_bytes) return 0;
  ByteReader reader(bytes.substr(double_bytes));
  if (reader.u16_sorted() != rest_in_digits) return number_bytes;
  const std::uint32_t digits = reader.u32_sorted();
  const bool is_negative = bytes < encode_parts(0, 0);
  return number_bytes + sizeof(digits) + (is_negative ? ~digits : digits);
}

}  // namespace

Bytes encode_null() {
  return Bytes(1, std::to_underlying(Tag::null));
}

Bytes encode_truth(bool truth) {
  return {std::to_underlying(Tag::truth), static_cast<char>(truth ? 1 : 0)};
}

Bytes encode_number(double number) {
  return encode_parts(number, 0);
}

Bytes encode_number(std::int64_t number) {
  return encode_integer(number);
}

Bytes encode_number(std::uint64_t number) {
  return encode_integer(number);
}

std::optional<Bytes> encode_decimal(BytesView text) {
  const auto number = decimal_in(text);
  if (!number) return std::nullopt;
  if (!number->is_integer) return encode_number(nearest_double(*number));
  std::uint64_t size = 0;
  const BytesView digits = number->unsigned_text;
  if (std::from_chars(digits.data(), digits.data() + digits.size(), size).ec == std::errc()) {
    if (!number->is_negative) return encode_number(size);
    if (size <= std::uint64_t{1} << 63) return encode_number(static_cast<std::int64_t>(0 - size));
  }
  return encode_long_integer(*number);
}

bool is_json_number(BytesView text) {
  take_one_of(text, "-");
  const BytesView whole = take_digits(text);
  if (whole.empty() || (whole.size() > 1 && whole[0] == '0')) return false;
  if (take_one_of(text, ".") && take_digits(text).empty()) return false;
  if (!take_one_of(text, "eE")) return text.empty();
  take_one_of(text, "+-");
  return !take_digits(text).empty() && text.empty();
}

Bytes end_of_rounded(BytesView bound) {
  const bool is_long = bound >= encode_number(0x1p64) || bound <= encode_number(-0x1p63);
  if (bound.size() < double_bytes || bound[0] != std::to_underlying(Tag::number) || !is_long) {
    return Bytes(bound);
  }
  // An integer may be rounded up to the next double, whose bytes are higher by one.
  Bytes out(1, bound[0]);
  const std::uint64_t place = ByteReader(bound.substr(1)).u64_sorted();
  ByteWriter(out).u64_sorted(place + 2);
  return out;
}

bool is_long_integer(BytesView value) {
  return value.size() > number_bytes && value[0] == std::to_underlying(Tag::number);
}

Bytes rounded(BytesView value) {
  if (!is_long_integer(value)) return Bytes(value);
  const bool is_negative = value < encode_number(0.0);
  Bytes digits(value.substr(number_bytes + sizeof(std::uint32_t)));
  invert_if(is_negative, digits);
  return encode_number(
      nearest_double({.is_negative = is_negative, .whole = digits, .unsigned_text = digits}));
}

std::optional<BytesView> text_in(BytesView value) {
  if (!value.starts_with(std::to_underlying(Tag::text))) return std::nullopt;
  return value.substr(1, value.size() - 3);
}

Bytes encode_prefix(BytesView prefix) {
  Bytes out;
  out.reserve(prefix.size() + 3);
  out += std::to_underlying(Tag::text);
  for (std::size_t zero = prefix.find('\0'); zero != BytesView::npos; zero = prefix.find('\0')) {
    out.append(prefix.substr(0, zero + 1)) += '\xff';
    prefix.remove_prefix(zero + 1);
  }
  out.append(prefix);
  return out;
}

Bytes encode_text(BytesView text) {
  Bytes out = encode_prefix(text);
  out.append(2, '\0');
  return out;
}

Bytes end_of_prefix(BytesView prefix) {
  Bytes out(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  out.back() = static_cast<char>(static_cast<unsigned char>(out.back()) + 1);
  return out;
}

void make_set(std::vector<Bytes>& strings) {
  if (strings.size() < 2) return;
  std::ranges::sort(strings);
  strings.erase(std::unique(strings.begin(), strings.end()), strings.end());
}

std::size_t bytes_of_values(BytesView term, std::size_t count) {
  std::size_t bytes = 0;
  for (; count > 0; --count) {
    const std::size_t more = first_value_bytes(term.substr(bytes));
    if (more == 0 || more > term.size() - bytes) return 0;
    bytes += more;
  }
  return bytes;
}

bool has_field_lists(const Bucket& bucket, const Index& index) {
  return bucket.is_merging() && index.fields.size() > 1 && index.has_exact_entries &&
         index.form != TermForm::hashed && !is_planted("index pairs of fields");
}

std::size_t entry_fields(const Bucket& bucket, const Index& index) {
  const bool has_all =
      !bucket.is_merging() || has_field_lists(bucket, index) || is_planted("index pairs of fields");
  return has_all ? index.fields.size() : 1;
}

Bytes tail_of(BytesView stored_key) {
  Bytes out(stored_key.substr(0, sizeof(std::uint64_t)));
  ByteWriter(out).u64(hash64(stored_key));
  return out;
}

}  // namespace coterie::index
