#include "tools/coterie/files/lines.h"

#include "tools/coterie/files/sizes.h"

namespace coterie::tool {

Result<std::optional<Lines::Line>> Lines::next() {
  begun_.clear();
  for (;;) {
    const std::size_t end = piece_.find(end_);
    if (end_ != '\0' && end != std::string_view::npos) return cut(end + 1);
    if (begun_.size() + piece_.size() > record_text_most) {
      return fail(
          ErrorCode::invalid_argument,
          text_.name() + ", line " + std::to_string(number_ + 1) + ": it is too long for a record");
    }
    begun_.append(piece_);
    auto got = text_.read();
    if (!got) return std::unexpected(got.error());
    piece_ = *got;
    if (piece_.empty()) return begun_.empty() ? std::nullopt : cut(0);
    if (end_ == '\0') end_ = line_end_of(piece_);
  }
}

/// Completes a line with the next `size` characters of the current chunk of input (`piece_`), and
/// returns the line. The line may have begun in an earlier chunk.
std::optional<Lines::Line> Lines::cut(std::size_t size) {
  std::string_view whole = piece_.substr(0, size);
  if (!begun_.empty()) {
    begun_.append(whole);
    whole = begun_;
  }
  piece_.remove_prefix(size);
  std::string_view text = whole;
  if (text.ends_with(end_)) text.remove_suffix(1);
  if (end_ == '\n' && text.ends_with('\r')) text.remove_suffix(1);
  return Line{.text = text, .whole = whole, .number = ++number_};
}

}  // namespace coterie::tool
