#include "storage/engine/table_losses.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/codec.h"
#include "base/planted.h"
#include "storage/engine/damaged_partitions.h"
#include "storage/records/key.h"
#include "storage/values/value_ledger.h"

namespace coterie {
namespace {

/// Returns the partitions of this shard that have records or leaves in the lost range.
std::vector<PartitionId> partitions_in(const Table::Loss& loss, const ShardTrees& trees,
                                       const LogStoreOptions& options) {
  const auto partition_at = [&](BytesView key) {
    return loss.space == Space::trees
               ? std::min(ByteReader(key).u32_sorted(), options.partitions - 1)
               : trees.partition_of(key).value;
  };
  std::vector<PartitionId> out;
  for (auto at = partition_at(loss.from), last = partition_at(loss.to); at <= last; ++at) {
    if (at % options.shards == options.shard.value) out.push_back(PartitionId{at});
  }
  return out;
}

}  // namespace

Result<TableLosses> TableLosses::take(Table& table, ShardData& data,
                                      const LogStoreOptions& options) {
  const auto scan = [&data](BytesView from, BytesView to, const Store::Visitor& visit) {
    return data.scan(Space::records, from, to, visit, Detail::outline);
  };
  const auto losses = table.take_losses();
  if (auto done = data.trees().load(table); !done) return std::unexpected(std::move(done).error());
  TableLosses out;
  for (const Table::Loss& loss : losses) {
    out.has_any_ = true;
    if (loss.space == Space::hints) {
      out.has_lost_hints_ = true;
      continue;
    }
    for (const PartitionId partition : partitions_in(loss, data.trees(), options)) {
      if (loss.space == Space::records) out.lacking_.insert(partition);
      const KeyRange range =
          loss.space == Space::records ? KeyRange{loss.from, loss.to} : KeyRange{};
      if (is_planted("uncounted losses")) continue;
      if (auto done = data.trees().recount_range(partition, range, scan); !done) {
        return std::unexpected(std::move(done).error());
      }
    }
  }
  out.leaves_ = data.trees().take_changed();
  return out;
}

Result<std::string> TableLosses::store(Table& table, std::uint64_t run) const {
  if (!has_any_) return "";
  std::deque<Bytes> made;
  std::vector<Table::Entry> entries;
  for (const StoredLeaf& leaf : leaves_) {
    entries.push_back({.space = Space::trees, .key = made.emplace_back(leaf.key()), .value = {}});
    if (leaf.cell.records > 0) entries.back().value = made.emplace_back(leaf.value());
  }
  std::string note = "a file of the table was damaged";
  for (const PartitionId partition : lacking_) {
    entries.push_back({.space = Space::meta,
                       .key = made.emplace_back(DamagedPartitions::key(partition, run)),
                       .value = note});
  }
  if (has_lost_hints_) {
    // Each mark gets a new key. A replayed erasure of an earlier mark would hide the same key.
    ByteWriter(made.emplace_back(lost_hints_key)).u64_sorted(run);
    entries.push_back({.space = Space::meta, .key = made.back(), .value = ""});
  }
  if (has_lost_hints_ || !lacking_.empty()) {
    // Lost entries may have referred to large values, so each value file is due for an inspection.
    auto accounts = value_ledger::read_accounts(table);
    if (!accounts) return std::unexpected(std::move(accounts).error());
    for (auto& [file, account] : *accounts) {
      account.dead_bytes += account.live_bytes + 1;
      entries.push_back({.space = Space::meta,
                         .key = made.emplace_back(value_ledger::account_key(file)),
                         .value = made.emplace_back(account.encode())});
    }
  }
  std::ranges::sort(entries, {},
                    [](const auto& entry) { return std::pair(entry.space, entry.key); });
  auto done = table.commit(entries, std::nullopt);
  if (done) done = table.forget_losses();
  if (!done) return std::unexpected(std::move(done).error());
  if (has_lost_hints_) note += "; some hints or notes of feeds are lost";
  if (lacking_.empty()) return note;
  return note + "; " + std::to_string(lacking_.size()) +
         " partitions must be copied again from other owners";
}

}  // namespace coterie
