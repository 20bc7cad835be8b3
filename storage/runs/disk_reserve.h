#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "base/env/file.h"

namespace coterie::runs {

/// A file that only takes disk space, so that no other program can. On a full disk the table
/// shortens this file just before it makes a new one, and lengthens it after it has removed some.
/// If the file system fails at any of this, the space just stays unprotected.
class DiskReserve {
 public:
  DiskReserve(FileSystem& files, std::string path);

  /// Any thread may call this.
  [[nodiscard]] std::uint64_t held_bytes() const { return held_bytes_; }
  /// Sets how large the reserve should be, and takes as much of that as there is. If `gives_back`,
  /// space far beyond that goes back to the file system.
  void want(std::uint64_t bytes, bool gives_back);
  /// Frees `bytes` of the reserve if the disk may not have so much.
  void lend(std::uint64_t bytes);
  /// Call this when a write has found no room. From then on, lend() always frees twice the bytes.
  /// The estimate may have been too low, and a quota does not show in the disk's free space.
  void note_no_room() { has_found_no_room_ = true; }
  /// Takes back what was lent, as far as the disk has it.
  void refill();

 private:
  void resize(std::uint64_t bytes);

  FileSystem& files_;
  const std::string path_;
  std::unique_ptr<File> file_;
  std::atomic<std::uint64_t> held_bytes_ = 0;
  std::uint64_t wanted_bytes_ = 0;
  std::uint64_t lent_bytes_ = 0;
  std::uint64_t not_ours_bytes_ = 0;  // the room that small files had before the loan
  bool has_found_no_room_ = false;
};

}  // namespace coterie::runs
