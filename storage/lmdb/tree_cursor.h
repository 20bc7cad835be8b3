#pragma once

#include <array>
#include <cstddef>

#include "base/bytes.h"
#include "storage/lmdb/mapped_file.h"
#include "storage/runs/sorted_files.h"

namespace coterie::lmdb {

/// Walks the B+ tree of one database. The tree never changes, so this needs no transaction, and
/// takes far fewer instructions than a cursor of LMDB. The file must outlive the cursor.
class TreeCursor final : public runs::SortedCursor {
 public:
  TreeCursor(const MappedFile& file, const TreeHead& tree) : file_(file), root_(tree.root) {}

  [[nodiscard]] Found seek(BytesView key, Item& item) override;
  [[nodiscard]] Found move(Move where, Item& item) override;
  /// Like seek(), but returns `end` if the key is absent. It does not read the value, so read that
  /// only inside guarded().
  [[nodiscard]] Found locate(BytesView key, Item& item);

 private:
  /// LMDB has the same limit. It also ends a walk through damaged pages that lead in a circle.
  static constexpr std::size_t depth_most = 32;

  /// A page on the path from the root, and the chosen node in it.
  struct Level {
    const char* page = nullptr;
    std::size_t nodes = 0;
    std::size_t at = 0;
    bool is_leaf = false;

    [[nodiscard]] const char* node(std::size_t index) const;
    [[nodiscard]] std::size_t child() const;
    [[nodiscard]] std::size_t search(BytesView key) const;
  };

  template <class Choose>
  [[nodiscard]] Found descend(std::size_t number, const Choose& choose);
  [[nodiscard]] Found go_to(BytesView key);
  [[nodiscard]] Found go_to_edge(std::size_t number, bool is_first);
  [[nodiscard]] Found step(bool is_forward);
  [[nodiscard]] Found show(Item& item) const;
  template <class Walk>
  [[nodiscard]] Found read(Item& item, const Walk& walk);

  const MappedFile& file_;
  const std::size_t root_;
  std::size_t depth_ = 0;  // the levels of `path_` that are in use
  std::array<Level, depth_most> path_;
};

/// Returns where in the file the node of an item begins.
[[nodiscard]] std::size_t node_offset(const MappedFile& file, const runs::SortedCursor::Item& item);
/// Reads the node at an offset from node_offset(), without walking the tree. Returns false if the
/// node has another key, or is damaged.
[[nodiscard]] bool read_node(const MappedFile& file, std::size_t offset, BytesView key,
                             runs::SortedCursor::Item& item);

}  // namespace coterie::lmdb
