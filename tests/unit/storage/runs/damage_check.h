#pragma once

#include <algorithm>

#include "tests/unit/storage/runs/table_world.h"

namespace coterie::runs {

/// Writes three runs of records. The newer ones replace and erase keys of the older ones. Each
/// value ends in its hash, as a record does.
inline void write_three_runs(TableWorld& world, std::uint64_t keys) {
  for (std::uint64_t age = 0; age < 3; ++age) {
    Changes changes;
    for (std::uint64_t number = 0; number < keys; ++number) {
      if (age > 0 && !world.random.chance(0.4)) continue;
      Bytes value = std::to_string(age) + " " + std::to_string(number);
      ByteWriter(value).u64(hash64(value));
      changes[{Space::records, spread_key(number)}] =
          age > 0 && world.random.chance(0.4) ? std::nullopt : std::optional(value);
    }
    world.commit(changes);
  }
}

/// Returns true if a reader gets the right value, or one whose own checksum shows the damage.
[[nodiscard]] inline bool is_right_or_noticed(const TableWorld& world, BytesView key,
                                              std::optional<BytesView> got) {
  const auto expected = world.model.find({Space::records, Bytes(key)});
  if (expected == world.model.end() || !got) return expected == world.model.end() && !got;
  if (*got == expected->second) return true;
  const std::size_t size = got->size() - std::min<std::size_t>(got->size(), 8);
  return ByteReader(got->substr(size)).u64() != hash64(got->substr(0, size));
}

/// Checks that a descending scan below `to` skips none of the first `most` keys without an error.
inline void check_damaged_descending(const TableWorld& world, const Bytes& to, std::size_t most) {
  auto next = to.empty() ? world.model.end() : world.model.lower_bound({Space::records, to});
  const auto visit = [&](BytesView key, BytesView value) {
    REQUIRE((next != world.model.begin() && (--next)->first.second == key));
    REQUIRE(is_right_or_noticed(world, key, value));
    return --most > 0;
  };
  const auto scanned = world.table->scan_in(ScanOrder::descending, Space::records, {}, to, visit);
  REQUIRE((scanned ? most == 0 || next == world.model.begin()
                   : scanned.error().code == ErrorCode::corrupt));
}

/// Checks a table of write_three_runs() in which a file is damaged. No read may return an outdated
/// value, or miss a key without an error. After the background work, all keys must be readable, and
/// only those in the table's losses may be missing. Returns how many keys are missing.
inline std::size_t check_damaged(TableWorld& world, std::uint64_t keys) {
  for (std::uint64_t number = 0; number < keys; ++number) {
    const auto got = world.table->get(Space::records, spread_key(number));
    REQUIRE((got ? is_right_or_noticed(world, spread_key(number), *got)
                 : got.error().code == ErrorCode::corrupt));
  }
  auto next = world.model.begin();
  const auto scanned = world.table->scan(Space::records, {}, {}, [&](auto key, auto value) {
    REQUIRE((next != world.model.end() && next->first.second == key));
    ++next;
    REQUIRE(is_right_or_noticed(world, key, value));
    return true;
  });
  REQUIRE((!scanned || next == world.model.end()));
  check_damaged_descending(world, {}, SIZE_MAX);
  for (std::uint64_t number = 0; number < keys; number += 1 + keys / 50) {
    check_damaged_descending(world, spread_key(number), 1);
  }

  world.compact();
  if (world.table->has_new_losses()) {
    REQUIRE(!world.table->get(Space::records, spread_key(0)));
    REQUIRE(!world.table->scan(Space::records, {}, {}, [](auto, auto) { return true; }));
    REQUIRE(!world.table->scan_in(ScanOrder::descending, Space::records, {}, {},
                                  [](auto, auto) { return true; }));
  }
  world.open();
  const auto losses = world.table->take_losses();
  std::size_t missing = 0;
  for (std::uint64_t number = 0; number < keys; ++number) {
    const Bytes key = spread_key(number);
    const auto got = world.table->get(Space::records, key);
    REQUIRE(got);
    if (is_right_or_noticed(world, key, *got)) continue;
    const auto has_key = [&](const Table::Loss& loss) { return loss.from <= key && key < loss.to; };
    REQUIRE((!*got && std::ranges::any_of(losses, has_key)));
    ++missing;
  }
  return missing;
}

}  // namespace coterie::runs
