#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/codec.h"
#include "node/registers/pages.h"
#include "node/registers/transactions/large_rpcs.h"

namespace coterie::registers {

/// The changed pages of a register, as new pages that leave the old ones untouched. They are stored
/// from the leaves upwards, because a page must name its children. A new root then commits them.
class Graft {
 public:
  /// Pages of one height, for one RPC.
  struct Part {
    std::uint8_t height = 0;
    std::size_t first_index = 0;
    Bytes pages = {};  ///< each page is encoded with an empty key, and has its size before it
  };

  /// Takes the changes out of `pages`, which must not be used afterwards.
  Graft(Pages& pages, std::size_t part_bytes);

  /// Returns the next part to store. Returns nullopt if none is left, or if the names of lower
  /// pages are still unknown.
  [[nodiscard]] std::optional<Part> take_part();
  /// Returns false if the answer does not fit the pages.
  [[nodiscard]] bool on_stored(const StoredPages& stored);
  /// Returns true if the change adds more data than it removes.
  [[nodiscard]] bool grows() const { return grows_; }
  [[nodiscard]] bool is_stored() const { return parts_.empty() && unnamed_parts_ == 0; }
  /// Returns the journal that gives the register its new root. Requires is_stored().
  [[nodiscard]] Bytes writes() const;
  void describe(ByteWriter& writer) const;

 private:
  [[nodiscard]] Bytes with_names(BytesView page) const;

  bool grows_;
  // A link to a page that has no name yet has that page's index as its number, and the version 0.
  // The root has the index 0.
  Bytes root_;
  std::vector<Part> parts_;  // the highest first
  std::vector<PageName> names_;
  std::size_t unnamed_parts_ = 0;
  std::uint8_t height_ = 0;  // of the part that was taken last
};

}  // namespace coterie::registers
