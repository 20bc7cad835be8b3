#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/error.h"
#include "tools/coterie/files/choice.h"
#include "tools/coterie/files/columns.h"
#include "tools/coterie/files/redis_lines.h"
#include "tools/coterie/files/rows.h"
#include "tools/coterie/files/text.h"

namespace coterie::tool {

/// A record of a file, or the reason why a line is not a record.
struct FileEntry {
  FileRecord record;
  std::uint64_t line = 0;
  std::string problem;     // why the entry cannot be used; empty if `record` is valid
  bool is_parsed = false;  // the line has a key and a value, even if they are refused
  Bytes unpadded;          // the sort key before --numeric-sort
};

/// The interface of a parser for one file format.
class EntryReader {
 public:
  virtual ~EntryReader() = default;
  /// Reads the next entry. Returns false at the end. After an error, nothing more can be read.
  [[nodiscard]] virtual Result<bool> next(FileEntry& entry) = 0;
};

/// What the readers have noticed in an export of another database.
struct Remarks {
  std::map<std::string_view, std::uint64_t> left_out;  // counts each Document::left_out
  std::string missing_pages;
};

[[nodiscard]] std::unique_ptr<EntryReader> read_table(std::unique_ptr<Rows> rows, Columns columns);
/// Returns a reader of JSON objects, each on one or more lines. `text` must outlive the reader.
[[nodiscard]] std::unique_ptr<EntryReader> read_objects(Text& text, const FileChoice& choice,
                                                        std::shared_ptr<Remarks> remarks);
/// Reads one JSON object from each line. `text` must outlive the reader.
[[nodiscard]] std::unique_ptr<EntryReader> read_json_lines(Text& text, const FileChoice& choice,
                                                           std::shared_ptr<Remarks> remarks,
                                                           bool is_of_cqlsh);
/// Pads the numbers in the sort keys of another reader.
[[nodiscard]] std::unique_ptr<EntryReader> with_padded_numbers(
    std::unique_ptr<EntryReader> records);
/// Replaces each line of Redis data with the records that hold it.
[[nodiscard]] std::unique_ptr<EntryReader> with_redis_records(std::unique_ptr<EntryReader> lines,
                                                              std::shared_ptr<CollectionIds> ids);

}  // namespace coterie::tool
