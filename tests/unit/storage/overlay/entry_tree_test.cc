#include "storage/overlay/entry_tree.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "storage/overlay/overlay.h"
#include "storage/table/table.h"

namespace coterie {

namespace {

using Model = std::map<Bytes, std::pair<LogPosition, std::optional<Bytes>>>;

void check_equal(const Overlay& overlay, Space space, const Model& model) {
  auto cursor = overlay.entries(space).begin();
  for (const auto& [key, expected] : model) {
    const auto* entry = cursor.entry();
    REQUIRE(entry != nullptr);
    REQUIRE(entry->key() == key);
    REQUIRE(entry->position() == expected.first);
    REQUIRE(entry->value() == expected.second);
    REQUIRE(overlay.find(space, key) == entry);
    cursor.advance();
  }
  CHECK(cursor.entry() == nullptr);
  CHECK(overlay.records() == model.size());
  cursor = overlay.entries(space).last_below({});
  for (auto at = model.rbegin(); at != model.rend(); ++at, cursor.retreat()) {
    REQUIRE((cursor.entry() != nullptr && cursor.entry()->key() == at->first));
  }
  CHECK(cursor.entry() == nullptr);
}

void check_lower_bound(const Overlay& overlay, Space space, const Model& model, const Bytes& key) {
  const auto* found = overlay.entries(space).lower_bound(key).entry();
  const auto expected = model.lower_bound(key);
  REQUIRE((found == nullptr) == (expected == model.end()));
  if (found != nullptr) REQUIRE(found->key() == expected->first);
  const auto* below = overlay.entries(space).last_below(key).entry();
  REQUIRE((below == nullptr) == (expected == model.begin()));
  if (below != nullptr) REQUIRE(below->key() == std::prev(expected)->first);
}

/// Returns a random key of one of five kinds. They test different parts of the comparison of keys.
Bytes draw_key(Random& random, unsigned kind) {
  const auto number = random.below(3000);
  switch (kind) {
    case 0: {  // the first bytes already differ
      Bytes key;
      for (int shift = 56; shift >= 0; shift -= 8) {
        key.push_back(static_cast<char>((number * 0x9e3779b97f4a7c15U) >> shift));
      }
      return key + "rest";
    }
    case 1:  // all keys begin with the same bytes
      return "the same beginning " + std::to_string(number);
    case 2:  // short keys that contain only zeros
      return Bytes(1 + number % 12, '\0') + Bytes(number % 3, 'a');
    case 3:  // keys with the highest head, which also marks the unused places of a tree node
      return Bytes(6 + number % 4, '\xff') + std::to_string(number);
    default:  // keys of the first two kinds
      return std::to_string(number % 50) + "12345678" + std::to_string(number);
  }
}

struct TableInMap final : TableView {
  [[nodiscard]] Result<void> scan_in(ScanOrder order, Space /*space*/, BytesView from, BytesView to,
                                     const Store::Visitor& visit) const override {
    std::vector<std::pair<BytesView, BytesView>> all(entries.begin(), entries.end());
    if (order == ScanOrder::descending) std::ranges::reverse(all);
    for (const auto& [key, value] : all) {
      if (key >= from && (to.empty() || key < to) && !visit(key, value)) break;
    }
    return {};
  }

  std::map<Bytes, Bytes> entries;
};

/// Returns the first `most` keys and values that `scan` shows to its visitor.
template <class Scan>
std::vector<Bytes> first_visited(std::size_t most, const Scan& scan) {
  std::vector<Bytes> visited;
  REQUIRE(scan([&](BytesView key, BytesView value) {
    visited.push_back(Bytes(key).append(value));
    return visited.size() < most;
  }));
  return visited;
}

}  // namespace

TEST_CASE("a merged scan shows the newest value of each key in its range") {
  Random random(4);
  for (unsigned round = 0; round < 100; ++round) {
    std::array<Bytes, 60> keys;
    for (Bytes& key : keys) key = draw_key(random, round % 5);
    const auto any_key = [&] { return keys[random.below(keys.size())]; };
    TableInMap table;
    for (auto left = random.below(40); left > 0; --left) table.entries[any_key()] = "table";
    TableInMap merged = table;
    const auto fill = [&](Overlay& overlay, const Bytes& value) -> const Overlay* {
      if (random.chance(0.2)) return nullptr;
      for (auto left = random.below(80); left > 0; --left) {
        const Bytes key = any_key();
        overlay.apply(LogPosition{1}, Space::records, key, value);
        merged.entries[key] = value;
        if (random.chance(0.7)) continue;
        overlay.apply(LogPosition{1}, Space::records, key, std::nullopt);
        merged.entries.erase(key);
      }
      return &overlay;
    };
    std::array<Overlay, 2> overlays;
    const Overlay* older = fill(overlays[0], "older");
    const Overlay* newer = fill(overlays[1], "newer");
    for (int scans = 0; scans < 20; ++scans) {
      const ScanOrder order = scans % 2 == 0 ? ScanOrder::ascending : ScanOrder::descending;
      const Bytes from = random.chance(0.3) ? Bytes() : any_key();
      const Bytes to = random.chance(0.3) ? Bytes() : any_key();
      const std::size_t most = 1 + random.below(keys.size());
      const auto of_layers = [&](const Store::Visitor& visit) {
        return scan_merged(newer, older, table, Space::records, from, to, visit, order);
      };
      const auto of_map = [&](const Store::Visitor& visit) {
        return merged.scan_in(order, Space::records, from, to, visit);
      };
      REQUIRE(first_visited(most, of_layers) == first_visited(most, of_map));
    }
  }
}

TEST_CASE("an overlay holds what a map would") {
  Random random(3);
  for (unsigned kind = 0; kind < 5; ++kind) {
    Overlay overlay;
    Model model;
    for (std::uint64_t step = 1; step <= 6000; ++step) {
      const auto key = draw_key(random, kind);
      if (random.chance(0.5)) {
        CHECK((overlay.find(Space::records, key) != nullptr) == model.contains(key));
      }
      // A write begins its search where the last find() ended. Sometimes that was at another key.
      const auto other = draw_key(random, kind);
      if (random.chance(0.3)) {
        CHECK((overlay.find(Space::records, other) != nullptr) == model.contains(other));
      }
      std::optional<Bytes> value;
      if (random.chance(0.8)) value = Bytes(random.below(40), static_cast<char>('a' + step % 26));
      overlay.apply(LogPosition{step}, Space::records, key, value);
      model[key] = {LogPosition{step}, value};
      check_lower_bound(overlay, Space::records, model, other);
    }
    check_equal(overlay, Space::records, model);
    CHECK(overlay.find(Space::hints, model.begin()->first) == nullptr);
    CHECK(overlay.entries(Space::hints).lower_bound("").entry() == nullptr);
    CHECK(overlay.entries(Space::hints).last_below("").entry() == nullptr);

    Overlay newer;
    for (std::uint64_t step = 6001; step <= 7000; ++step) {
      const auto key = draw_key(random, kind);
      newer.apply(LogPosition{step}, Space::records, key, "newer");
      model[key] = {LogPosition{step}, "newer"};
    }
    overlay.merge(newer);
    check_equal(overlay, Space::records, model);
  }
}

TEST_CASE("keys that come in order, and in the order against it") {
  for (const bool is_falling : {false, true}) {
    Overlay overlay;
    Model model;
    for (std::uint64_t step = 1; step <= 10000; ++step) {
      const auto number = std::to_string(100000 + (is_falling ? 10000 - step : step));
      overlay.apply(LogPosition{step}, Space::meta, number, number);
      model[number] = {LogPosition{step}, number};
    }
    check_equal(overlay, Space::meta, model);
    for (int other = 0; other < 10000; ++other) {
      REQUIRE(overlay.find(Space::meta, std::to_string(other)) == nullptr);
    }
  }
}

TEST_CASE("an overlay takes a value of any size, and says what it holds") {
  Overlay overlay;
  CHECK(overlay.bytes() == 0);
  const Bytes large(3 << 20, 'l');
  overlay.apply(LogPosition{1}, Space::records, "key", "small");
  overlay.apply(LogPosition{2}, Space::records, "key", large);
  CHECK(*overlay.find(Space::records, "key")->value() == large);
  CHECK(overlay.bytes() > large.size());
  const auto held = overlay.bytes();
  CHECK(held < large.size() + 4096);
  // A new value that is not larger uses the memory of the old one.
  overlay.apply(LogPosition{3}, Space::records, "key", Bytes(1 << 20, 'm'));
  overlay.apply(LogPosition{4}, Space::records, "key", std::nullopt);
  overlay.apply(LogPosition{5}, Space::records, "key", "again");
  CHECK(overlay.bytes() == held);
  CHECK(*overlay.find(Space::records, "key")->value() == "again");
  CHECK(overlay.records() == 1);

  const Overlay moved = std::move(overlay);
  CHECK(*moved.find(Space::records, "key")->value() == "again");
}

}  // namespace coterie
