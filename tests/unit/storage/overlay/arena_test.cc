#include "storage/overlay/arena.h"

#include <doctest/doctest.h>

#include <cstring>
#include <memory>
#include <set>

namespace coterie {

namespace {

constexpr std::size_t mebibyte = std::size_t{1} << 20;

/// Fills a new arena with pieces of one size. The arena may use the spare blocks. Returns the
/// addresses of the pieces.
std::set<void*> fill(const std::shared_ptr<SpareBlocks>& spares, std::size_t pieces,
                     std::size_t bytes) {
  Arena arena(spares);
  std::set<void*> places;
  for (std::size_t i = 0; i < pieces; ++i) {
    void* const memory = arena.allocate(bytes);
    std::memset(memory, 1, bytes);
    CHECK(places.insert(memory).second);
  }
  CHECK(arena.used_bytes() == pieces * bytes);
  return places;
}

}  // namespace

TEST_CASE("an arena's memory is where the last one's was, until that is given back") {
  const auto spares = std::make_shared<SpareBlocks>();
  const auto small = fill(spares, 64, mebibyte / 8);
  CHECK(fill(spares, 64, mebibyte / 8) == small);
  const auto large = fill(spares, 8, mebibyte);
  CHECK(fill(spares, 8, mebibyte) == large);
  // Blocks of this size were used only by an earlier arena. Just the blocks of the last one are
  // kept.
  CHECK(spares->take(2 * mebibyte).memory == nullptr);
  const auto block = spares->take(mebibyte);
  CHECK(large.contains(block.memory));
  spares->keep({block});  // keep() frees all other spare blocks
  CHECK(spares->take(mebibyte).memory == block.memory);
  CHECK(spares->take(mebibyte).memory == nullptr);
  spares->keep({block});
}

TEST_CASE("an arena takes what was touched for it") {
  const auto spares = std::make_shared<SpareBlocks>();
  CHECK(spares->is_empty());
  spares->add_touched();
  CHECK_FALSE(spares->is_empty());
  {
    Arena arena(spares);
    std::memset(arena.allocate(arena_block_bytes / 8), 1, arena_block_bytes / 8);
    CHECK(spares->is_empty());
  }
  CHECK_FALSE(spares->is_empty());
}

}  // namespace coterie
