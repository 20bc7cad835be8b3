#include "node/shard/queries/plain_entries.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "node/index/entry_format.h"

namespace coterie::queries {
namespace {

constexpr std::size_t erasures_a_commit = 200'000;

Result<void> erase_entries(Table& table, std::uint64_t id) {
  Bytes from = index::prefix_of(id, index::Section::entries);
  const Bytes to = index::end_of_prefix(from);
  for (;;) {
    std::vector<Bytes> keys;
    auto done = table.scan(Space::hints, from, to, [&keys](BytesView key, BytesView /*value*/) {
      keys.emplace_back(key);
      return keys.size() < erasures_a_commit;
    });
    if (!done || keys.empty()) return done;
    std::vector<Table::Entry> erasures;
    erasures.reserve(keys.size());
    for (const Bytes& key : keys) erasures.push_back({.space = Space::hints, .key = key});
    if (done = table.commit(erasures, std::nullopt); !done) return done;
    from = keys.back();
  }
}

bool is_dropped(std::uint64_t id, std::span<const Bucket> buckets) {
  return std::ranges::all_of(buckets, [id](const Bucket& bucket) {
    return std::ranges::count(bucket.indexes, id, &Index::id) == 0;
  });
}

/// Searches the entries themselves, because the record of an index's progress may be lost.
Result<void> erase_dropped_entries(Table& table, std::span<const Bucket> buckets) {
  Bytes from = index::keys_of(0).from;
  const Bytes to = index::keys_of(UINT64_MAX).to;
  for (;;) {
    std::optional<std::uint64_t> id;
    auto done = table.scan(Space::hints, from, to, [&id](BytesView key, BytesView /*value*/) {
      id = index::index_of_entry(key);
      return !id;
    });
    if (!done || !id) return done;
    if (is_dropped(*id, buckets)) done = erase_entries(table, *id);
    if (!done) return done;
    from = index::keys_of(*id).to;
  }
}

}  // namespace

bool is_dropped_entry(Space space, BytesView key, std::span<const Bucket> buckets) {
  const auto id = space == Space::hints ? index::index_of_entry(key) : std::nullopt;
  return id && is_dropped(*id, buckets);
}

Result<void> clear_plain_entries(Table& table, std::span<const Bucket> buckets) {
  for (const Bucket& bucket : buckets) {
    for (const Index& each : bucket.indexes) {
      if (each.form != TermForm::plain) continue;
      return fail(ErrorCode::invalid_argument,
                  "storage.key_file is set, but the index " + each.name + " of the bucket " +
                      bucket.name +
                      " keeps its terms readable on the disk. Start this node without the key. "
                      "Then allow that by repeating `cluster-admin index create` with "
                      "--plain-terms, or drop the index and create it with --equal-only. No data "
                      "was changed");
    }
  }
  // with_salvage() would hide whether the salvage has failed. A table that cannot be salvaged
  // reports new losses for ever, so this loop must end then.
  for (;;) {
    // A scan fails until the losses are taken. They stay stored for the store's recovery.
    (void)table.take_losses();
    auto done = erase_dropped_entries(table, buckets);
    if (done || done.error().code != ErrorCode::corrupt) return done;
    const auto mended = table.salvage();
    // The erasure's own commits may have salvaged the file.
    if (mended && (*mended || table.has_new_losses())) continue;
    if (!mended && mended.error().code != ErrorCode::corrupt)
      return std::unexpected(mended.error());
    return fail(ErrorCode::invalid_argument,
                "storage.key_file is set, but readable terms of a dropped index may remain in a "
                "damaged part of the table: " +
                    (mended ? done.error() : mended.error()).message +
                    ". Start this node without the key, and run `cluster-admin compact` first");
  }
}

}  // namespace coterie::queries
