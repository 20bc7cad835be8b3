#include "node/ports/http/text.h"

#include <algorithm>
#include <chrono>

namespace coterie::http {
namespace {

constexpr std::string_view month_names = "JanFebMarAprMayJunJulAugSepOctNovDec";
constexpr std::string_view day_names = "SunMonTueWedThuFriSat";

// In the shape of a date, each of these letters stands for a digit of one field. `N` stands for a
// letter of the month's name, and `W` for one of the weekday's.
constexpr std::string_view date_letters = "ymdhis";
constexpr std::string_view http_shape = "WWW, dd NNN yyyy hh:ii:ss GMT";
constexpr std::string_view iso_shape = "yyyy-mm-ddThh:ii:ss.000Z";
constexpr std::int64_t year_10000_ms = 253'402'300'800'000;

std::string format_date(std::uint64_t time_ms, std::string_view shape) {
  const std::uint64_t seconds = time_ms / 1000;
  const std::chrono::sys_days day{std::chrono::days(seconds / 86400)};
  const std::chrono::year_month_day date(day);
  const unsigned month = static_cast<unsigned>(date.month());
  std::uint64_t values[] = {static_cast<std::uint64_t>(static_cast<int>(date.year())),
                            month,
                            static_cast<unsigned>(date.day()),
                            seconds / 3600 % 24,
                            seconds / 60 % 60,
                            seconds % 60};
  std::string out(shape);
  for (std::size_t i = out.size(); i-- > 0;) {
    const std::size_t field = date_letters.find(out[i]);
    if (field == std::string_view::npos) continue;
    out[i] = static_cast<char>('0' + values[field] % 10);
    values[field] /= 10;
  }
  if (shape != http_shape) return out;
  out.replace(shape.find('N'), 3, month_names.substr(std::size_t{month - 1} * 3, 3));
  return out.replace(0, 3,
                     day_names.substr(std::size_t{std::chrono::weekday(day).c_encoding()} * 3, 3));
}

/// RFC 3339 also allows a small letter or a space between the day and the time.
bool fits_shape(char given, char wanted) {
  return given == wanted || wanted == 'W' || wanted == 'N' ||
         (wanted == 'T' && (given == 't' || given == ' '));
}

/// If `text` begins with a date in the format `shape`, removes the date and returns its time.
std::optional<std::int64_t> take_date(std::string_view& text, std::string_view shape) {
  if (text.size() < shape.size()) return std::nullopt;
  unsigned values[date_letters.size()] = {};
  for (std::size_t i = 0; i < shape.size(); ++i) {
    const std::size_t field = date_letters.find(shape[i]);
    if (field != std::string_view::npos && text[i] >= '0' && text[i] <= '9') {
      values[field] = values[field] * 10 + static_cast<unsigned>(text[i] - '0');
    } else if (field != std::string_view::npos || !fits_shape(text[i], shape[i])) {
      return std::nullopt;
    }
  }
  if (shape.contains('N')) {
    const std::size_t at = month_names.find(text.substr(shape.find('N'), 3));
    if (at == std::string_view::npos || at % 3 != 0) return std::nullopt;
    values[1] = static_cast<unsigned>(at / 3 + 1);
  }
  const auto [year, month, day, hour, minute, second] = values;
  const auto date =
      std::chrono::year(static_cast<int>(year)) / std::chrono::month(month) / std::chrono::day(day);
  if (!date.ok() || hour > 23 || minute > 59 || second > 60) return std::nullopt;
  text.remove_prefix(shape.size());
  const std::int64_t days = std::chrono::sys_days(date).time_since_epoch().count();
  return (((days * 24 + hour) * 60 + minute) * 60 + second) * 1000;
}

/// If `text` begins with a fraction of a second, removes it. Returns its milliseconds.
std::int64_t take_fraction(std::string_view& text) {
  if (!text.starts_with('.')) return 0;
  const std::size_t end = std::min(text.find_first_not_of("0123456789", 1), text.size());
  std::string digits(text.substr(1, end - 1));
  digits.resize(3, '0');
  text.remove_prefix(end);
  return whole_number<std::uint32_t>(digits).value_or(0);
}

/// Reads a time zone such as "Z", "GMT", "+02:00", "-0330" or "+02". Returns how far it is ahead.
std::optional<std::int64_t> offset_ms_of(std::string_view zone) {
  if (zone == "Z" || zone == "z" || zone == "GMT" || zone == "UTC") return 0;
  if (zone.size() < 3 || (zone[0] != '+' && zone[0] != '-')) return std::nullopt;
  const std::string_view rest = zone.size() == 3 ? "00" : zone.substr(zone[3] == ':' ? 4 : 3);
  const std::int64_t hours = whole_number<std::uint32_t>(zone.substr(1, 2)).value_or(24);
  const std::int64_t minutes = whole_number<std::uint32_t>(rest).value_or(60);
  if (rest.size() != 2 || hours > 23 || minutes > 59) return std::nullopt;
  return (hours * 60 + minutes) * (zone[0] == '-' ? -60'000 : 60'000);
}

}  // namespace

const std::string* find_value(const Pairs& pairs, std::string_view name) {
  for (const auto& [each, value] : pairs) {
    if (each == name) return &value;
  }
  return nullptr;
}

std::string_view value_in(const Pairs& pairs, std::string_view name) {
  const std::string* value = find_value(pairs, name);
  return value == nullptr ? std::string_view() : *value;
}

std::string_view unquoted(std::string_view text) {
  const bool is_quoted = text.size() >= 2 && text.front() == '"' && text.back() == '"';
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

std::optional<Pairs> parse_query(std::string_view text) {
  Pairs out;
  for (const std::string_view piece : pieces_of(text, '&')) {
    std::string spaced(piece);
    std::ranges::replace(spaced, '+', ' ');
    const auto [raw_name, raw_value] = cut_at(spaced, '=');
    auto name = percent_decoded(raw_name);
    auto value = percent_decoded(raw_value);
    if (!name || !value) return std::nullopt;
    out.emplace_back(*std::move(name), *std::move(value));
  }
  return out;
}

std::string http_date(std::uint64_t time_ms) {
  return format_date(time_ms, http_shape);
}

std::string iso_date(std::uint64_t time_ms) {
  return format_date(time_ms, iso_shape);
}

std::string exact_iso_date(std::uint64_t time_ms) {
  const std::string digits = std::to_string(1000 + time_ms % 1000).substr(1);
  return iso_date(time_ms).replace(iso_shape.find('.') + 1, 3, digits);
}

std::optional<std::uint64_t> parse_date(std::string_view text) {
  for (const std::string_view shape : {"yyyymmddThhiiss", "yyyy-mm-ddThh:ii:ss",
                                       "WWW, dd NNN yyyy hh:ii:ss ", "WWW, d NNN yyyy hh:ii:ss "}) {
    const auto local_ms = take_date(text, shape);
    if (!local_ms) continue;
    const std::int64_t fraction_ms = take_fraction(text);
    const auto offset_ms = offset_ms_of(text);
    if (!offset_ms) break;
    const std::int64_t time_ms = *local_ms + fraction_ms - *offset_ms;
    if (time_ms < 0 || time_ms >= year_10000_ms) break;
    return static_cast<std::uint64_t>(time_ms);
  }
  return std::nullopt;
}

std::optional<std::uint64_t> parse_strict_date(std::string_view text) {
  const bool is_iso = !text.empty() && text.front() >= '0' && text.front() <= '9';
  if (is_iso && text.find_first_of(" tz") != std::string_view::npos) return std::nullopt;
  return parse_date(text);
}

}  // namespace coterie::http
