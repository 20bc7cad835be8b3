#include "storage/lmdb/tree_cursor.h"

#include <doctest/doctest.h>
#include <lmdb.h>

#include <cstdint>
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
    const auto expect = [&](Found found, auto wanted, auto end) {
      REQUIRE(found == (wanted == end ? Found::end : Found::item));
      REQUIRE((wanted == end || (item.key == wanted->first && item.value == wanted->second)));
    };
    const auto walk = [&](auto at, auto end, Move start, Move onward) {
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
  std::fstream stream(tree.path, std::ios::in | std::ios::out | std::ios::binary);
  const auto root_at = static_cast<std::streamoff>(root * file->page_bytes());
  std::uint16_t node = 0;
  stream.seekg(root_at + std::streamoff{sizeof(PageHead)});
  stream.read(reinterpret_cast<char*>(&node), sizeof node);
  for (const std::uint32_t child : {static_cast<std::uint32_t>(root), 1U << 30}) {
    stream.seekp(root_at + node).write(reinterpret_cast<const char*>(&child), sizeof child).flush();
    TreeCursor cursor(*file, file->main());
    TreeCursor::Item item;
    CHECK(cursor.move(Move::first, item) == Found::damage);
    CHECK(cursor.move(Move::last, item) == Found::item);
  }
}

}  // namespace coterie::lmdb::cursor_test
