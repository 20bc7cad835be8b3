#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "tools/coterie/arguments.h"
#include "tools/coterie/files/record_file.h"

namespace coterie::tool {

/// Reads the files of an import or a comparison as one sequence of records. Apart from pipes, only
/// one file is open at a time.
class InputFiles {
 public:
  /// Checks all files. `first` has the bytes of the first one. Errors: those of RecordFile::open();
  /// `invalid_argument` if an import would give the records of an export the same key.
  [[nodiscard]] static Result<InputFiles> open(const Arguments& arguments, ByteSource first);

  // These functions mean the same as in RecordFile.
  [[nodiscard]] Result<std::optional<FileRecord>> next();
  [[nodiscard]] const Problems& problems() const { return problems_; }
  [[nodiscard]] std::uint64_t total() const { return total_; }
  [[nodiscard]] std::uint64_t skipped() const { return skipped_; }
  [[nodiscard]] std::uint64_t title_lines() const { return files_.front().title_lines(); }
  [[nodiscard]] DumpSource source() const { return files_.back().source(); }
  [[nodiscard]] bool has_plain_keys() const;
  [[nodiscard]] bool has_typed_values() const;
  [[nodiscard]] const CollectionIds& collections() const { return files_.front().collections(); }
  [[nodiscard]] const std::vector<std::string>& notes() const { return notes_; }

 private:
  InputFiles() = default;
  Result<void> check_several(const Arguments& arguments, ByteSource first);
  void add(RecordFile file, const Arguments& arguments);
  Result<void> check_keys(const Arguments& arguments);
  void add_number_notes(const Arguments& arguments);
  Result<std::optional<FileRecord>> next_with_hash(std::uint64_t hash);
  Result<void> refuse_merged_keys(std::uint64_t hash);

  std::vector<RecordFile> files_;
  std::size_t current_ = 0;
  Problems problems_;
  std::uint64_t total_ = 0;
  std::uint64_t skipped_ = 0;
  std::vector<std::string> notes_;
  std::uint64_t notes_left_out_ = 0;
  KeySurvey keys_;
};

}  // namespace coterie::tool
