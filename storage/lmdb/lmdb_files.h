#pragma once

#include <string>

#include "storage/runs/sorted_files.h"

namespace coterie {

/// Sorted files in the format of LMDB. Each file is an environment of its own, with the database
/// `entries`. It is written once in key order, so its pages are full. Readers map it and take no
/// locks.
class LmdbFiles final : public runs::SortedFiles {
 public:
  /// Paths are relative to `root`. Also installs the signal handler of lmdb::guarded().
  explicit LmdbFiles(std::string root);

  [[nodiscard]] Result<std::unique_ptr<runs::SortedWriter>> create(
      const std::string& path, std::uint64_t expected_bytes) override;
  [[nodiscard]] Result<std::shared_ptr<const runs::SortedFile>> open(
      const std::string& path) override;
  [[nodiscard]] Result<std::shared_ptr<const runs::SortedFile>> open_remains(
      const std::string& path) override;
  [[nodiscard]] Result<runs::MainFile> open_main(const std::string& path) override;
  [[nodiscard]] Result<void> set_format(const std::string& path, std::uint16_t format) override;

 private:
  const std::string root_;
};

}  // namespace coterie
