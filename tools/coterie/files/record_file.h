#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "tools/coterie/files/byte_source.h"
#include "tools/coterie/files/choice.h"
#include "tools/coterie/files/csv_shape.h"
#include "tools/coterie/files/entry_readers.h"
#include "tools/coterie/files/key_text.h"
#include "tools/coterie/files/redis_lines.h"
#include "tools/coterie/files/text.h"

namespace coterie::tool {

/// Describes which records of a file cannot be read.
struct Problems {
  std::uint64_t count = 0;
  std::vector<std::string> first;  // error messages for the first few unreadable records
};

/// Reads records from a file.
class RecordFile {
 public:
  /// Detects the format of a file, and checks all its records. Look at problems() before using any
  /// record. Errors: `io`, or `invalid_argument` if the file is rejected (the message says why and
  /// suggests an option).
  [[nodiscard]] static Result<RecordFile> open(FileChoice choice, ByteSource source);
  RecordFile(RecordFile&& other) noexcept;
  RecordFile& operator=(RecordFile&& other) noexcept;
  ~RecordFile();

  /// Returns the next good record, or nullopt at the end. Error: `io` if the file has changed since
  /// open().
  [[nodiscard]] Result<std::optional<FileRecord>> next();

  /// Frees the file and its buffers. resume() must come before the next call of next().
  void suspend();
  /// Opens the file again, and goes to its first record.
  [[nodiscard]] Result<void> resume();

  /// Returns the database that has exported the file, as it was named or recognized.
  [[nodiscard]] DumpSource source() const { return choice_.source; }
  /// Moves out what the check has learned about the keys.
  [[nodiscard]] KeySurvey take_keys() { return std::move(reading_.keys); }
  /// Returns true if records with the same key show a mistake, and are not meant as siblings.
  [[nodiscard]] bool needs_unique_keys() const { return reading_.needs_unique_keys; }
  /// Returns the sort key of the last record as it was before --numeric-sort.
  [[nodiscard]] const Bytes& last_unpadded() const { return last_unpadded_; }
  /// Returns the kind of escapes that was guessed for a CSV file. Returns nullopt if nothing was
  /// guessed, or if all kinds would give the same values.
  [[nodiscard]] std::optional<Backslashes> guessed_escapes() const {
    return reading_.guessed_escapes;
  }
  /// Returns advice on options for new imports, which a comparison does not need.
  [[nodiscard]] const std::string& import_advice() const { return reading_.import_advice; }
  [[nodiscard]] const Problems& problems() const { return reading_.problems; }
  /// Returns the number of good records in the file, including the skipped ones.
  [[nodiscard]] std::uint64_t total() const { return reading_.good; }
  /// Returns the number of good records at the beginning of the file that next() leaves out.
  [[nodiscard]] std::uint64_t skipped() const { return skipped_; }
  [[nodiscard]] std::uint64_t title_lines() const { return reading_.title_lines; }
  /// Returns true if a record has no sort key. All records of Redis data have one.
  [[nodiscard]] bool has_plain_keys() const { return reading_.has_plain_keys; }
  /// Returns true if a record is a counter, a set or a map.
  [[nodiscard]] bool has_typed_values() const { return reading_.has_typed_values; }
  /// Returns the Redis lists, sets, hashes, sorted sets and streams of the file.
  [[nodiscard]] const CollectionIds& collections() const { return *reading_.collections; }
  /// Returns notes that tell the user where the file is ambiguous and could be parsed differently.
  [[nodiscard]] const std::vector<std::string>& notes() const { return reading_.notes; }

 private:
  /// One way to read the file, and what comes out of it.
  struct Reading {
    std::uint64_t title_lines = 0;
    /// If true, each line is one record in a format of `coterie export`, and nothing is guessed.
    bool is_literal = false;
    /// If true, the beginning of the file shows that a literal reading would be wrong.
    bool defies_literal = false;
    Format format = Format::tsv;
    CsvShape shape{};
    bool has_escapes = true;
    bool has_header = false;
    bool has_plain_keys = false;
    bool has_typed_values = false;
    bool needs_unique_keys = false;
    /// If true, a title cannot be the reason why the file is refused.
    bool rules_out_title = false;
    std::optional<Backslashes> guessed_escapes{};
    std::shared_ptr<CollectionIds> collections = std::make_shared<CollectionIds>();
    std::shared_ptr<Remarks> remarks = std::make_shared<Remarks>();
    KeySurvey keys{};
    std::vector<std::string> notes{};
    std::string import_advice{};
    std::optional<Error> refusal{};
    Problems problems{};
    std::uint64_t good = 0;

    [[nodiscard]] bool is_flawless() const { return !refusal && problems.count == 0; }
  };

  RecordFile(FileChoice choice, Text text);
  Reading recognize();
  Reading read_dump(DumpSource source);
  DumpForm find_dump_form(DumpSource known);
  DumpSource find_encoder(Format format);
  bool ends_within_line();
  bool fits_commas();
  void add_remarks(Reading& reading);
  Reading choose_reading();
  Reading read_after(std::uint64_t title_lines);
  [[nodiscard]] bool may_read_literally(const Reading& usual) const;
  std::string title_advice(const Reading& failed);
  bool begins_well_after(std::uint64_t title_lines, std::uint64_t entries);
  Result<void> find_format(Reading& reading);
  Result<void> check(Reading& reading);
  Result<void> read_tsv(Reading& reading);
  Result<std::unique_ptr<EntryReader>> start(Reading& reading);
  Result<std::unique_ptr<EntryReader>> start_format(Reading& reading);
  Result<std::unique_ptr<EntryReader>> start_table(Reading& reading);

  FileChoice choice_;
  bool is_cqlsh_table_ = false;
  // The source of the file's text. It is on the heap, so that the parsers' references to it stay
  // valid when a RecordFile is moved.
  std::unique_ptr<Text> text_;
  Reading reading_;
  std::unique_ptr<EntryReader> reader_;
  Bytes last_unpadded_;
  std::uint64_t skipped_ = 0;
  std::uint64_t last_line_ = 0;  // the line of the record that next() has returned last
  std::uint64_t bad_left_ = 0;   // the known bad records that next() has not passed yet
};

}  // namespace coterie::tool
