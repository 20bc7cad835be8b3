#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/env/file.h"
#include "base/wire/backup.h"
#include "tools/backup/cipher.h"

namespace coterie::backup {

/// The format of new backup files.
inline constexpr std::uint16_t file_format = 2;

/// A part of a file that consists of blocks. Each block has a length and a checksum. It is
/// compressed if that saves space, and then encrypted if the file has a cipher.
struct Blocks {
  /// An encrypted block can be read only in the role in which it was written.
  enum class Role : std::uint8_t { patch = 0, summary = 1 };

  std::shared_ptr<File> file;
  std::string name;  ///< the file name to show in error messages
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  std::uint16_t format = file_format;  ///< format 1 has only plain blocks, and is only read
  std::optional<FileCipher> cipher = {};

  [[nodiscard]] bool empty() const { return begin >= end; }
  /// Writes a block at `end`, and moves `end` past it. Returns any error from writing the file.
  [[nodiscard]] Result<void> append(BytesView contents, Role role = Role::patch);
  /// Reads the block at `begin`, and moves `begin` past it. Errors: corrupt, or any error from
  /// reading the file.
  [[nodiscard]] Result<Bytes> take(Role role = Role::patch);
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
