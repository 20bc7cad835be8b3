#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "base/hash.h"
#include "base/random.h"
#include "storage/runs/run_table.h"

namespace coterie::runs {

using Place = std::pair<Space, Bytes>;
using Contents = std::map<Place, Bytes>;
using Changes = std::map<Place, std::optional<Bytes>>;

/// Files of a few entries and steps of fewer, so that a small table has all situations.
inline constexpr Merges::Options tiny_merges{.file_bytes = 2000, .step_bytes = 700};

[[nodiscard]] inline Result<Contents> contents_of(const Table& table) {
  Contents all;
  for (const Space space : all_spaces) {
    const auto scanned = table.scan(space, {}, {}, [&](BytesView key, BytesView value) {
      REQUIRE((all.empty() || all.rbegin()->first < Place(space, key)));
      all.emplace_hint(all.end(), Place(space, key), value);
      return true;
    });
    if (!scanned) return std::unexpected(scanned.error());
  }
  return all;
}

[[nodiscard]] inline Contents changed(Contents contents, const Changes& changes) {
  for (const auto& [place, value] : changes) {
    value ? (void)(contents[place] = *value) : (void)contents.erase(place);
  }
  return contents;
}

/// Returns keys in no order, as the keys of records are.
[[nodiscard]] inline Bytes spread_key(std::uint64_t number) {
  Bytes key;
  ByteWriter(key).u64(hash64(std::to_string(number)));
  return key;
}

/// A table, and what it should contain.
struct TableWorld {
  TableWorld(FileSystem& disk, SortedFiles& files, std::uint64_t seed = 1)
      : disk_(disk), files_(files), random(seed) {}

 private:
  FileSystem& disk_;
  SortedFiles& files_;

 public:
  RunTable::Options options{.directory = "table", .merges = tiny_merges};
  std::unique_ptr<RunTable> table;
  Contents model;
  bool are_streamed = false;  ///< applies to the records of later commits
  LogPosition position;
  Random random;

  [[nodiscard]] Result<void> try_open() {
    table.reset();
    auto opened = RunTable::open(disk_, files_, options);
    if (!opened) return std::unexpected(opened.error());
    table = *std::move(opened);
    return {};
  }

  void open() {
    const auto opened = try_open();
    REQUIRE_MESSAGE(opened, (opened ? "" : opened.error().message));
  }

  [[nodiscard]] Result<void> try_commit(const Changes& changes, bool ends_checkpoint = true) {
    std::vector<Table::Entry> entries;
    for (const auto& [place, value] : changes) {
      entries.push_back({.space = place.first, .key = place.second, .value = value});
      entries.back().is_streamed = are_streamed && place.first == Space::records;
    }
    const LogPosition next{position.value + 1};
    auto done = table->commit(entries, ends_checkpoint ? std::optional(next) : std::nullopt);
    if (done) model = changed(std::move(model), changes);
    if (done && ends_checkpoint) position = next;
    return done;
  }

  void commit(const Changes& changes, bool ends_checkpoint = true) {
    const auto done = try_commit(changes, ends_checkpoint);
    REQUIRE_MESSAGE(done, (done ? "" : done.error().message));
  }

  void cut(const Table::Range& range) {
    REQUIRE(table->cut({&range, 1}, {}));
    std::erase_if(model, [&](const auto& entry) {
      const auto& [space, key] = entry.first;
      return space == range.space && key >= range.from && (range.to.empty() || key < range.to);
    });
  }

  /// Returns writes or erasures of `count` keys out of `keys`. Most of them are records.
  [[nodiscard]] Changes draw(std::uint64_t count, std::uint64_t keys, double erased_share) {
    Changes changes;
    for (std::uint64_t i = 0; i < count; ++i) {
      const Space space = random.chance(0.8) ? Space::records : all_spaces[random.below(spaces)];
      auto& value = changes[{space, spread_key(random.below(keys))}];
      value = std::to_string(random.next());
      value->append(random.below(60), 'v');
      if (random.chance(0.02)) value->clear();
      if (random.chance(erased_share)) value.reset();
    }
    return changes;
  }

  /// Does all background work.
  void rest() {
    for (int steps = 0; table->wants_step(); ++steps) {
      REQUIRE(steps < 100'000);
      const auto done = table->step();
      REQUIRE_MESSAGE(done, (done ? "" : done.error().message));
      table->end_read();
    }
  }

  void compact() {
    for (double progress = 0; progress < 1; table->end_read()) {
      const auto stepped = table->compact_step();
      REQUIRE_MESSAGE(stepped, (stepped ? "" : stepped.error().message));
      progress = *stepped;
    }
  }

  void check_contents() const {
    REQUIRE(*table->position() == position);
    const auto contents = contents_of(*table);
    REQUIRE_MESSAGE(contents, (contents ? "" : contents.error().message));
    REQUIRE((*contents == model));
  }

  /// Compares the first `most` records of a descending scan with the model.
  void check_descending(BytesView from = {}, BytesView to = {}, std::size_t most = SIZE_MAX) const {
    std::vector<std::pair<Bytes, Bytes>> expected;
    for (auto at = model.rbegin(); at != model.rend() && expected.size() < most; ++at) {
      const auto& [space, key] = at->first;
      if (space != Space::records || key < from || (!to.empty() && key >= to)) continue;
      expected.emplace_back(key, at->second);
    }
    std::vector<std::pair<Bytes, Bytes>> found;
    REQUIRE(table->scan_in(ScanOrder::descending, Space::records, from, to,
                           [&](BytesView key, BytesView value) {
                             found.emplace_back(key, value);
                             return found.size() < most;
                           }));
    REQUIRE((found == expected));
  }

  /// Reads the first `keys` keys of each space one by one.
  void check_keys(std::uint64_t keys) const {
    for (const Space space : all_spaces) {
      for (std::uint64_t number = 0; number < keys; ++number) {
        const Place place(space, spread_key(number));
        const auto expected = model.find(place);
        const auto got = table->get(space, place.second);
        REQUIRE((got && (expected == model.end() ? !*got : *got == expected->second)));
      }
    }
  }

  /// Checks that the folder has no file of a run that the table does not need.
  void check_no_leftovers() const {
    std::ptrdiff_t files = 0;
    for (const auto version = table->version(); const auto& runs : version->by_space) {
      for (const Run& run : runs) files += std::ssize(run.files());
    }
    const auto is_run = [](const std::string& name) { return name.starts_with("run-"); };
    CHECK(std::ranges::count_if(*disk_.list(options.directory), is_run) == files);
  }
};

}  // namespace coterie::runs
