#pragma once

#include "base/env/file.h"
#include "storage/runs/sorted_files.h"

namespace coterie {

/// Sorted files for a simulated disk. A file has its keys and values as sized strings, then an
/// empty key, the filter and its size. Opening a file reads all of it into memory.
class PlainFiles final : public runs::SortedFiles {
 public:
  /// If `entries_read` is not null, it grows with each entry that a cursor reads.
  explicit PlainFiles(FileSystem& files, std::uint64_t* entries_read = nullptr)
      : files_(files), entries_read_(entries_read) {}

  [[nodiscard]] Result<std::unique_ptr<runs::SortedWriter>> create(
      const std::string& path, std::uint64_t expected_bytes) override;
  [[nodiscard]] Result<std::shared_ptr<const runs::SortedFile>> open(
      const std::string& path) override;
  /// A main file has its format, its position, and then a sized plain file for each space.
  [[nodiscard]] Result<runs::MainFile> open_main(const std::string& path) override;
  [[nodiscard]] Result<void> set_format(const std::string& path, std::uint16_t format) override;

 private:
  [[nodiscard]] Result<Bytes> read(const std::string& path);

  FileSystem& files_;
  std::uint64_t* const entries_read_;
};

}  // namespace coterie
