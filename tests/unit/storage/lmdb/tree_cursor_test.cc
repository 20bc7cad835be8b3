#include "storage/lmdb/tree_cursor.h"

#include <doctest/doctest.h>
#include <lmdb.h>

#include <cstdint>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <utility>

#include "base/random.h"
#include "storage/key_order.h"
#include "storage/lmdb/environment.h"
#include "storage/lmdb/guard.h"
#include "tests/unit/storage/temporary_directory.h"

namespace coterie::lmdb::cursor_test {
namespace {

using Found = TreeCursor::Found;
using Move = TreeCursor::Move;

/// Returns keys of a few different bytes, so that many share their head or are a prefix of another.
Bytes draw_key(Random& random) {
  constexpr BytesView letters("\0a\x80\xff", 4);
  Bytes key(random.chance(0.5) ? 0 : 7, 'a');
  for (auto left = 1 + random.below(10); left > 0; --left) key += letters[random.below(4)];
  return random.chance(0.5) ? key : key + Bytes(300, 'k');
}

/// Returns the offset of a node in its page.
std::size_t node_of(const MappedFile& file, std::size_t page, std::size_t index) {
  std::uint16_t offset = 0;
  std::memcpy(&offset, file.page(page) + sizeof(PageHead) + index * sizeof offset, sizeof offset);
  return offset;
}

std::size_t child_of(const MappedFile& file, std::size_t branch, std::size_t index) {
  std::uint32_t child = 0;
  std::memcpy(&child, file.page(branch) + node_of(file, branch, index), sizeof child);
  return child;
}

/// A main database that LMDB has changed in several transactions, so its pages lie in no order.
struct WrittenTree {
  explicit WrittenTree(int changes) {
    catch_faults();
    const auto environment = open_environment(path, MDB_NOSYNC, 1U << 28);
    REQUIRE(environment);
    for (int round = 0; round < 3; ++round) {
      Transaction transaction;
      MDB_dbi main = 0;
      REQUIRE(begin(environment->get(), 0, transaction) == 0);
      REQUIRE(mdb_dbi_open(transaction.get(), nullptr, 0, &main) == 0);
      for (int i = 0; i < changes; ++i) change(transaction.get(), main);
      REQUIRE(commit(std::move(transaction)) == 0);
    }
  }

  void change(MDB_txn* transaction, MDB_dbi main) {
    const Bytes key = draw_key(random);
    if (const auto old = model.lower_bound(key); old != model.end() && random.chance(0.3)) {
      MDB_val of_key = borrow(old->first);
      REQUIRE(mdb_del(transaction, main, &of_key, nullptr) == 0);
      model.erase(old);
      return;
    }
    model[key] = Bytes(random.below(random.chance(0.05) ? 9000 : 20), key.back());
    MDB_val of_key = borrow(key);
    MDB_val of_value = borrow(model[key]);
    REQUIRE(mdb_put(transaction, main, &of_key, &of_value, 0) == 0);
  }

  void overwrite(std::size_t at, BytesView bytes) const {
    std::fstream stream(path, std::ios::in | std::ios::out | std::ios::binary);
    stream.seekp(static_cast<std::streamoff>(at)) << bytes;
  }

  /// Makes a node of a branch lead to the page `child`.
  void link(const MappedFile& file, std::size_t branch, std::size_t index,
            std::size_t child) const {
    const auto number = static_cast<std::uint32_t>(child);
    overwrite(branch * file.page_bytes() + node_of(file, branch, index),
              {reinterpret_cast<const char*>(&number), sizeof number});
  }

  TemporaryDirectory directory;
  std::string path = directory.path + "/tree.mdb";
  Random random{1};
  std::map<Bytes, Bytes> model;
};

}  // namespace

TEST_CASE("keys compare by their heads as they do by their bytes") {
  Random random(2);
  for (int i = 0; i < 5000; ++i) {
    const Bytes left = draw_key(random).substr(1);
    const Bytes right = draw_key(random).substr(1);
    REQUIRE(is_key_below(left, right) == (left < right));
  }
}

TEST_CASE("a tree cursor finds what LMDB has written") {
  for (const int changes : {0, 2, 1500}) {
    WrittenTree tree(changes);
    const auto file = *MappedFile::open(tree.path);
    REQUIRE((changes < 1500 || file->main().depth >= 3));
    TreeCursor cursor(*file, file->main());
    TreeCursor::Item item;
    const auto expect = [&](Found found, const auto& wanted, const auto& end) {
      REQUIRE(found == (wanted == end ? Found::end : Found::item));
      REQUIRE((wanted == end || (item.key == wanted->first && item.value == wanted->second)));
    };
    const auto walk = [&](auto at, const auto& end, Move start, Move onward) {
      expect(cursor.move(start, item), at, end);
      while (at != end) expect(cursor.move(onward, item), ++at, end);
    };
    const auto& model = tree.model;
    walk(model.begin(), model.end(), Move::first, Move::next);
    walk(model.rbegin(), model.rend(), Move::last, Move::previous);
    for (auto at = model.begin(); at != model.end(); ++at) {
      expect(cursor.seek(at->first, item), at, model.end());
      expect(cursor.move(Move::previous, item), std::reverse_iterator(at), model.rend());
      expect(cursor.seek(at->first + '\0', item), std::next(at), model.end());
      const Bytes other = draw_key(tree.random);
      expect(cursor.seek(other, item), model.lower_bound(other), model.end());
      expect(cursor.locate(other, item), model.find(other), model.end());
    }
  }
}

TEST_CASE("a branch that leads to itself or out of the file is damage") {
  const WrittenTree tree(100);
  const auto file = *MappedFile::open(tree.path);
  const std::size_t root = file->main().root;
  REQUIRE(file->main().depth >= 2);
  for (const std::size_t child : {root, std::size_t{1} << 30}) {
    tree.link(*file, root, 0, child);
    TreeCursor cursor(*file, file->main());
    TreeCursor::Item item;
    CHECK(cursor.move(Move::first, item) == Found::damage);
    CHECK(cursor.move(Move::last, item) == Found::item);
  }
}

TEST_CASE("a branch that leads to a page which was never committed is damage") {
  const WrittenTree tree(100);
  auto file = *MappedFile::open(tree.path);
  REQUIRE(file->main().depth >= 2);
  const std::size_t root = file->main().root;
  const std::size_t behind = std::filesystem::file_size(tree.path) / file->page_bytes() + 100;
  const Bytes copy(file->page(child_of(*file, root, 0)), file->page_bytes());
  tree.overwrite(behind * file->page_bytes(), copy);
  tree.link(*file, root, 0, behind);
  file = *MappedFile::open(tree.path);
  TreeCursor::Item item;
  CHECK(TreeCursor(*file, file->main()).move(Move::first, item) == Found::damage);
}

TEST_CASE("a branch that skips a level is damage, and does not shorten a scan") {
  const WrittenTree tree(1500);
  const auto file = *MappedFile::open(tree.path);
  REQUIRE(file->main().depth >= 3);
  const std::size_t root = file->main().root;
  tree.link(*file, root, 1, child_of(*file, child_of(*file, root, 1), 0));
  TreeCursor cursor(*file, file->main());
  TreeCursor::Item item;
  Found found = cursor.move(Move::first, item);
  while (found == Found::item) found = cursor.move(Move::next, item);
  CHECK(found == Found::damage);
}

}  // namespace coterie::lmdb::cursor_test
