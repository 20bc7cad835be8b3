#include "tools/coterie/files/csv_rows.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/utf8.h"
#include "tools/coterie/files/sizes.h"

namespace coterie::tool {
void CsvRows::end_row() {
  ready_.push_back(std::exchange(row_, {}));
  size_ = 0;
  further_.clear();
}

Result<bool> CsvRows::next(Row& row) {
  const auto is_empty = [](const Bytes& field) {
    return field.find_first_not_of(' ') == Bytes::npos;
  };
  for (;;) {
    while (!ready_.empty()) {
      row = std::move(ready_.front());
      ready_.pop_front();
      if (!row.problem.empty() || !std::ranges::all_of(row.fields, is_empty)) return true;
    }
    if (is_at_end_) return false;
    if (auto good = read_line(); !good) return std::unexpected(good.error());
  }
}

Result<void> CsvRows::read_line() {
  std::string why;
  if (!again_.empty()) {
    const Line line = std::move(again_.front());
    again_.pop_front();
    why = parse({.text = std::string_view(line.whole).substr(0, line.text_size),
                 .whole = line.whole,
                 .number = line.number});
  } else if (const auto line = lines_.next(); !line) {
    return std::unexpected(line.error());
  } else if (*line) {
    why = parse(**line);
  } else if (parser_->finish(*this)) {
    is_at_end_ = true;
  } else {
    why = "a field begins with a quotation mark, but does not end with one";
  }
  return why.empty() ? Result<void>() : give_up_row(why);
}

std::string CsvRows::parse(const Lines::Line& line) {
  if (line.number == text_.first_line() && declared_separator(line.text) != '\0') return {};
  if (size_ == 0 && line.text.empty()) return {};
  if (size_ == 0) row_.line = line.number;
  if (size_ > 0 && goes_on_) {
    further_.push_back({std::string(line.whole), line.text.size(), line.number});
  }
  size_ += line.whole.size();
  if (size_ > record_text_most) {
    return "it is too long for a record; a quotation mark may be missing";
  }
  if (text_.encoding() != "bytes" && !is_utf8(line.text)) {
    return std::string("it is not UTF-8. ") + encoding_help + bytes_help;
  }
  if (parser_->parse(line.whole, *this)) return {};
  return "a quotation mark is inside a field. Put the whole field in quotation marks, and double "
         "those inside: \"5\"\" pipe\"";
}

Result<void> CsvRows::give_up_row(const std::string& why) {
  if (!goes_on_) {
    return fail(ErrorCode::invalid_argument,
                text_.name() + ", line " + std::to_string(row_.line) + ": " + why);
  }
  again_.insert(again_.begin(), std::make_move_iterator(further_.begin()),
                std::make_move_iterator(further_.end()));
  row_.problem = why;
  end_row();
  parser_ = std::make_unique<CsvParser>(shape_.separator, shape_.has_blanks);
  return {};
}

}  // namespace coterie::tool
