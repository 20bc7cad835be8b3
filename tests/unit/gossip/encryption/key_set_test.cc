#include "gossip/encryption/key_set.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>

#include "base/limits/gossip_limits.h"

namespace coterie::gossip {

TEST_CASE("sets of keys merge alike in every order, and a retired key stays away") {
  std::array<KeySet, 4> sets;
  sets[0].add({1});
  sets[1].add({9});
  sets[2] = sets[3] = sets[0];
  const auto used = sets[2].add({2});
  REQUIRE(sets[2].advance(used, KeyStage::sole));
  const auto accepted = sets[3].add({3});
  std::array<std::size_t, 4> order = {0, 1, 2, 3};
  do {
    KeySet merged;
    for (const auto i : order) merged.merge(sets[i]);
    REQUIRE(merged.all().size() == 2);
    CHECK(merged.used()->id == used);
    CHECK(merged.all().back().id == accepted);
  } while (std::ranges::next_permutation(order).found);
}

TEST_CASE("many interrupted rotations do not push out the key in use") {
  KeySet keys;
  const auto first = keys.add({1});
  for (unsigned char i = 2; i < 30; ++i) {
    const auto newest = keys.add({i});
    CHECK(keys.all().back().id == newest);
  }
  CHECK(keys.all().size() == limits::gossip_keys);
  CHECK(keys.used()->id == first);
}

TEST_CASE("stored keys are read back, and any damage is noticed") {
  KeySet keys;
  CHECK(KeySet::decode(keys.encode()).value() == keys);
  keys.add({1});
  keys.add({2});
  const Bytes bytes = keys.encode();
  CHECK(KeySet::decode(bytes).value() == keys);
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    Bytes changed = bytes;
    changed[i] = static_cast<char>(changed[i] ^ 1);
    CHECK(!KeySet::decode(changed));
    CHECK(!KeySet::decode(bytes.substr(0, i)));
  }
}

}  // namespace coterie::gossip
