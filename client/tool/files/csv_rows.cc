#include "client/tool/files/csv_rows.h"

#include <algorithm>
#include <utility>

#include "base/utf8.h"
#include "client/tool/files/sizes.h"

namespace coterie::tool {
void CsvRows::end_row() {
  ready_.push_back(std::exchange(row_, {}));
  size_ = 0;
}

Result<bool> CsvRows::next(Row& row) {
  const auto is_empty = [](const Bytes& field) {
    return field.find_first_not_of(' ') == Bytes::npos;
  };
  for (;;) {
    while (!ready_.empty()) {
      row = std::move(ready_.front());
      ready_.pop_front();
      if (!std::ranges::all_of(row.fields, is_empty)) return true;
    }
    if (is_at_end_) return false;
    const auto line = lines_.next();
    if (!line) return std::unexpected(line.error());
    if (*line) {
      if (auto good = parse(**line); !good) return std::unexpected(good.error());
    } else {
      is_at_end_ = true;
      if (!parser_.finish(*this)) {
        return wrong("a field begins with a quotation mark, but does not end with one");
      }
    }
  }
}

Result<void> CsvRows::parse(const Lines::Line& line) {
  if (line.number == 1 && declared_separator(line.text) != '\0') return {};
  if (size_ == 0 && line.text.empty()) return {};
  if (size_ == 0) row_.line = line.number;
  size_ += line.whole.size();
  if (size_ > record_text_most) {
    return wrong("it is too long for a record; a quotation mark may be missing");
  }
  if (!is_raw_ && !is_utf8(line.text)) {
    return wrong(std::string("it is not UTF-8. ") + encoding_help + bytes_help);
  }
  if (!parser_.parse(line.whole, *this)) {
    return wrong(
        "a quotation mark is inside a field. Put the whole field in quotation marks, and double "
        "those inside: \"5\"\" pipe\"");
  }
  return {};
}

std::unexpected<Error> CsvRows::wrong(const std::string& why) const {
  return fail(ErrorCode::invalid_argument,
              name_ + ", line " + std::to_string(row_.line) + ": " + why);
}

}  // namespace coterie::tool
