#include "tools/coterie/files/key_text.h"

#include <algorithm>
#include <cstdlib>
#include <functional>

#include "base/text/text.h"
#include "tools/coterie/dumps/json_text.h"
#include "tools/coterie/files/excerpt.h"

namespace coterie::tool {
namespace {

constexpr std::size_t padded_digits = 20;
constexpr int exponent_most = 400;  // enough for every double

/// Cuts a key at each "#" without a backslash. The parts keep their backslashes.
std::vector<std::string_view> parts_of_key(std::string_view key) {
  std::vector<std::string_view> parts;
  std::size_t begin = 0;
  for (std::size_t i = 0; i < key.size(); ++i) {
    if (key[i] == '\\') {
      ++i;
    } else if (key[i] == '#') {
      parts.push_back(key.substr(begin, i - begin));
      begin = i + 1;
    }
  }
  parts.push_back(key.substr(begin));
  return parts;
}

/// Returns true if padded_number() writes a negative number like this. It always begins with 9.
bool is_padded_negative(std::string_view number) {
  return number.starts_with("-9") && cut_at(number, '.').first.size() == padded_digits + 1 &&
         number.find_first_of("eE") == std::string_view::npos;
}

/// `number` is a result of json_number(). Returns nullopt if it is too large.
std::optional<std::string> padded_number(const std::string& number) {
  const bool is_negative = number.starts_with('-');
  const std::string lower = lower_case(std::string_view(number).substr(is_negative ? 1 : 0));
  const auto [mantissa, power] = cut_at(lower, 'e');
  const auto exponent = whole_number<int>(power.empty() ? "0" : trimmed(power, "+"));
  if (!exponent || *exponent < -exponent_most || *exponent > exponent_most) return std::nullopt;
  const auto [whole, fraction] = cut_at(mantissa, '.');
  // The zeros at both ends leave room to move the point.
  const std::string zeros(padded_digits + static_cast<std::size_t>(std::abs(*exponent)), '0');
  std::string digits = zeros + std::string(whole) + std::string(fraction) + zeros;
  const auto point = static_cast<std::size_t>(std::ssize(zeros) + std::ssize(whole) + *exponent);
  const std::size_t first = digits.find_first_not_of('0');
  if (first == std::string::npos) return std::string(padded_digits, '0');
  if (first < point - padded_digits + (is_negative ? 1 : 0)) return std::nullopt;
  const std::size_t last = digits.find_last_not_of('0');
  for (std::size_t i = point - padded_digits; is_negative && i <= last; ++i) {
    digits[i] = static_cast<char>('0' + (i == last ? 10 : 9) - (digits[i] - '0'));
  }
  std::string out = (is_negative ? "-" : "") + digits.substr(point - padded_digits, padded_digits);
  if (last >= point) out += '.' + digits.substr(point, last + 1 - point);
  return out;
}

}  // namespace

Bytes joined_key(const std::vector<Bytes>& parts) {
  if (parts.size() == 1) return parts.front();
  Bytes out;
  for (const Bytes& part : parts) {
    if (&part != &parts.front()) out += '#';
    for (const char byte : part) {
      if (byte == '#' || byte == '\\') out += '\\';
      out += byte;
    }
  }
  return out;
}

bool has_numeric_part(std::string_view sort_key) {
  return std::ranges::any_of(parts_of_key(sort_key),
                             [](std::string_view part) { return json_number(part).has_value(); });
}

Result<Bytes> numeric_sort_key(std::string_view sort_key) {
  Bytes out;
  for (const std::string_view part : parts_of_key(sort_key)) {
    const auto number = json_number(part);
    const bool needs_padding = number && !is_padded_negative(part);
    const auto padded = needs_padding ? padded_number(*number) : std::string(part);
    if (!padded) {
      return fail(ErrorCode::invalid_argument,
                  "the number " + excerpt(part) +
                      " is too long for --numeric-sort, which takes 20 digits before the point, "
                      "and 19 in a negative number");
    }
    out += *padded + '#';
  }
  out.pop_back();
  return out;
}

void KeySurvey::add(const FileRecord& record, std::string_view unpadded, bool finds_repetitions) {
  if (finds_repetitions && hashes_.size() < keys_most) {
    hashes_.emplace_back(hash_of_key(record), std::hash<std::string_view>()(unpadded));
  }
  if (record.sort_key.empty()) return;
  const auto parts = parts_of_key(record.sort_key);
  bool has_number = false;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const std::uint64_t bit = i < 64 && !parts[i].empty() ? std::uint64_t{1} << i : 0;
    if (!json_number(parts[i])) {
      text_parts_ |= bit;
      continue;
    }
    number_parts_ |= bit;
    has_number = true;
    const bool is_negative = parts[i].starts_with('-');
    const std::size_t digits = cut_at(parts[i], '.').first.size() - (is_negative ? 1 : 0);
    has_disordered_numbers_ |= is_negative && digits != padded_digits;
    add_width(i, digits);
  }
  if (!has_number) ++without_numbers_;
}

void KeySurvey::add(KeySurvey other) {
  other.hashes_.resize(std::min(other.hashes_.size(), keys_most - hashes_.size()));
  hashes_.insert(hashes_.end(), other.hashes_.begin(), other.hashes_.end());
  for (std::size_t i = 0; i < other.widths_.size(); ++i) add_width(i, other.widths_[i]);
  has_disordered_numbers_ |= other.has_disordered_numbers_;
  number_parts_ |= other.number_parts_;
  text_parts_ |= other.text_parts_;
  without_numbers_ += other.without_numbers_;
}

void KeySurvey::add_width(std::size_t part, std::size_t digits) {
  if (digits == 0) return;
  if (widths_.size() <= part) widths_.resize(part + 1);
  has_disordered_numbers_ |= widths_[part] != 0 && widths_[part] != digits;
  widths_[part] = digits;
}

KeySurvey::Repetitions KeySurvey::repetitions() {
  std::ranges::sort(hashes_);
  Repetitions out;
  for (std::size_t i = 1; i < hashes_.size(); ++i) {
    if (hashes_[i].first != hashes_[i - 1].first) continue;
    ++out.count;
    if (out.is_merged) continue;
    out.hash = hashes_[i].first;
    out.is_merged = hashes_[i].second != hashes_[i - 1].second;
  }
  return out;
}

std::uint64_t KeySurvey::hash_of_key(const FileRecord& record) {
  return std::hash<std::string>()(std::to_string(record.key.size()) + ':' + record.key +
                                  record.sort_key);
}

}  // namespace coterie::tool
