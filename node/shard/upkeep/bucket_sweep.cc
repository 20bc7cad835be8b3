#include "node/shard/upkeep/bucket_sweep.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "node/common/background_budget.h"
#include "node/feed/note_format.h"
#include "node/shard/copies/key_bucket.h"
#include "storage/records/record.h"

namespace coterie {
namespace {

constexpr BytesView sweep_key = "b";
constexpr std::uint8_t sweep_format = 1;
/// One step reads at most this many records, in this many ranges and partitions.
constexpr std::size_t sweep_records = 256;
constexpr std::size_t sweep_ranges = 16;
constexpr std::size_t sweep_partitions = 64;

/// Returns the number of deleted buckets. Bucket ids are assigned consecutively, so each id that is
/// missing from the epoch belongs to a deleted bucket.
std::uint64_t deleted_buckets(const Epoch& epoch) {
  const BucketId highest = epoch.contents().highest_deleted_bucket;
  const auto left = std::ranges::count_if(
      epoch.buckets(), [highest](const Bucket& bucket) { return bucket.id <= highest; });
  return highest.value - static_cast<std::uint64_t>(left);
}

Write erasure_of(BytesView key, BytesView record) {
  const auto digest = peek_digest(key, record);
  return {.key = Bytes(key),
          .old_leaf_hash = leaf_hash(key, digest.value_or(0)),
          .replaces_damaged = !digest};
}

}  // namespace

BucketSweep::BucketSweep(const Parts& parts, ShardIndex shard)
    : parts_(parts), shard_(shard), walker_({parts_.clock, parts_.timers, parts_.store}, [this] {
        walker_.read_ahead(next_pages().ranges, [this] { step(); });
      }) {}

void BucketSweep::set_epoch(std::shared_ptr<const Epoch> epoch) {
  epoch_ = std::move(epoch);
  const std::uint64_t deleted = deleted_buckets(*epoch_);
  if (deleted == progress_.deleted) return;
  progress_ = stored_progress();
  if (progress_.deleted != deleted) progress_ = {.deleted = deleted};
  wake_after(limits::copy_tend_pause);
}

BucketSweep::Progress BucketSweep::stored_progress() const {
  const auto stored = parts_.store.get(Space::meta, sweep_key);
  if (!stored || !*stored) return {};
  ByteReader reader(**stored);
  if (reader.u8() != sweep_format) return {};
  const Progress out{
      .deleted = reader.u64(), .phase = Phase{reader.u8()}, .next_key = Bytes(reader.sized())};
  return reader.finished() && out.phase <= Phase::done ? out : Progress{};
}

BucketSlices::Chosen BucketSweep::deleted() const {
  return [this](BucketId bucket) { return epoch_->was_deleted(bucket); };
}

BucketSweep::Pages BucketSweep::next_pages() const {
  if (progress_.phase == Phase::hints) {
    // The entries of indexes lie behind all hints and notes.
    return {.ranges = {{.space = Space::hints,
                        .key = progress_.next_key,
                        .to = Bytes(feed::notes_end),
                        .records = limits::batch_writes,
                        .detail = Detail::key}},
            .next_key = {}};
  }
  const std::uint32_t partitions = epoch_->partitions();
  Pages out{.ranges = {}, .next_key = progress_.next_key};
  const PartitionId first = epoch_->partition(token_of_bound(out.next_key));
  for (PartitionId at = first; at.value < partitions; ++at.value) {
    KeyRange range = range_of(at, partitions);
    if (at.value - first.value == sweep_partitions) {
      out.next_key = std::move(range.from);
      return out;
    }
    range.from = std::max(range.from, out.next_key);
    for (auto& [keys, share] : parts_.writer.slices().buckets().stretches(at, range, deleted())) {
      out.next_key = keys.to;
      out.ranges.push_back({.key = std::move(keys.from),
                            .to = std::move(keys.to),
                            .records = sweep_records,
                            .detail = Detail::outline});
      const PartitionTree* tree = parts_.store.tree(at);
      const auto records = share * static_cast<double>(tree == nullptr ? 0 : tree->root().records);
      if (out.ranges.size() == sweep_ranges || records >= sweep_records) return out;
    }
  }
  out.next_key.clear();
  return out;
}

void BucketSweep::wake_after(Duration pause) {
  if (progress_.phase != Phase::done) walker_.wake_by(parts_.clock.now() + pause);
}

void BucketSweep::step() {
  if (progress_.phase == Phase::done) return;
  if (parts_.store.backlog() >= Backlog::clients_wait) {
    return wake_after(limits::background_pause_most);
  }
  wake_after(erase_batch() ? Duration::zero() : Duration(limits::full_retry));
}

/// Erases the next batch of keys of deleted buckets. Returns false if the batch must be retried
/// later.
bool BucketSweep::erase_batch() {
  std::vector<Write> writes;
  std::vector<Bytes> hints;
  std::size_t visited = 0;
  const auto visit = [&](BytesView key, BytesView value) {
    ++visited;
    if (progress_.phase == Phase::records) {
      if (is_of_deleted_bucket(*epoch_, key)) writes.push_back(erasure_of(key, value));
    } else if (const auto hint = transfer::decode_hint_key(key)) {
      if (is_of_deleted_bucket(*epoch_, hint->key)) hints.emplace_back(key);
    }
    return Visit::go_on;
  };
  Pages pages = next_pages();
  for (const Wanted& range : pages.ranges) {
    auto unread = visited < sweep_records ? walk_page(parts_.store, range, visit) : range.key;
    if (!unread) return false;
    if (unread->empty()) continue;
    pages.next_key = *std::move(unread);
    break;
  }
  for (const Bytes& hint : hints) {
    if (!parts_.handoff.discard(hint)) return false;
  }
  Progress next{.deleted = progress_.deleted, .phase = progress_.phase, .next_key = pages.next_key};
  if (next.next_key.empty()) next.phase = next.phase == Phase::hints ? Phase::records : Phase::done;

  Bytes state;
  ByteWriter writer(state);
  writer.u8(sweep_format);
  writer.u64(next.deleted);
  writer.u8(std::to_underlying(next.phase));
  writer.sized(next.next_key);
  writes.push_back(
      {.space = Space::meta, .key = Bytes(sweep_key), .value = state, .frees_room = true});
  if (!parts_.writer.write(writes)) return false;
  progress_ = std::move(next);
  if (progress_.phase == Phase::done) {
    parts_.writer.slices().buckets().forget(deleted());
    parts_.log.info("storage", "shard " + std::to_string(shard_.value) +
                                   " has erased the data of all deleted buckets");
  }
  return true;
}

}  // namespace coterie
