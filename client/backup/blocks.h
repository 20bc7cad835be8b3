#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/env/file.h"
#include "base/wire/backup.h"

namespace coterie::backup {

/// A part of a file that consists of blocks. Each block has a length and a checksum.
struct Blocks {
  std::shared_ptr<File> file;
  std::string name;  ///< the file name to show in error messages
  std::uint64_t begin = 0;
  std::uint64_t end = 0;

  [[nodiscard]] bool empty() const { return begin >= end; }
  /// Writes a block at `end`, and moves `end` past it. Returns any error from writing the file.
  [[nodiscard]] Result<void> append(BytesView contents);
  /// Reads the block at `begin`, and moves `begin` past it. Errors: corrupt, or any error from
  /// reading the file.
  [[nodiscard]] Result<Bytes> take();
  [[nodiscard]] std::unexpected<Error> damaged(const std::string& why) const;
};

/// Writes the steps of a patch. No step is split between two blocks.
class PatchWriter {
 public:
  explicit PatchWriter(Blocks& blocks) : blocks_(blocks) {}
  [[nodiscard]] Result<void> add(const wire::PatchStep& step);
  [[nodiscard]] Result<void> flush();

 private:
  Blocks& blocks_;
  Bytes unwritten_;
};

}  // namespace coterie::backup
