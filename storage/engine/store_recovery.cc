#include "storage/engine/store_recovery.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "base/planted.h"
#include "storage/engine/damaged_partitions.h"
#include "storage/engine/shard_trees.h"
#include "storage/file_names.h"
#include "storage/log/log_reader.h"
#include "storage/records/key.h"
#include "storage/values/resealer.h"
#include "storage/values/value_ledger.h"

namespace coterie {

namespace {

/// Handles the key ranges that the table has lost with damaged files. A store does this only when
/// it opens, so that the node treats the losses like damage to the log. The table remembers its
/// losses until the results are stored, so a crash only repeats the work.
class TableLosses {
 public:
  /// Takes the table's losses, loads its Merkle trees into `data`, and corrects them. Call this
  /// before the log is replayed. Errors: those of the table.
  [[nodiscard]] static Result<TableLosses> take(Table& table, ShardData& data,
                                                const LogStoreOptions& options);
  /// Stores the corrected trees, and marks the partitions that have lost records as damaged. `run`
  /// is the log's new run. Returns a message for the operator, which is empty without losses.
  [[nodiscard]] Result<std::string> store(Table& table, std::uint64_t run) const;

 private:
  std::vector<StoredLeaf> leaves_;
  std::set<PartitionId> lacking_;
  bool has_lost_hints_ = false;
  bool has_any_ = false;
};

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

constexpr BytesView identity_key = "store/log";
/// The store gets format 2 with its first value that is not plain.
constexpr std::uint16_t identity_format = 2;

/// Stored in the table to identify its shard's data: the id of the log, the shard's index, and the
/// partition and shard counts with which the data was written.
struct Identity {
  std::uint16_t format = 1;
  std::uint64_t log_id = 0;
  std::uint32_t partitions = 0;
  std::uint16_t shard = 0;
  std::uint16_t shards = 0;

  [[nodiscard]] Bytes encode() const {
    Bytes bytes;
    ByteWriter writer(bytes);
    writer.u16(format);
    writer.u64(log_id);
    writer.u32(partitions);
    writer.u16(shard);
    writer.u16(shards);
    return bytes;
  }

  static Result<Identity> decode(BytesView bytes) {
    ByteReader reader(bytes);
    const auto format = reader.u16();
    if (reader.ok() && format > identity_format) {
      return fail(ErrorCode::unsupported_version,
                  "the data was written by a newer coterie-node (store format " +
                      std::to_string(format) + "; this version knows " +
                      std::to_string(identity_format) + "); use that version or a later one");
    }
    Identity identity{.format = format,
                      .log_id = reader.u64(),
                      .partitions = reader.u32(),
                      .shard = reader.u16(),
                      .shards = reader.u16()};
    if (!reader.finished())
      return fail(ErrorCode::corrupt, "the description of the log in the table is malformed");
    return identity;
  }

  /// Returns the entry that raises the format, or nullopt if it is the newest.
  [[nodiscard]] std::optional<ValueFiles::Note> raised() const {
    if (format == identity_format) return std::nullopt;
    Identity newest = *this;
    newest.format = identity_format;
    return ValueFiles::Note{Bytes(identity_key), newest.encode()};
  }
};

Result<void> check_identity(const Identity& identity, const LogStoreOptions& options) {
  const bool same = identity.partitions == options.partitions &&
                    identity.shard == options.shard.value && identity.shards == options.shards;
  if (same) return {};
  return fail(ErrorCode::invalid_argument,
              "the data belongs to shard " + std::to_string(identity.shard) + " of " +
                  std::to_string(identity.shards) + " with " + std::to_string(identity.partitions) +
                  " partitions, not to shard " + std::to_string(options.shard.value) + " of " +
                  std::to_string(options.shards) + " with " + std::to_string(options.partitions) +
                  "; both numbers cannot change after the data directory was made");
}

/// Returns all partitions of the shard.
std::vector<std::uint32_t> all_partitions(const LogStoreOptions& options) {
  std::vector<std::uint32_t> all;
  for (std::uint32_t p = options.shard.value; p < options.partitions; p += options.shards) {
    all.push_back(p);
  }
  return all;
}

std::vector<Bytes> damage_keys(std::span<const std::uint32_t> partitions, std::uint64_t run) {
  std::vector<Bytes> keys;
  keys.reserve(partitions.size());
  for (const auto partition : partitions) {
    keys.push_back(DamagedPartitions::key(PartitionId{partition}, run));
  }
  return keys;
}

/// Returns the table entries that mark partitions as damaged. They point into `keys` and
/// `what_happened`.
std::vector<Table::Entry> damage_entries(std::span<const Bytes> keys, BytesView what_happened) {
  std::vector<Table::Entry> entries;
  entries.reserve(keys.size() + 1);
  for (const auto& key : keys) {
    entries.push_back({.space = Space::meta, .key = key, .value = what_happened});
  }
  return entries;
}

Result<std::unique_ptr<LogWriter>> begin_run(const LogStoreParts& parts,
                                             const LogStoreOptions& options, LogEnd end) {
  auto table = parts.table.position();
  if (!table) return std::unexpected(std::move(table).error());
  auto writer = std::make_unique<LogWriter>(
      parts.files,
      LogWriter::Options{.directory = options.directory, .segment_bytes = options.segment_bytes},
      std::move(end));
  if (auto done = writer->start(*table); !done) return std::unexpected(std::move(done).error());
  return writer;
}

/// Creates the log first, and then stores its id in the table. Because of this order, an id without
/// a log always means that the log was lost.
Result<RecoveredLog> create(const LogStoreParts& parts, const LogStoreOptions& options,
                            const DataKeys& keys) {
  auto position = parts.table.position();
  if (!position) return std::unexpected(std::move(position).error());
  if (position->value != 0) return fail(ErrorCode::corrupt, "the table does not name its log");
  if (auto done = make_directories(parts.files, options.directory); !done) {
    return std::unexpected(std::move(done).error());
  }
  // An earlier run may have created log segments but crashed before storing the log's id in the
  // table. replay_log() finds these segments, so that the new log can reuse them.
  auto replay =
      replay_log(parts.files, {.directory = options.directory, .log_id = options.new_log_id},
                 [](LogPosition, const std::vector<Write>&) -> Result<void> { return {}; });
  if (!replay) return std::unexpected(std::move(replay).error());
  const auto run = replay->end.run;
  auto writer = begin_run(parts, options, std::move(replay->end));
  if (!writer) return std::unexpected(std::move(writer).error());
  const bool is_encrypted = !keys.by_number.empty();
  const Identity identity{.format = is_encrypted ? identity_format : Identity{}.format,
                          .log_id = options.new_log_id,
                          .partitions = options.partitions,
                          .shard = options.shard.value,
                          .shards = options.shards};
  const Bytes encoded = identity.encode();
  const Bytes wrapped = is_encrypted ? keys.wrapped(options.encryption) : "";
  const auto damaged =
      options.has_lost_all ? all_partitions(options) : std::vector<std::uint32_t>();
  const auto marks = damage_keys(damaged, run);
  auto entries = damage_entries(marks, "the node was started without its data");
  if (is_encrypted) {
    entries.push_back({.space = Space::meta, .key = DataKeys::meta_key, .value = wrapped});
  }
  entries.push_back({.space = Space::meta, .key = identity_key, .value = encoded});
  if (auto done = parts.table.commit(entries, LogPosition{}); !done) {
    return std::unexpected(std::move(done).error());
  }
  return RecoveredLog{.writer = *std::move(writer), .note = {}, .new_format = identity.raised()};
}

/// Applies the writes of one append from the log to `data`.
Result<void> apply(ShardData& data, LogPosition position, std::vector<Write> writes,
                   Store::Opening& opening) {
  for (auto& write : writes) {
    if (write.space == Space::records) {
      if (!data.is_in_memory(write.space, write.key)) opening.replayed.push_back(write.key);
      const auto old = data.read(write.space, write.key, Detail::outline);
      if (!old) return std::unexpected(old.error());
      write.old_leaf_hash = stored_leaf_hash(write.key, old->value);
      write.new_leaf_hash = data.leaf_hash_of(write);
      write.replaces_damaged = old->value.has_value() && write.old_leaf_hash == 0;
    }
    data.count(write, true);
    data.apply(position, write);
  }
  return {};
}

void erase_revealing(const LogStoreOptions& options, std::span<Write> writes) {
  if (!options.is_revealing) return;
  for (Write& write : writes) {
    if (options.is_revealing(write.space, write.key)) write.value.reset();
  }
}

/// Marks the damaged partitions directly in the table. This bypasses the shard's log, because the
/// information must be durable before this run starts writing to that log. Returns a message for
/// the operator.
Result<std::string> record_damage(const LogStoreParts& parts, const LogStoreOptions& options,
                                  const LogReplay& replay, LogPosition position) {
  const auto keys =
      damage_keys(replay.damaged ? *replay.damaged : all_partitions(options), replay.end.run);
  const auto entries = damage_entries(keys, replay.what_happened);
  if (auto done = parts.table.commit(entries, position); !done) {
    return std::unexpected(std::move(done).error());
  }
  return replay.what_happened + "; " + std::to_string(keys.size()) +
         " partitions must be copied again from other owners";
}

Result<RecoveredLog> recover(const LogStoreParts& parts, const LogStoreOptions& options,
                             std::uint64_t log_id, ShardData& data) {
  auto table = parts.table.position();
  if (!table) return std::unexpected(std::move(table).error());
  const auto losses = TableLosses::take(parts.table, data, options);
  if (!losses) return std::unexpected(losses.error());
  if (auto done = data.load_counts(options.partitions); !done) {
    return std::unexpected(std::move(done).error());
  }
  if (auto done = make_directories(parts.files, options.directory); !done) {
    return std::unexpected(std::move(done).error());
  }
  const auto resealing = parts.table.get(Space::meta, Resealer::meta_key);
  if (!resealing) return std::unexpected(resealing.error());
  Store::Opening opening;
  for (PartitionId partition; partition.value < options.partitions; ++partition.value) {
    opening.roots.push_back(data.root_of(partition));
  }
  auto replayed =
      replay_log(parts.files, {.directory = options.directory, .log_id = log_id, .table = *table},
                 [&](LogPosition position, std::vector<Write> writes) {
                   if (*resealing) erase_revealing(options, writes);
                   return apply(data, position, std::move(writes), opening);
                 });
  if (!replayed) return std::unexpected(std::move(replayed).error());
  auto of_table = losses->store(parts.table, replayed->end.run);
  if (!of_table) return std::unexpected(std::move(of_table).error());
  RecoveredLog log{.writer = nullptr, .note = *std::move(of_table)};
  log.has_table_losses = !log.note.empty();
  log.opening = std::move(opening);
  if (replayed->is_damaged) {
    // Part of the log is lost, and new appends will continue after that gap. The log position
    // stored in the table must therefore move past the gap, too. Normally the checkpoint after the
    // replay moves it. If nothing was replayed, no checkpoint follows, so move it here.
    const auto position = data.active().is_empty() ? replayed->end.last : *table;
    auto note = record_damage(parts, options, *replayed, position);
    if (!note) return std::unexpected(std::move(note).error());
    log.note += (log.note.empty() ? "" : "; ") + *note;
    // If the disk read such a page again later, its batches would displace those of this run.
    for (const auto& page : replayed->bad_pages) {
      auto done = page.file->write_at(page.offset, Bytes(page.size, '\0'));
      if (done) done = page.file->sync();
      if (!done) return std::unexpected(std::move(done).error());
    }
  }
  for (auto* segments : {&replayed->end.live, &replayed->end.spares}) {
    for (LogSegment& segment : *segments) segment.is_outdated = resealing->has_value();
  }
  auto writer = begin_run(parts, options, std::move(replayed->end));
  if (!writer) return std::unexpected(std::move(writer).error());
  log.writer = *std::move(writer);
  return log;
}

/// Stores new keys, and notes that all values must be encrypted with them.
Result<void> change_keys(Table& table, const LogStoreOptions& options, const DataKeys& keys,
                         Identity& identity) {
  identity.format = identity_format;
  const Bytes wrapped = keys.wrapped(options.encryption);
  const Bytes encoded = identity.encode();
  const auto progress = Resealer::beginning();
  const std::array<Table::Entry, 3> entries = {
      {{.space = Space::meta, .key = DataKeys::meta_key, .value = wrapped},
       {.space = Space::meta, .key = identity_key, .value = encoded},
       {.space = Space::meta, .key = progress.key, .value = progress.value}}};
  return table.commit(entries, std::nullopt);
}

}  // namespace

Result<RecoveredLog> recover_log(const LogStoreParts& parts, const LogStoreOptions& options,
                                 const UnlockedKeys& keys, ShardData& data) {
  const auto known = parts.table.get(Space::meta, identity_key);
  if (!known) return std::unexpected(known.error());
  if (!*known) return create(parts, options, keys.keys);
  auto identity = Identity::decode(**known);
  if (!identity) return std::unexpected(identity.error());
  if (auto same = check_identity(*identity, options); !same) {
    return std::unexpected(std::move(same).error());
  }
  if (keys.has_changed) {
    if (auto done = change_keys(parts.table, options, keys.keys, *identity); !done) {
      return std::unexpected(std::move(done).error());
    }
  }
  auto log = recover(parts, options, identity->log_id, data);
  if (log) log->new_format = identity->raised();
  return log;
}

}  // namespace coterie
