#include "tools/coterie/files/text.h"

#include <iconv.h>
#include <strings.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <span>
#include <utility>

#include "redis_formats/dump/rdb.h"

namespace coterie::tool {
namespace {

using namespace std::string_view_literals;

constexpr std::size_t piece_bytes = 1U << 18;

struct Mark {
  std::string_view bytes;
  std::string_view encoding;
};

/// The known byte-order marks. The first match is used. Longer marks come first, because the
/// UTF-32LE mark begins with the UTF-16LE mark.
constexpr std::array marks = {
    Mark{"\xff\xfe\0\0"sv, "UTF-32LE"}, Mark{"\0\0\xfe\xff"sv, "UTF-32BE"},
    Mark{"\xef\xbb\xbf"sv, "UTF-8"},    Mark{"\xff\xfe"sv, "UTF-16LE"},
    Mark{"\xfe\xff"sv, "UTF-16BE"},
};

/// Recognizes UTF-16 without a byte-order mark. In UTF-16, every tab and line feed has a zero byte
/// next to it, always on the same side. ASCII letters also have zero bytes between them, which they
/// do not have in other encodings.
std::string_view encoding_by_zeros(std::string_view head) {
  // If the first chunk of the input has a tab but no line feed, it may be the start of a long
  // binary record from `coterie export`. In such a record, a zero byte can be next to a tab by
  // chance, and does not indicate UTF-16.
  const bool is_one_line = head.size() == piece_bytes && !head.contains('\n');
  if (is_one_line && head.contains('\t')) return {};
  for (std::size_t i = 0; i + 1 < head.size(); i += 2) {
    if (head[i] == '\0' && head[i + 1] == '\0') return {};
  }
  const std::size_t sign = head.find_first_of("\t\n,;{[");
  if (sign == std::string_view::npos) return {};
  const auto is_ascii = [](char byte) { return byte > ' ' && byte < 0x7f; };
  for (std::size_t i = 0; i + 1 < sign; i += 2) {
    if (is_ascii(head[i]) && is_ascii(head[i + 1])) return {};
  }
  const bool is_little = sign % 2 == 0;
  for (std::size_t at = sign; at < head.size(); at = head.find_first_of("\t\n", at + 1)) {
    const std::size_t zero = is_little ? at + 1 : at - 1;
    const bool is_in_place = (at % 2 == 0) == is_little;
    if (!is_in_place || zero >= head.size() || head[zero] != '\0') return {};
  }
  return is_little ? "UTF-16LE" : "UTF-16BE";
}

bool is_unicode(const std::string& encoding) {
  return ::strncasecmp(encoding.c_str(), "utf", 3) == 0;
}

}  // namespace

bool looks_like_rdb(std::string_view head) {
  // The first record begins with a byte that UTF-8 never has.
  return redis::begins_rdb(head) && head.size() > 9 && static_cast<unsigned char>(head[9]) >= 0xf5;
}

bool may_be_mistaken(std::string_view head) {
  return head.starts_with("\x1f\x8b") || looks_like_rdb(head) || !kind_without_text(head).empty() ||
         std::ranges::any_of(marks, [&](const Mark& mark) { return head.starts_with(mark.bytes); });
}

void Text::Close::operator()(void* converter) const {
  iconv_close(converter);
}

Result<Text> Text::open(ByteSource source, const std::string& encoding) {
  Text out(std::move(source));
  out.raw_.resize(piece_bytes);
  if (auto good = out.recognize(encoding); !good) return std::unexpected(good.error());
  return out;
}

Result<void> Text::recognize(const std::string& encoding) {
  encoding_ = encoding;
  if (encoding == "bytes") return {};
  const auto got = source_.read(raw_);
  if (!got) return std::unexpected(got.error());
  const std::string_view head(raw_.data(), *got);
  const auto mark =
      std::ranges::find_if(marks, [&](const Mark& known) { return head.starts_with(known.bytes); });
  if (mark != marks.end()) {
    if (!encoding.empty() && !is_unicode(encoding)) {
      return fail(ErrorCode::invalid_argument, name() + " begins with the byte-order mark of " +
                                                   std::string(mark->encoding) + ", so it is not " +
                                                   encoding + "; leave out --encoding");
    }
    mark_bytes_ = mark->bytes.size();
    encoding_ = mark->encoding;
  } else if (encoding.empty()) {
    encoding_ = encoding_by_zeros(head);
  }
  if (!encoding_.empty() && ::strcasecmp(encoding_.c_str(), "utf-8") != 0) {
    iconv_t converter = iconv_open("UTF-8", encoding_.c_str());
    // iconv_open returns -1 if it fails.
    if (reinterpret_cast<std::intptr_t>(converter) == -1) {
      return fail(ErrorCode::invalid_argument,
                  "there is no encoding \"" + encoding_ + "\"; iconv --list names them");
    }
    converter_.reset(converter);
    converted_.resize(piece_bytes);
  }
  rewind(0);
  return {};
}

void Text::rewind(std::uint64_t title_lines) {
  is_at_begin_ = true;
  raw_size_ = 0;
  title_lines_ = title_lines_left_ = title_lines;
  if (converter_) iconv(converter_.get(), nullptr, nullptr, nullptr, nullptr);
  source_.rewind();
}

Result<std::string_view> Text::read() {
  for (char line_end = '\0';;) {
    auto piece = read_piece();
    if (!piece || piece->empty() || title_lines_left_ == 0) return piece;
    if (line_end == '\0') line_end = line_end_of(*piece);
    while (title_lines_left_ > 0 && piece->contains(line_end)) {
      piece->remove_prefix(piece->find(line_end) + 1);
      --title_lines_left_;
    }
    if (title_lines_left_ == 0 && !piece->empty()) return piece;
  }
}

Result<std::string_view> Text::read_piece() {
  if (converter_) return convert();
  const auto got = source_.read(raw_);
  if (!got) return std::unexpected(got.error());
  std::string_view piece(raw_.data(), *got);
  if (std::exchange(is_at_begin_, false)) piece.remove_prefix(mark_bytes_);
  return piece;
}

Result<std::string_view> Text::convert() {
  char* to = converted_.data();
  std::size_t space = converted_.size();
  while (space == converted_.size()) {
    // Read only a quarter of `piece_bytes`, because conversion to UTF-8 may make the text longer.
    // One byte of a code page, or two bytes of UTF-16, can become three bytes.
    auto got = source_.read(std::span(raw_).subspan(raw_size_, piece_bytes / 4));
    if (!got) return std::unexpected(got.error());
    char* from = raw_.data();
    std::size_t left = raw_size_ + *got;
    if (std::exchange(is_at_begin_, false)) {
      from += mark_bytes_;
      left -= mark_bytes_;
    }
    const std::size_t failed = iconv(converter_.get(), &from, &left, &to, &space);
    const bool is_end = *got == 0;
    if (failed == static_cast<std::size_t>(-1) && (errno != EINVAL || is_end)) {
      return fail(ErrorCode::invalid_argument,
                  name() + " is not " + encoding_ +
                      " throughout; choose another encoding with --encoding, or store the bytes "
                      "unchanged with --encoding bytes");
    }
    std::copy_n(from, left, raw_.data());
    raw_size_ = left;
    if (is_end) {
      // Flush the converter. Some converters buffer the last letter, because a combining accent may
      // follow it.
      iconv(converter_.get(), nullptr, nullptr, &to, &space);
      break;
    }
  }
  return std::string_view(converted_.data(), converted_.size() - space);
}

}  // namespace coterie::tool
