#include "node/index/field_types.h"

#include <unicode/normalizer2.h>
#include <unicode/uchar.h>
#include <unicode/unistr.h>
#include <unicode/utf8.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "base/check.h"
#include "node/index/terms.h"

namespace coterie::index {
namespace {

/// Reads a time from left to right. After a mistake, is_done() stays false.
class TimeReader {
 public:
  explicit TimeReader(BytesView text) : rest_(text) {}

  [[nodiscard]] bool is_done() const { return is_right_ && rest_.empty(); }
  bool take(BytesView one_of) {
    if (rest_.empty() || !one_of.contains(rest_[0])) return false;
    rest_.remove_prefix(1);
    return true;
  }
  void demand(BytesView one_of) { is_right_ = take(one_of) && is_right_; }
  /// Takes at least one digit.
  BytesView digits(std::size_t most = BytesView::npos) {
    const BytesView out = rest_.substr(0, std::min(rest_.find_first_not_of("0123456789"), most));
    rest_.remove_prefix(out.size());
    is_right_ = is_right_ && !out.empty();
    return out;
  }
  int number(std::size_t length, int most) {
    const BytesView text = digits(length);
    int out = 0;
    for (const char digit : text) out = out * 10 + (digit - '0');
    is_right_ = is_right_ && text.size() == length && out <= most;
    return out;
  }
  /// Takes Z, +01:00, +0100, +01 or nothing. Java may add the name of a zone in brackets.
  std::chrono::minutes offset() {
    if (rest_.empty()) return {};
    if (rest_.ends_with(']')) rest_ = rest_.substr(0, rest_.find('['));
    if (take("Zz")) return {};
    const int sign = rest_.starts_with('-') ? -1 : 1;
    demand("+-");
    const int hours = number(2, 23);
    const int minutes = take(":") || !rest_.empty() ? number(2, 59) : 0;
    return std::chrono::minutes(sign * (hours * 60 + minutes));
  }

 private:
  BytesView rest_;
  bool is_right_ = true;
};

/// The years 0 to 9999 all give twelve digits for their seconds.
Bytes encode_time(std::chrono::sys_seconds time, BytesView fraction) {
  constexpr std::int64_t shift = 200'000'000'000;
  return encode_text(std::to_string(time.time_since_epoch().count() + shift) +
                     Bytes(fraction.substr(0, fraction.find_last_not_of('0') + 1)));
}

/// ICU needs quadratic time for the marks on one letter, so they are folded in groups of this size.
constexpr std::size_t marks_a_group = 30;

const icu::Normalizer2& normalizer(const icu::Normalizer2* (*instance)(UErrorCode&)) {
  UErrorCode error = U_ZERO_ERROR;
  const icu::Normalizer2* found = instance(error);
  check(found != nullptr, "ICU has its tables");
  return *found;
}

bool is_in_unicode_15(UChar32 code) {
  std::array<std::uint8_t, U_MAX_VERSION_LENGTH> age{};
  u_charAge(code, age.data());
  return age[0] != 0 && std::pair<int, int>(age[0], age[1]) <= std::pair(15, 0);
}

/// This is Unicode's compatibility caseless match (D146). The result is composed, so that the
/// prefix "e" does not find an accented e.
void append_folded(Bytes& out, icu::UnicodeString& text) {
  UErrorCode error = U_ZERO_ERROR;
  text = normalizer(icu::Normalizer2::getNFDInstance).normalize(text, error).foldCase();
  text = normalizer(icu::Normalizer2::getNFKDInstance).normalize(text, error).foldCase();
  normalizer(icu::Normalizer2::getNFKCInstance).normalize(text, error).toUTF8String(out);
  // A value must not get other entries because this node lacks memory.
  check(error <= U_ZERO_ERROR, "there is memory to fold a text");
  text.remove();
}

}  // namespace

std::optional<Time> time_in(BytesView text) {
  namespace chrono = std::chrono;
  TimeReader reader(text);
  const chrono::year year(reader.number(4, 9999));
  reader.demand("-");
  const chrono::month month(static_cast<unsigned>(reader.number(2, 12)));
  reader.demand("-");
  const auto date = year / month / reader.number(2, 31);
  if (!date.ok()) return std::nullopt;
  chrono::sys_seconds time = chrono::sys_days(date);
  if (reader.is_done()) return Time{encode_time(time, {}), encode_time(time + chrono::days(1), {})};
  reader.demand("Tt ");
  time += chrono::hours(reader.number(2, 23));
  reader.demand(":");
  time += chrono::minutes(reader.number(2, 59));
  BytesView fraction;
  if (reader.take(":")) {
    time += chrono::seconds(reader.number(2, 60));
    if (reader.take(".,")) fraction = reader.digits();
  }
  time -= reader.offset();
  if (!reader.is_done()) return std::nullopt;
  const Bytes value = encode_time(time, fraction);
  return Time{value, end_of_prefix(value)};
}

Bytes without_case(BytesView text) {
  Bytes out;
  if (std::ranges::all_of(text,
                          [](char byte) { return static_cast<unsigned char>(byte) < 0x80; })) {
    for (const char byte : text)
      out += byte >= 'A' && byte <= 'Z' ? static_cast<char>(byte + 32) : byte;
    return out;
  }
  const icu::Normalizer2& decomposer = normalizer(icu::Normalizer2::getNFKDInstance);
  const auto* const bytes = reinterpret_cast<const std::uint8_t*>(text.data());
  icu::UnicodeString known;
  std::size_t marks = 0;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t begin = at;
    UChar32 code = 0;
    // NOLINTNEXTLINE(bugprone-inc-dec-in-conditions): the conditions are those of ICU's macro
    U8_NEXT(bytes, at, text.size(), code);
    if (code < 0 || !is_in_unicode_15(code)) {
      if (known.length() > 0) append_folded(out, known);
      out += text.substr(begin, at - begin);
      continue;
    }
    marks = decomposer.hasBoundaryBefore(code) != 0 ? 0 : marks + 1;
    if (marks > 0 && marks % marks_a_group == 0) append_folded(out, known);
    known.append(code);
  }
  append_folded(out, known);
  return out;
}

std::optional<Bytes> with_type(FieldType type, Bytes value) {
  const auto text = text_in(value);
  if (type == FieldType::any || (type == FieldType::nocase && !text)) return value;
  if (type == FieldType::number && value.starts_with(std::to_underlying(Tag::number))) return value;
  if (!text) return std::nullopt;
  // The text need not be decoded, because folding does not change the escape of a zero byte.
  if (type == FieldType::nocase) return value[0] + without_case(*text).append(2, '\0');
  BytesView trimmed = text->substr(0, text->find_last_not_of(' ') + 1);
  trimmed.remove_prefix(std::min(trimmed.find_first_not_of(' '), trimmed.size()));
  if (type == FieldType::number) return encode_decimal(trimmed);
  auto time = time_in(trimmed);
  return time ? std::optional(std::move(time->value)) : std::nullopt;
}

}  // namespace coterie::index
