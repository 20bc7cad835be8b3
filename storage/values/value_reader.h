#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/env/file.h"
#include "storage/values/value_reference.h"

namespace coterie {

/// Reads from value files, and keeps some of them open. One thread at a time may use a reader.
class ValueReader {
 public:
  ValueReader(FileSystem& files, std::string directory, std::size_t open_files = 1)
      : files_(files), directory_(std::move(directory)), slots_(open_files) {}

  /// Replaces `out` by the bytes that `reference` names. Returns false if the file is missing or
  /// too short. Errors: corrupt if the disk cannot read the bytes; io if the file cannot be opened
  /// for another reason, such as a lack of descriptors.
  [[nodiscard]] Result<bool> read(const ValueReference& reference, Bytes& out);
  /// Closes a file. An open file keeps its space, even if it is removed.
  void close(std::uint64_t file);

 private:
  struct Slot {
    std::uint64_t number = 0;
    std::unique_ptr<File> file;
  };

  FileSystem& files_;
  const std::string directory_;
  std::vector<Slot> slots_;
};

}  // namespace coterie
