#include "client/tool/files/record_file.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <iterator>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "client/tool/files/columns.h"
#include "client/tool/files/csv_rows.h"
#include "client/tool/files/json_objects.h"
#include "client/tool/files/json_record.h"
#include "client/tool/files/tsv_reading.h"
#include "client/tool/files/tsv_rows.h"

namespace coterie::tool {
namespace {

constexpr std::size_t problems_shown = 10;

/// Guesses the format from the file extension, ignoring a final ".gz".
std::optional<Format> format_of(std::string path) {
  std::ranges::transform(path, path.begin(), [](unsigned char letter) {
    return static_cast<char>(std::tolower(letter));
  });
  if (path.ends_with(".gz")) path.resize(path.size() - 3);
  constexpr std::array<std::pair<std::string_view, Format>, 6> endings = {{
      {".jsonl", Format::json_lines},
      {".ndjson", Format::json_lines},
      {".json", Format::json_lines},
      {".csv", Format::csv},
      {".tsv", Format::tsv},
      {".tab", Format::tsv},
  }};
  const auto found = std::ranges::find_if(
      endings, [&](const auto& ending) { return path.ends_with(ending.first); });
  return found == endings.end() ? std::nullopt : std::optional(found->second);
}

/// Returns the first non-blank line, or an empty string if there is none.
std::string_view first_line(std::string_view head) {
  const std::size_t begin = head.find_first_not_of(" \t\r\n");
  if (begin == std::string_view::npos) return {};
  const std::size_t end = std::min(head.find_first_of("\r\n", begin), head.size());
  return head.substr(0, end).substr(head.find_last_of("\r\n", begin) + 1);
}

bool has_csv_separator(std::string_view line) {
  return line.find_first_of(",;|") != std::string_view::npos;
}

/// Guesses the format from the first line. A line that contains a tab is treated as TSV.
Format format_of_line(std::string_view line) {
  if (line.empty() || line.contains('\t')) return Format::tsv;
  const char begin = line[line.find_first_not_of(' ')];
  if (begin == '{' || begin == '[') return Format::json_lines;
  return has_csv_separator(line) ? Format::csv : Format::tsv;
}

std::string problem_of(const FileRecord& record) {
  if (record.key.empty()) return "its key is empty";
  const std::size_t key_bytes = record.key.size() + record.sort_key.size();
  if (key_bytes > limits::key_bytes) {
    return "its key has " + std::to_string(key_bytes) + " bytes; at most " +
           std::to_string(limits::key_bytes) + " are allowed";
  }
  if (record.value.size() > limits::value_bytes_most) {
    return "its value has " + std::to_string(record.value.size()) + " bytes; at most " +
           std::to_string(limits::value_bytes_most) + " are allowed";
  }
  return {};
}

void take(Result<FileRecord> record, RecordFile::Entry& entry) {
  if (record) {
    entry.record = std::move(*record);
    entry.problem = problem_of(entry.record);
  } else {
    entry.problem = std::move(record.error().message);
  }
}

class TableReader final : public RecordFile::Reader {
 public:
  TableReader(std::unique_ptr<Rows> rows, Columns columns)
      : rows_(std::move(rows)), columns_(std::move(columns)) {}
  Result<bool> next(RecordFile::Entry& entry) override {
    auto got = rows_->next(row_);
    if (!got || !*got) return got;
    entry.line = row_.line;
    entry.problem = row_.problem;
    if (entry.problem.empty()) take(columns_.record(row_), entry);
    return true;
  }

 private:
  std::unique_ptr<Rows> rows_;
  Columns columns_;
  Row row_;
};

class ObjectReader final : public RecordFile::Reader {
 public:
  ObjectReader(Text& text, const FileChoice& choice) : objects_(text), choice_(choice) {}
  Result<bool> next(RecordFile::Entry& entry) override {
    const auto object = objects_.next();
    if (!object) return std::unexpected(object.error());
    if (!*object) return false;
    entry.line = (*object)->line;
    take(record_of_object((*object)->text, choice_), entry);
    return true;
  }

 private:
  JsonObjects objects_;
  FileChoice choice_;
};

}  // namespace

RecordFile::RecordFile(FileChoice choice, Text text)
    : choice_(std::move(choice)), text_(std::make_unique<Text>(std::move(text))) {}
RecordFile::RecordFile(RecordFile&& other) noexcept = default;
RecordFile& RecordFile::operator=(RecordFile&& other) noexcept = default;
RecordFile::~RecordFile() = default;

Result<RecordFile> RecordFile::open(FileChoice choice) {
  auto text = Text::open(choice.path, choice.encoding);
  if (!text) return std::unexpected(text.error());
  RecordFile out(std::move(choice), std::move(*text));
  if (out.choice_.encoding.empty() && !out.text_->encoding().empty() && !out.text_->has_mark()) {
    out.notes_.push_back(out.text_->name() + " is read as " + out.text_->encoding() +
                         "; --encoding names another encoding");
  }
  if (auto good = out.find_format(); !good) return std::unexpected(good.error());
  if (auto good = out.start(); !good) return std::unexpected(good.error());
  return out;
}

Result<void> RecordFile::find_format() {
  const auto read = text_->read();
  if (!read) return std::unexpected(read.error());
  const std::string head(*read);
  const auto by_name = choice_.separator == '\0' ? format_of(choice_.path) : Format::csv;
  format_ = choice_.format.value_or(by_name.value_or(Format::tsv));
  const bool is_declared = choice_.format || choice_.separator != '\0';
  const std::string_view line = first_line(head);
  if (!choice_.format && format_ == Format::tsv) format_ = format_of_line(line);
  // A file may be named .csv although tabs separate its fields. For example, `coterie export` may
  // have written it.
  const bool has_tabs = line.contains('\t') && !has_csv_separator(line);
  if (!is_declared && format_ == Format::csv && has_tabs) format_ = Format::tsv;
  if (format_ == Format::csv) {
    const auto rest = text_->read();
    if (!rest) return std::unexpected(rest.error());
    const auto shape = find_shape(text_->name(), head, rest->empty(), choice_.separator);
    if (!shape) return std::unexpected(shape.error());
    shape_ = *shape;
    if (!is_declared && shape_.separator == '\t') format_ = Format::tsv;
    if (format_ == Format::csv && shape_.has_blanks) {
      notes_.push_back(
          text_->name() +
          ": blanks around fields are removed, because a blank follows each separator. To "
          "keep the blanks of a field, put it in quotation marks");
    }
  }
  if (format_ == Format::tsv) return read_tsv();
  if (choice_.has_escapes != true) return {};
  return fail(ErrorCode::invalid_argument,
              "--escapes yes is for TSV only, and " + text_->name() + " is read as " +
                  (format_ == Format::csv ? "CSV" : "JSON") + "; --format tsv reads it as TSV");
}

Result<void> RecordFile::read_tsv() {
  if (auto good = text_->rewind(); !good) return good;
  auto reading =
      read_tsv_how(*text_, {.has_escapes = choice_.has_escapes,
                            .is_declared = choice_.format.has_value(),
                            .has_columns = choice_.has_columns() || choice_.has_header == true});
  if (!reading) return std::unexpected(reading.error());
  has_escapes_ = reading->has_escapes;
  std::ranges::move(reading->notes, std::back_inserter(notes_));
  if (reading->has_quotes) {
    format_ = Format::csv;
    shape_ = {.separator = '\t'};
  }
  return {};
}

/// Goes back to the beginning of the file and makes a reader for it.
Result<void> RecordFile::start() {
  if (auto good = text_->rewind(); !good) return good;
  if (format_ == Format::json_lines) {
    reader_ = std::make_unique<ObjectReader>(*text_, choice_);
    return {};
  }
  const auto rows = [this]() -> std::unique_ptr<Rows> {
    if (format_ == Format::csv) return std::make_unique<CsvRows>(*text_, shape_);
    return std::make_unique<TsvRows>(*text_, has_escapes_);
  };
  Row first;
  auto table = rows();
  const auto got = table->next(first);
  if (!got) return std::unexpected(got.error());
  auto columns = *got ? Columns::choose(choice_, format_, first) : Columns();
  if (!columns) {
    return fail(ErrorCode::invalid_argument, text_->name() + ": " + columns.error().message);
  }
  if (reader_ == nullptr && !columns->note().empty()) {
    notes_.push_back(text_->name() + ": " + columns->note());
  }
  if (!columns->has_header()) {
    if (auto good = text_->rewind(); !good) return good;
    table = rows();
  }
  reader_ = std::make_unique<TableReader>(std::move(table), std::move(*columns));
  return {};
}

Result<Problems> RecordFile::check() {
  Problems problems;
  Entry entry;
  for (;;) {
    const auto got = reader_->next(entry);
    if (!got) return std::unexpected(got.error());
    if (!*got) break;
    ++total_;
    if (entry.problem.empty() || ++problems.count > problems_shown) continue;
    problems.first.push_back(text_->name() + ", line " + std::to_string(entry.line) + ": " +
                             entry.problem);
  }
  if (auto good = start(); !good) return std::unexpected(good.error());
  if (total_ == 0) notes_.push_back(text_->name() + " has no records");
  return problems;
}

Result<void> RecordFile::skip(std::uint64_t records) {
  for (; records > 0; --records) {
    const auto record = next();
    if (!record) return std::unexpected(record.error());
    if (!*record) break;
  }
  return {};
}

Result<std::optional<FileRecord>> RecordFile::next() {
  Entry entry;
  const auto got = reader_->next(entry);
  if (got && !*got) return std::nullopt;
  if (got && entry.problem.empty()) return std::move(entry.record);
  return fail(ErrorCode::io, text_->name() + " has changed while the command read it: " +
                                 (got ? entry.problem : got.error().message));
}

}  // namespace coterie::tool
