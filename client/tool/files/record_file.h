#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "client/tool/files/choice.h"
#include "client/tool/files/csv_shape.h"
#include "client/tool/files/text.h"

namespace coterie::tool {

/// Describes which records of a file cannot be read.
struct Problems {
  std::uint64_t count = 0;
  std::vector<std::string> first;  // error messages for the first few unreadable records
};

/// Reads records from a file. Call check() to validate the whole file before using any record.
class RecordFile {
 public:
  /// Opens a file and detects its format. Errors: `io`, or `invalid_argument` if the file is
  /// rejected (the message says why and suggests an option).
  [[nodiscard]] static Result<RecordFile> open(FileChoice choice);
  RecordFile(RecordFile&& other) noexcept;
  RecordFile& operator=(RecordFile&& other) noexcept;
  ~RecordFile();

  /// Reads all records to find the invalid ones, then rewinds. Errors: the same as open().
  [[nodiscard]] Result<Problems> check();
  /// Skips the given number of records. Errors: the same as next().
  [[nodiscard]] Result<void> skip(std::uint64_t records);

  /// Returns the next record, or nullopt at the end. Error: `io` if the file has changed since
  /// check().
  [[nodiscard]] Result<std::optional<FileRecord>> next();
  /// Returns the number of records in the file. Call check() first.
  [[nodiscard]] std::uint64_t total() const { return total_; }
  /// Returns notes that tell the user where the file is ambiguous and could be parsed differently.
  [[nodiscard]] const std::vector<std::string>& notes() const { return notes_; }

  struct Entry {
    FileRecord record;
    std::uint64_t line = 0;
    std::string problem;  // why the entry cannot be used; empty if `record` is valid
  };
  /// The interface of a parser for one file format.
  class Reader {
   public:
    virtual ~Reader() = default;
    /// Reads the next entry. Returns false at the end. After an error, nothing more can be read.
    [[nodiscard]] virtual Result<bool> next(Entry& entry) = 0;
  };

 private:
  RecordFile(FileChoice choice, Text text);
  Result<void> find_format();
  Result<void> read_tsv();
  Result<void> start();

  FileChoice choice_;
  // The source of the file's text. It is on the heap, so that the parsers' references to it stay
  // valid when a RecordFile is moved.
  std::unique_ptr<Text> text_;
  Format format_ = Format::tsv;
  CsvShape shape_;
  bool has_escapes_ = true;
  std::vector<std::string> notes_;
  std::unique_ptr<Reader> reader_;
  std::uint64_t total_ = 0;
};

}  // namespace coterie::tool
