#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "base/error.h"
#include "storage/lmdb/layout.h"

namespace coterie::lmdb {

/// A file of LMDB in a read-only map. It needs no descriptor. Read its bytes only inside guarded().
class MappedFile {
 public:
  /// Errors: corrupt, io, read_only (there is no free descriptor).
  [[nodiscard]] static Result<std::shared_ptr<const MappedFile>> open(const std::string& path);

  /// Takes the map over.
  MappedFile(BytesView map, const MetaPage& meta);
  ~MappedFile();
  MappedFile(const MappedFile&) = delete;
  MappedFile& operator=(const MappedFile&) = delete;

  [[nodiscard]] const TreeHead& main() const { return main_; }
  [[nodiscard]] std::size_t page_bytes() const { return page_bytes_; }
  /// Returns null if the file has no such page. No offset or key size in a page, even a damaged
  /// one, can lead out of the map.
  [[nodiscard]] const char* page(std::size_t number) const {
    return number < pages_ ? map_.data() + number * page_bytes_ : nullptr;
  }
  /// Returns null if the file is shorter.
  [[nodiscard]] const char* at(std::size_t offset) const {
    return offset < pages_ * page_bytes_ ? map_.data() + offset : nullptr;
  }
  /// Returns true if `bytes`, which begin in the map, also end there.
  [[nodiscard]] bool contains(BytesView bytes) const {
    return bytes.size() <= map_.size() - static_cast<std::size_t>(bytes.data() - map_.data());
  }

 private:
  const BytesView map_;
  const std::size_t page_bytes_;
  const std::size_t pages_;
  const TreeHead main_;
};

/// Asks the system to read a part of a map from the disk in advance.
void ask_for_pages(const char* begin, std::size_t bytes);

}  // namespace coterie::lmdb
