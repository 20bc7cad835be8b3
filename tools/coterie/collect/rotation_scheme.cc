#include "tools/coterie/collect/rotation_scheme.h"

#include <algorithm>
#include <cctype>
#include <string_view>

namespace coterie::tool {
namespace {

bool is_stamp_digit(char letter) {
  return letter >= '0' && letter <= '9';
}

bool is_word_letter(char letter) {
  return std::isalnum(static_cast<unsigned char>(letter)) != 0;
}

/// Replaces with # the parts of a word that may differ between rotations.
std::string shape_of_word(const std::string& word) {
  constexpr std::string_view calendar =
      " Mon Tue Wed Thu Fri Sat Sun Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec ";
  const bool is_hexadecimal =
      word.size() >= 4 && word.find_first_not_of("0123456789abcdef") == std::string::npos;
  if (is_hexadecimal || calendar.contains(' ' + word + ' ')) return "#";
  std::string out;
  for (const char letter : word) {
    if (!is_stamp_digit(letter)) {
      out += letter;
    } else if (!out.ends_with('#')) {
      out += '#';
    }
  }
  return out;
}

/// Returns the number or the time that `path` has between `before` and `after`, or an empty text.
std::string_view stamp_between(std::string_view path, std::string_view before,
                               std::string_view after) {
  const std::size_t around = before.size() + after.size();
  if (path.size() <= around || !path.starts_with(before) || !path.ends_with(after)) return {};
  const std::string_view stamp = path.substr(before.size(), path.size() - around);
  const bool is_stamp = !is_word_letter(stamp.front()) &&
                        stamp.find_first_not_of("0123456789.-_:TZ") == std::string_view::npos;
  return is_stamp ? stamp.substr(1) : std::string_view();
}

/// Returns the whole words with which both paths begin.
std::string common_words(const std::string& one, const std::string& other) {
  std::string out(one.begin(), std::ranges::mismatch(one, other).in1);
  while (!out.empty() && is_word_letter(out.back())) out.pop_back();
  return out;
}

}  // namespace

std::string folder_part(const std::string& path) {
  return path.substr(0, path.rfind('/') + 1);
}

std::string name_part(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

bool has_compressed_name(const std::string& path) {
  const auto endings = {".gz", ".xz", ".zst", ".bz2", ".lz4", ".zip"};
  return std::ranges::any_of(endings, [&](const char* ending) { return path.ends_with(ending); });
}

RotationScheme::RotationScheme(const Example& example) : written_(example.written) {
  if (!example.successor.empty() && example.successor != written_) {  // a link has changed
    prefix_ = common_words(written_, example.successor);
    shape_ = shape_of(example.successor);
    return;
  }
  const std::string name = name_part(written_);
  stem_ = name.substr(0, name.rfind('.'));
  const bool has_moved = !example.rotated.empty() && example.rotated != written_;
  prefix_ = folder_part(has_moved ? common_words(written_, example.rotated) : written_);
  if (has_moved) shape_ = shape_of(example.rotated);
}

bool RotationScheme::fits(std::string path) const {
  if (has_compressed_name(path)) {
    path.resize(path.rfind('.'));
    if (path == written_) return true;
  }
  if (!stamp_between(path, written_, "").empty()) return true;
  if (!shape_.empty()) return path.starts_with(prefix_) && shape_of(path) == shape_;
  // Without an example, only a date counts: app-2.log may be the log of another process.
  const std::string before = prefix_ + stem_;
  const std::string_view stamp = stamp_between(path, before, written_.substr(before.size()));
  return stamp.starts_with("20") && std::ranges::count_if(stamp, is_stamp_digit) >= 6;
}

bool RotationScheme::resembles(const std::string& path) const {
  return fits(path) || (!stem_.empty() && name_part(path).contains(stem_));
}

std::size_t RotationScheme::depth() const {
  return static_cast<std::size_t>(std::ranges::count(shape_, '/'));
}

std::string RotationScheme::shape_of(const std::string& path) const {
  std::string out;
  bool has_stem = stem_.empty();
  for (std::size_t at = prefix_.size(), end = 0; at < path.size(); at = end) {
    end = at + stem_.size();
    if (!has_stem && path.compare(at, stem_.size(), stem_) == 0 &&
        !(is_stamp_digit(stem_.back()) && is_stamp_digit(path[end]))) {
      out += stem_;
      has_stem = path.find('/', at) == std::string::npos;
      continue;
    }
    end = at + 1;
    while (is_word_letter(path[at]) && is_word_letter(path[end])) ++end;
    out += shape_of_word(path.substr(at, end - at));
  }
  return out;
}

}  // namespace coterie::tool
