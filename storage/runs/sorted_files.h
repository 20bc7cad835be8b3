#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "storage/key_order.h"
#include "storage/store.h"

/// The interface to files that hold a sorted map and never change. Production uses LMDB for them
/// (storage/lmdb), and tests use plain files on a simulated disk. The files have no checksums.
namespace coterie::runs {

/// A position in a file. One thread at a time may use a cursor.
class SortedCursor {
 public:
  virtual ~SortedCursor() = default;

  /// The views are valid as long as the file is open.
  struct Item {
    BytesView key;
    BytesView value;
  };
  enum class Move : std::uint8_t { first, last, next, previous };
  /// After `end` or `damage`, only seek(), `first` and `last` are allowed.
  enum class Found : std::uint8_t { item, end, damage };

  /// Moves to the first key that is not below `key`. `key` must not be empty.
  [[nodiscard]] virtual Found seek(BytesView key, Item& item) = 0;
  [[nodiscard]] virtual Found move(Move where, Item& item) = 0;
};

/// An open file. Any thread may call its methods.
class SortedFile {
 public:
  virtual ~SortedFile() = default;

  [[nodiscard]] virtual std::unique_ptr<SortedCursor> cursor() const = 0;
  /// Call this for each item of a long scan. It reads the next pages in advance, and keeps its
  /// place in `window`, which is 0 at first.
  virtual void read_ahead(const SortedCursor::Item& /*item*/, ScanOrder /*order*/,
                          std::uintptr_t& /*window*/) const {}
  /// Returns a number for the place of an item that a cursor has shown. It lies between 1 and half
  /// the size of the file. A file that has no such numbers returns 0.
  [[nodiscard]] virtual std::uint64_t place_of(const SortedCursor::Item& /*item*/) const {
    return 0;
  }
  /// Shows the item at a place. Returns false if it has another key, or is unreadable.
  [[nodiscard]] virtual bool show(std::uint64_t /*place*/, BytesView /*key*/,
                                  SortedCursor::Item& /*item*/) const {
    return false;
  }
  /// Copies a part of the file's filter. Returns false if that part is missing or unreadable.
  [[nodiscard]] virtual bool read_filter(std::size_t offset, std::span<char> out) const = 0;
};

/// Writes a new file. The destructor does not remove it. Errors: read_only (the disk is full), io.
class SortedWriter {
 public:
  virtual ~SortedWriter() = default;

  /// Adds an item whose value is `head` followed by `rest`. Keys must ascend.
  [[nodiscard]] virtual Result<void> add(BytesView key, BytesView head, BytesView rest) = 0;
  /// Stores the filter, and syncs the file.
  [[nodiscard]] virtual Result<void> finish(BytesView filter) = 0;
};

/// The file `data.mdb`. In format 1 it holds the whole table. In format 2 it makes earlier releases
/// refuse the folder, and the manifest says whether its data still counts.
struct MainFile {
  /// The entries of one space, without checksums and markers.
  struct Part {
    Space space = Space::records;
    std::shared_ptr<const SortedFile> file;
    Bytes first;
    Bytes last;
    std::uint64_t entries = 0;
    std::uint64_t entry_bytes = 0;  // an estimate of their size in files of runs
  };
  std::uint16_t format = 0;  // 0 if there is no file
  LogPosition position;
  std::vector<Part> parts;  // the spaces that are not empty
};

/// Paths are relative to the root of the table's FileSystem.
class SortedFiles {
 public:
  virtual ~SortedFiles() = default;

  /// Takes disk space for `expected_bytes` at once, if there is so much.
  [[nodiscard]] virtual Result<std::unique_ptr<SortedWriter>> create(
      const std::string& path, std::uint64_t expected_bytes) = 0;
  /// Errors: corrupt, io.
  [[nodiscard]] virtual Result<std::shared_ptr<const SortedFile>> open(const std::string& path) = 0;
  /// Opens what is left of a damaged file, without trusting its index. The cursors cannot seek, and
  /// may show an item twice. Returns null if nothing is left. Errors: read_only, io.
  [[nodiscard]] virtual Result<std::shared_ptr<const SortedFile>> open_remains(
      const std::string& /*path*/) {
    return nullptr;
  }
  /// Errors: corrupt, io.
  [[nodiscard]] virtual Result<MainFile> open_main(const std::string& path) = 0;
  /// Sets the format of a main file durably, and creates an empty one if there is none.
  [[nodiscard]] virtual Result<void> set_format(const std::string& path, std::uint16_t format) = 0;
};

}  // namespace coterie::runs
