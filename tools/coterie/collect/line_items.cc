#include "tools/coterie/collect/line_items.h"

#include <algorithm>
#include <array>
#include <cinttypes>
#include <cstdio>
#include <span>
#include <utility>

#include "base/hash.h"
#include "base/limits.h"
#include "base/utf8.h"
#include "tools/coterie/files/columns.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/files/json_record.h"
#include "tools/coterie/files/title_line.h"
#include "tools/coterie/files/tsv.h"
#include "tools/coterie/output.h"

namespace coterie::tool {
namespace {

constexpr std::size_t line_bytes_most = limits::value_bytes_most;

Result<Row> row_of_tsv_line(std::string_view line, const FileChoice& choice) {
  Row row;
  for (std::size_t begin = 0; begin <= line.size();) {
    const std::size_t end = std::min(line.find('\t', begin), line.size());
    Result<Bytes> field = Bytes(line.substr(begin, end - begin));
    if (choice.has_escapes.value_or(!choice.has_columns())) field = unescape_tsv(*field);
    if (!field) return std::unexpected(field.error());
    row.fields.push_back(*std::move(field));
    begin = end + 1;
  }
  return row;
}

Result<FileRecord> record_of_tsv_line(std::string_view line, const FileChoice& choice) {
  auto row = row_of_tsv_line(line, choice);
  if (!row) return std::unexpected(row.error());
  const auto columns = Columns::choose(choice, Format::tsv, *row);
  if (!columns) return std::unexpected(columns.error());
  return columns->record(*row);
}

}  // namespace

void extend_tail(Bytes& tail, std::string_view bytes) {
  tail += bytes.substr(bytes.size() - std::min(bytes.size(), line_tail_bytes));
  tail.erase(0, tail.size() - std::min(tail.size(), line_tail_bytes));
}

LineItems::LineItems(FileChoice choice, Origin origin, LinePosition start)
    : choice_(std::move(choice)), origin_(std::move(origin)), position_(std::move(start)) {
  if (choice_.has_header != true) return;
  // Columns are chosen by their numbers, so a header is one more line to leave out.
  choice_.title_lines = choice_.title_lines.value_or(0) + 1;
  choice_.has_header = false;
}

void LineItems::add(std::string_view bytes, std::vector<Item>& out) {
  // Skip zeros at the start of the file. They appear if the file was truncated, and the program
  // that writes the log has kept its old offset.
  if (position_.lines == 0 && begun_.empty() && passed_bytes_ == 0) {
    const std::size_t zeros = std::min(bytes.find_first_not_of('\0'), bytes.size());
    position_.offset += zeros;
    bytes.remove_prefix(zeros);
  }
  while (!bytes.empty()) {
    if (begun_.size() > line_bytes_most) {
      out.push_back(begun_item());
      passed_bytes_ += std::exchange(begun_, {}).size();
      position_.tail.clear();
    }
    const std::size_t size = std::min(bytes.find('\n'), bytes.size() - 1) + 1;
    begun_ += bytes.substr(0, size);
    bytes.remove_prefix(size);
    if (begun_.ends_with('\n')) end_line(out);
  }
}

void LineItems::finish(std::vector<Item>& out) {
  if (!begun_.empty()) end_line(out);
}

Item LineItems::begun_item() const {
  Item item{.place = origin_.name + ", line " + std::to_string(position_.lines + 1),
            .text = begun_};
  if (passed_bytes_ + begun_.size() > line_bytes_most) {
    item.problem = "it is longer than " + std::to_string(line_bytes_most) + " bytes";
  }
  return item;
}

void LineItems::look_for_title(std::string_view line) {
  constexpr std::size_t rows_compared = 3;
  if (position_.lines != first_rows_.size() || position_.lines >= rows_compared) return;
  first_rows_.push_back(row_of_tsv_line(line, choice_).value_or(Row()));
  if (!looks_like_title(first_rows_.front(), std::span(first_rows_).subspan(1))) return;
  tell(origin_.name + ": " + title_warning);
  first_rows_.clear();
}

void LineItems::end_line(std::vector<Item>& out) {
  Item item = begun_item();
  if (!item.text.ends_with('\n')) item.text += '\n';
  const std::string_view line = bare_line(begun_);
  if (!item.problem.empty()) {
    out.push_back(std::move(item));
  } else if (position_.lines >= choice_.title_lines.value_or(0) &&
             line.find_first_not_of(" \t") != std::string_view::npos) {
    if (choice_.format == Format::tsv && !choice_.has_header) look_for_title(line);
    if (auto record = parse(line, item); !record) {
      item.problem = record.error().message;
    } else if (!record->stored.empty()) {
      item.problem = "it is Redis data, which import reads only without --follow";
    } else {
      item.key = std::move(record->key);
      item.sort_key = std::move(record->sort_key);
      item.values.push_back({.value = std::move(record->value), .expires_ms = record->expires_ms});
    }
    out.push_back(std::move(item));
  }
  position_.offset += std::exchange(passed_bytes_, 0) + begun_.size();
  ++position_.lines;
  extend_tail(position_.tail, begun_);
  begun_.clear();
}

Result<FileRecord> LineItems::parse(std::string_view line, Item& item) const {
  if (choice_.format == Format::tsv) {
    auto record = record_of_tsv_line(line, choice_);
    if (!record || record->type == client::ValueType::text) return record;
    item.typed = std::move(record);
    return fail(ErrorCode::invalid_argument, "a counter, a set or a map needs a merging bucket");
  }
  // The hash of the line keeps it from replacing another line, if a file was truncated unseen.
  std::array<char, 64> place{};
  std::snprintf(place.data(), place.size(), ":%016" PRIx64 ":%012" PRIu64 ":%08" PRIx64, origin_.id,
                position_.offset, hash64(line) >> 32);
  Bytes key = origin_.label + place.data();
  if (!choice_.format)
    return FileRecord{.key = std::move(key), .sort_key = {}, .value = Bytes(line)};
  if (!choice_.has_columns()) {
    bool names_type = false;
    auto exported = from_json_line(line, &names_type);
    if (exported && !names_type) return exported;
    // The lines of other programs have types, too.
    if (exported) item.typed = std::move(exported);
  }
  return record_of_fields(line, choice_, std::move(key));
}

}  // namespace coterie::tool
