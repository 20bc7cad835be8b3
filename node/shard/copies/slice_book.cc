#include "node/shard/copies/slice_book.h"

#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/planted.h"

namespace coterie {
namespace {

constexpr std::uint8_t slices_format = 1;

Bytes slices_key(PartitionId partition) {
  Bytes key("slices/");
  ByteWriter(key).u32_sorted(partition.value);
  return key;
}

/// Returns true if the range is surely empty. It gives up after one page of erased keys.
/// An empty Merkle tree is no proof, because it omits registers that hold only a promise.
bool has_no_records(const Store& store, KeyRange range) {
  bool is_empty = true;
  const auto visit = [&is_empty](BytesView, BytesView) {
    is_empty = false;
    return false;
  };
  Wanted all{.key = std::move(range.from),
             .to = std::move(range.to),
             .entries = limits::walk_page_entries,
             .detail = Detail::key};
  const auto unread = store.skim_some(all, visit);
  return unread && unread->empty() && is_empty;
}

}  // namespace

void SliceBook::set_epoch(std::shared_ptr<const Epoch> epoch) {
  if (!is_changed_.empty()) return schedule_.set_epoch(std::move(epoch));
  const bool is_empty = store_.status().records == 0 && has_no_records(store_, {});
  is_changed_.resize(epoch->partitions());
  buckets_.begin(epoch->partitions(), is_empty);
  schedule_.begin(std::move(epoch), is_empty);
  if (const auto opening = store_.take_opening(); opening && !is_empty) load(*opening);
  store_.set_checkpoint_notes([this] { return take_changes(); });
}

/// A stored note holds for the records that the table had before the log was replayed.
void SliceBook::load(const Store::Opening& opening) {
  const auto partitions = static_cast<std::uint32_t>(opening.roots.size());
  for (PartitionId partition; partition.value < partitions; ++partition.value) {
    const TreeCell& root = opening.roots[partition.value];
    const auto stored = store_.get(Space::meta, slices_key(partition));
    if (stored && *stored && restore(partition, root, **stored)) continue;
    if (root.records == 0 && has_no_records(store_, range_of(partition, partitions))) {
      note_empty(partition);
    }
  }
  for (const Bytes& key : opening.replayed) {
    if (is_planted("slices without replay")) break;
    const auto stored = store_.read_outline(key);
    // An outline lacks the values, so only a reading of the slice can tell its time.
    const bool is_whole = stored && !stored->is_outline;
    Write write{.key = key, .value = Bytes()};
    if (is_whole) write.value = stored->value;
    note_write(write, is_whole ? std::nullopt : std::optional(WallTime()));
  }
}

/// Returns false if the note is damaged, or describes other records. That is so after a crash
/// within a checkpoint, and after an earlier release has written to the partition.
bool SliceBook::restore(PartitionId partition, const TreeCell& root, BytesView stored) {
  if (stored.size() < sizeof(std::uint64_t)) return false;
  const BytesView body = stored.substr(0, stored.size() - sizeof(std::uint64_t));
  ByteReader reader(body);
  const bool is_known =
      ByteReader(stored.substr(body.size())).u64() == hash64(body) && reader.u8() == slices_format;
  const TreeCell described{.hash = reader.u64(), .records = reader.varint()};
  if (!is_known || (described != root && !is_planted("outdated slices"))) return false;
  buckets_.read(partition, reader);
  // A purge learns the buckets by reading the whole partition. With stored times, the purge would
  // skip most slices.
  if (buckets_.is_known(partition)) schedule_.read(partition, reader);
  return true;
}

std::vector<Write> SliceBook::take_changes() {
  std::vector<Write> out;
  for (PartitionId partition; partition.value < is_changed_.size(); ++partition.value) {
    if (std::exchange(is_changed_[partition.value], 0) == 0) continue;
    const PartitionTree* tree = store_.tree(partition);
    const TreeCell root = tree == nullptr ? TreeCell() : tree->root();
    Bytes value;
    ByteWriter writer(value);
    writer.u8(slices_format);
    writer.u64(root.hash);
    writer.varint(root.records);
    buckets_.write(partition, writer);
    schedule_.write(partition, writer);
    writer.u64(hash64(value));
    out.push_back({.space = Space::meta, .key = slices_key(partition), .value = std::move(value)});
  }
  return out;
}

void SliceBook::note_write(const Write& write, std::optional<WallTime> purge_due) {
  if (write.space != Space::records || is_changed_.empty()) return;
  note_change(partition_of_key(write.key, is_changed_.size()));
  schedule_.note_write(write, purge_due);
  if (write.value) buckets_.note_write(write.key);
}

void SliceBook::note_empty(PartitionId partition) {
  if (is_changed_.empty()) return;
  note_change(partition);
  schedule_.note_empty(partition);
  buckets_.note_empty(partition);
}

}  // namespace coterie
