#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"

namespace coterie {

/// An open file with blocking methods. Only one thread may use it at a time, except that one thread
/// may write while another is in sync(). A write is durable only once a sync() that started after
/// it has succeeded. If a sync() fails, unsynced data may be lost even if a later sync() succeeds.
class File {
 public:
  virtual ~File() = default;
  /// Returns `size` bytes from `offset`, or fewer if the file ends earlier.
  [[nodiscard]] virtual Result<Bytes> read_at(std::uint64_t offset, std::size_t size) const = 0;
  /// Like read_at(), but reuses the memory of `out`.
  [[nodiscard]] virtual Result<void> read_into(std::uint64_t offset, std::size_t size,
                                               Bytes& out) const {
    auto bytes = read_at(offset, size);
    if (!bytes) return std::unexpected(std::move(bytes).error());
    out = *std::move(bytes);
    return {};
  }
  /// Brings a range into the kernel's cache, so that reading it will hardly wait for the disk.
  virtual void prefetch(std::uint64_t /*offset*/, std::size_t /*size*/) const {}
  /// Writes all of `bytes` or returns an error. The file grows as needed. Errors: read_only if the
  /// disk is full, else io with the system's message.
  [[nodiscard]] virtual Result<void> write_at(std::uint64_t offset, BytesView bytes) = 0;
  /// Returns once everything written before is durable, including the file's size (fdatasync).
  [[nodiscard]] virtual Result<void> sync() = 0;
  /// Makes the file at least `size` bytes long and reserves the space, so that later writes need no
  /// new space. New bytes read as zero.
  [[nodiscard]] virtual Result<void> preallocate(std::uint64_t size) = 0;
  /// Shortens the file to `size` bytes, and frees all space beyond that. Errors: refused, io.
  [[nodiscard]] virtual Result<void> truncate(std::uint64_t /*size*/) {
    return fail(ErrorCode::refused, "this file cannot be shortened");
  }
  /// Gives the space of a range back to the file system. Its bytes then read as zero, and the file
  /// keeps its size. Errors: refused if the file system cannot do that, read_only, io.
  [[nodiscard]] virtual Result<void> punch(std::uint64_t offset, std::uint64_t size) = 0;
  [[nodiscard]] virtual Result<std::uint64_t> size() const = 0;
  /// Returns how many names the file has (see FileSystem::link()).
  [[nodiscard]] virtual Result<std::uint64_t> names() const = 0;
};

/// The files below one node's data directory. Paths are relative to it and separated by '/'.
class FileSystem {
 public:
  virtual ~FileSystem() = default;
  /// How to open a file. `create` is like `read_write`, but creates the file if it does not exist.
  enum class Mode { read, read_write, create };
  [[nodiscard]] virtual Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) = 0;
  /// Creates a directory. It is not an error if the directory already exists.
  [[nodiscard]] virtual Result<void> make_directory(const std::string& path) = 0;
  /// Returns the names (not the paths) in a directory, sorted.
  [[nodiscard]] virtual Result<std::vector<std::string>> list(
      const std::string& directory) const = 0;
  [[nodiscard]] virtual Result<void> remove(const std::string& path) = 0;
  /// Renames a file, and replaces `to` if it exists. The change is durable only after
  /// sync_directory().
  [[nodiscard]] virtual Result<void> rename(const std::string& from, const std::string& to) = 0;
  /// Gives the file `from` a further name, which must not exist yet (a hard link).
  [[nodiscard]] virtual Result<void> link(const std::string& from, const std::string& to) = 0;
  /// Makes creations, renames and removals in this directory durable.
  [[nodiscard]] virtual Result<void> sync_directory(const std::string& path) = 0;
  [[nodiscard]] virtual Result<std::uint64_t> free_bytes() const = 0;
};

}  // namespace coterie
