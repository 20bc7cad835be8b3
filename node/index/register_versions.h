#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <optional>
#include <vector>

#include "storage/records/register.h"
#include "storage/store.h"

/// Finds the records of a linearizable bucket in the roots and pages of one copy. A *version* is a
/// record with its revision and its value. A copy *shows* the records of its root, of the pages
/// that the root holds, and of all other stored pages.
namespace coterie::index {

/// Reads the roots and pages of a store. One that cannot be read counts as empty.
class StoredPages {
 public:
  explicit StoredPages(const Store& store) : store_(store) {}

  [[nodiscard]] Bytes get(BytesView key);
  /// The result is valid until the next call. A root may hold thousands of pages, and the write of
  /// each one needs it. So the last root is kept.
  [[nodiscard]] const Register& root(BytesView key);
  /// Call this when a root may have changed.
  void forget_root();
  [[nodiscard]] std::size_t bytes_read() const { return bytes_read_; }

 private:
  const Store& store_;
  Bytes root_key_;
  Bytes root_bytes_;
  Register root_;
  std::size_t bytes_read_ = 0;
};

/// A root or a page that a copy stores. Bytes that are empty or damaged count as having no records.
struct PageWrite {
  enum class Reason : std::uint8_t {
    write,
    write_in_build,  ///< the copy's other records may still lack their entries
    build,           ///< a build or a scrub has found `after`, and `before` is empty
  };
  BytesView key;
  BytesView before;
  BytesView after;
  Reason reason = Reason::write;
};

/// What a PageWrite means for an index. The lists are sorted by sort key. They point into the
/// write's bytes, and into this object.
struct VersionChange {
  std::vector<RegisterEntry> come = {};    ///< the copy shows these versions from now on
  std::vector<RegisterEntry> gone = {};    ///< the copy no longer shows these versions
  std::vector<RegisterEntry> listed = {};  ///< all entries of these versions must be written
  /// The part of `listed` that the copy does not show, because its root holds a newer page.
  std::vector<RegisterEntry> hidden = {};
  std::optional<RegisterLock> new_lock = {};
  std::optional<RegisterLock> old_lock = {};  ///< a lock that the root no longer has
  /// True if the new root has all that the transaction of `old_lock` may have written.
  bool shows_outcome = false;
  std::forward_list<Bytes> kept = {};
};

[[nodiscard]] VersionChange compare_versions(const PageWrite& write, StoredPages& stored);

/// Returns the value that the copy has for a record. `key` is that of the register.
[[nodiscard]] std::optional<Bytes> own_value(BytesView key, BytesView sort_key,
                                             StoredPages& stored);

}  // namespace coterie::index
