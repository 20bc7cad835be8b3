#include "tools/coterie/files/entry_readers.h"

#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/text/text.h"
#include "base/utf8.h"
#include "tools/coterie/files/backslash_csv.h"
#include "tools/coterie/files/json_objects.h"
#include "tools/coterie/files/json_record.h"
#include "tools/coterie/files/key_text.h"
#include "tools/coterie/files/lines.h"

namespace coterie::tool {
namespace {

std::string problem_of(const FileRecord& record) {
  if (record.key.empty()) return "its key is empty";
  const std::size_t key_bytes = record.key.size() + record.sort_key.size();
  if (key_bytes > limits::key_bytes) {
    return "its key has " + std::to_string(key_bytes) + " bytes; at most " +
           std::to_string(limits::key_bytes) + " are allowed, and " +
           std::to_string(limits::register_key_bytes) + " in a linearizable partition key";
  }
  if (record.value.size() > limits::value_bytes_most) {
    return "its value has " + std::to_string(record.value.size()) + " bytes; the usual limit is " +
           std::to_string(limits::value_bytes_default) + ", and no setting allows more than " +
           std::to_string(limits::value_bytes_most);
  }
  return {};
}

void take(Result<FileRecord> record, FileEntry& entry) {
  if (record) {
    entry.record = std::move(*record);
    entry.is_parsed = !entry.record.key.empty();
    entry.problem = entry.record.stored.empty() ? problem_of(entry.record) : "";
  } else {
    entry.problem = std::move(record.error().message);
  }
}

class TableReader final : public EntryReader {
 public:
  TableReader(std::unique_ptr<Rows> rows, Columns columns)
      : rows_(std::move(rows)), columns_(std::move(columns)) {}
  Result<bool> next(FileEntry& entry) override {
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

/// Returns false if the object is left out on purpose, like a design document.
bool take_object(std::string_view object, const FileChoice& choice, Remarks& remarks,
                 FileEntry& entry) {
  if (choice.source == DumpSource::none) {
    take(record_of_object(object, choice), entry);
    return true;
  }
  auto dumped = record_of_dump(object, choice);
  if (!dumped) {
    entry.problem = std::move(dumped.error().message);
    return true;
  }
  if (!dumped->left_out.empty()) ++remarks.left_out[dumped->left_out];
  if (!dumped->record) return false;
  take(*std::move(dumped->record), entry);
  return true;
}

class ObjectReader final : public EntryReader {
 public:
  ObjectReader(Text& text, const FileChoice& choice, std::shared_ptr<Remarks> remarks)
      : objects_(text, choice.list), choice_(choice), remarks_(std::move(remarks)) {}
  Result<bool> next(FileEntry& entry) override {
    for (;;) {
      const auto object = objects_.next();
      if (!object) return std::unexpected(object.error());
      if (!*object) {
        remarks_->missing_pages = missing_pages(objects_.wrapper(), count_);
        return false;
      }
      ++count_;
      entry.line = (*object)->line;
      if (take_object((*object)->text, choice_, *remarks_, entry)) return true;
    }
  }

 private:
  JsonObjects objects_;
  FileChoice choice_;
  std::shared_ptr<Remarks> remarks_;
  std::uint64_t count_ = 0;
};

/// Follows the lines that cqlsh prints around the rows of SELECT JSON.
class CqlshFrame {
 public:
  /// Returns false if the line should be a row.
  bool take(std::string_view line) {
    line = trimmed(line, " -");
    if (line.starts_with('{')) {
      ++rows_;
      is_in_warnings_ = false;
      has_footer_ = false;
      return false;
    }
    if (line.starts_with('(') && line.ends_with(" rows)")) {
      announced_ += whole_number(cut_at(line.substr(1), ' ').first).value_or(0);
      has_footer_ = true;
      return true;
    }
    is_in_warnings_ |= line == "Warnings :";
    return is_in_warnings_ || line.empty() || line == "[json]" || line == "MORE";
  }

  /// Returns a warning if rows seem to be missing, or an empty string.
  [[nodiscard]] std::string missing_rows() const {
    if (!has_footer_) return "the last line of cqlsh, (N rows), is missing, so it may be cut off";
    if (announced_ <= rows_) return {};
    return "it has " + std::to_string(rows_) + " of the " + std::to_string(announced_) +
           " rows that cqlsh has counted";
  }

 private:
  std::uint64_t rows_ = 0;
  std::uint64_t announced_ = 0;
  bool has_footer_ = false;
  bool is_in_warnings_ = false;
};

/// Reads one JSON object from each line, so that a broken object does not spoil the next ones.
class JsonLineReader final : public EntryReader {
 public:
  JsonLineReader(Text& text, FileChoice choice, std::shared_ptr<Remarks> remarks, bool is_of_cqlsh)
      : lines_(text),
        choice_(std::move(choice)),
        remarks_(std::move(remarks)),
        is_of_cqlsh_(is_of_cqlsh) {}
  Result<bool> next(FileEntry& entry) override {
    for (;;) {
      const auto line = lines_.next();
      if (!line) return std::unexpected(line.error());
      if (!*line && is_of_cqlsh_) remarks_->missing_pages = frame_.missing_rows();
      if (!*line) return false;
      const std::string_view text = bare_line((*line)->text);
      const std::size_t begin = text.find_first_not_of(" \t");
      if (begin == std::string_view::npos || (is_of_cqlsh_ && frame_.take(text))) continue;
      entry.line = (*line)->number;
      entry.problem = "it is not a JSON object";
      if (text[begin] != '{') return true;
      // cqlsh shows the JSON like any text, so it doubles each backslash.
      const auto unescaped = is_of_cqlsh_ ? unescape_cqlsh(text) : std::nullopt;
      if (take_object(unescaped ? *unescaped : text, choice_, *remarks_, entry)) return true;
    }
  }

 private:
  Lines lines_;
  FileChoice choice_;
  std::shared_ptr<Remarks> remarks_;
  bool is_of_cqlsh_;
  CqlshFrame frame_;
};

class NumericSortReader final : public EntryReader {
 public:
  explicit NumericSortReader(std::unique_ptr<EntryReader> records) : records_(std::move(records)) {}
  Result<bool> next(FileEntry& entry) override {
    entry.unpadded.clear();
    auto got = records_->next(entry);
    if (!got || !*got || !entry.problem.empty() || !entry.record.stored.empty()) return got;
    auto sort_key = numeric_sort_key(entry.record.sort_key);
    if (sort_key) entry.unpadded = std::exchange(entry.record.sort_key, std::move(*sort_key));
    entry.problem = sort_key ? problem_of(entry.record) : sort_key.error().message;
    return true;
  }

 private:
  std::unique_ptr<EntryReader> records_;
};

class RedisReader final : public EntryReader {
 public:
  RedisReader(std::unique_ptr<EntryReader> lines, std::shared_ptr<CollectionIds> ids)
      : lines_(std::move(lines)), ids_(std::move(ids)) {}
  Result<bool> next(FileEntry& entry) override {
    if (taken_ == records_.size()) {
      auto got = lines_->next(entry);
      if (!got || !*got || !entry.problem.empty() || entry.record.stored.empty()) return got;
      auto records = stored_records_of(entry.record);
      if (!records) {
        entry.problem = std::move(records.error().message);
        return true;
      }
      if (!ids_->add(*records)) {
        entry.problem = "an earlier key has the same id; import each export by itself";
        return true;
      }
      records_ = *std::move(records);
      line_ = entry.line;
      // The elements of a collection share one head.
      const FileRecord& head = records_.front();
      taken_ = records_.size() > 1 && std::exchange(head_, head) == head ? 1 : 0;
    }
    entry.line = line_;
    take(std::move(records_[taken_++]), entry);
    return true;
  }

 private:
  std::unique_ptr<EntryReader> lines_;
  std::shared_ptr<CollectionIds> ids_;
  std::vector<FileRecord> records_;  // of the last line with Redis data
  std::size_t taken_ = 0;
  std::uint64_t line_ = 0;
  FileRecord head_;  // of the last collection
};

}  // namespace

std::unique_ptr<EntryReader> read_table(std::unique_ptr<Rows> rows, Columns columns) {
  return std::make_unique<TableReader>(std::move(rows), std::move(columns));
}

std::unique_ptr<EntryReader> read_objects(Text& text, const FileChoice& choice,
                                          std::shared_ptr<Remarks> remarks) {
  return std::make_unique<ObjectReader>(text, choice, std::move(remarks));
}

std::unique_ptr<EntryReader> read_json_lines(Text& text, const FileChoice& choice,
                                             std::shared_ptr<Remarks> remarks, bool is_of_cqlsh) {
  return std::make_unique<JsonLineReader>(text, choice, std::move(remarks), is_of_cqlsh);
}

std::unique_ptr<EntryReader> with_padded_numbers(std::unique_ptr<EntryReader> records) {
  return std::make_unique<NumericSortReader>(std::move(records));
}

std::unique_ptr<EntryReader> with_redis_records(std::unique_ptr<EntryReader> lines,
                                                std::shared_ptr<CollectionIds> ids) {
  return std::make_unique<RedisReader>(std::move(lines), std::move(ids));
}

}  // namespace coterie::tool
