#include "storage/engine/partition_sizes.h"

#include <algorithm>
#include <cstddef>
#include <numeric>
#include <span>
#include <utility>

#include "base/limits.h"
#include "storage/engine/size_limits.h"
#include "storage/engine/stored_sizes.h"
#include "storage/runs/run_file.h"

namespace coterie {
namespace {

/// The usual size of the reference that the table holds in place of a large value.
constexpr std::size_t usual_reference_bytes = 64;
constexpr BytesView sizes_key = "store/sizes";

/// Returns `bytes * part / whole` without an overflow, or 0 if `whole` is 0.
std::uint64_t share_of_bytes(std::uint64_t bytes, std::uint64_t part, std::uint64_t whole) {
  if (whole == 0) return 0;
  const double share = static_cast<double>(part) / static_cast<double>(whole);
  return static_cast<std::uint64_t>(static_cast<double>(bytes) * share);
}

}  // namespace

PartitionSizes::PartitionSizes(const LogStoreParts& parts, Store& store, const ShardData& data,
                               const Checkpointer& checkpointer, std::shared_ptr<ValueFiles> files,
                               std::function<void()> on_read)
    : parts_(parts),
      data_(data),
      checkpointer_(checkpointer),
      files_(std::move(files)),
      on_read_(std::move(on_read)),
      tallies_(files_->options().partitions),
      walker_(
          {parts.clock, parts.timers, store}, [this] { step(); }, limits::request_deadline_default),
      count_timer_(parts.timers, [this] { count_next_file(); }) {}

void PartitionSizes::stop() {
  lifeline_.cut();
  walker_.stop();
  count_timer_.cancel();
}

/// The log, or an earlier release, may have added records since. A sample still counts unless they
/// are many.
void PartitionSizes::load() {
  const auto stored = parts_.table.get(Space::meta, sizes_key);
  if (!stored || !*stored) return;
  for (const auto& [partition, known, bytes, changes] : decode_sizes(**stored)) {
    if (partition >= tallies_.size()) return;
    const auto records = data_.root_of(PartitionId{static_cast<std::uint32_t>(partition)}).records;
    const auto [fewer, more] = std::minmax(records, known);
    if (more - fewer > fewer / limits::size_stale_share) continue;
    tallies_[partition] = {.known = {records, share_of_bytes(bytes, records, known)},
                           .changes = changes + more - fewer,
                           .sampled_at = parts_.clock.now()};
  }
}

std::optional<Write> PartitionSizes::take_note() {
  if (!std::exchange(is_changed_, false)) return std::nullopt;
  std::vector<StoredSize> sizes;
  for (PartitionId partition{0}; partition.value < tallies_.size(); ++partition.value) {
    const Tally& tally = tallies_[partition.value];
    const std::uint64_t records = std::min(data_.root_of(partition).records, tally.known.records);
    if (records == 0) continue;
    sizes.push_back({.partition = partition.value,
                     .records = records,
                     .bytes = share_of_bytes(tally.known.bytes, records, tally.known.records),
                     .changes = tally.changes});
  }
  return Write{.space = Space::meta, .key = Bytes(sizes_key), .value = encode_sizes(sizes)};
}

bool PartitionSizes::is_large(BytesView stored) const {
  return stored.size() >= files_->options().large_bytes && files_->is_allowed();
}

void PartitionSizes::on_write(const Write& write) {
  if (write.space != Space::records) return;
  is_changed_ = true;
  Tally& tally = tallies_[data_.trees().partition_of(write.key).value];
  if (tally.overlay_value_bytes != 0) {
    const OverlayEntry* old = data_.active().find(Space::records, write.key);
    const BytesView replaced = old != nullptr ? old->value().value_or("") : "";
    if (is_large(replaced))
      tally.overlay_value_bytes -=
          std::min<std::uint64_t>(tally.overlay_value_bytes, replaced.size());
  }
  BytesView value = write.value ? BytesView(*write.value) : BytesView();
  if (is_large(value)) {
    tally.overlay_value_bytes += value.size();
    value = value.substr(0, usual_reference_bytes);
  }
  if (write.value && write.old_leaf_hash == 0 && !write.replaces_damaged) {
    tally.known.records += 1;
    tally.known.bytes += runs::entry_bytes({write.key, value});
  } else {
    tally.changes += 1;
  }
}

void PartitionSizes::on_freeze() {
  for (PartitionId partition{0}; partition.value < tallies_.size(); ++partition.value) {
    Tally& tally = tallies_[partition.value];
    tally.frozen_value_bytes = value_bytes(partition);
    tally.overlay_value_bytes = 0;
  }
}

void PartitionSizes::on_drop(PartitionId partition) {
  tallies_[partition.value] = {};
  is_changed_ = true;
  if (!sample_ || sample_->partition != partition) return;
  sample_.reset();
  walker_.cancel();
}

std::uint64_t PartitionSizes::value_bytes(PartitionId partition) const {
  const Tally& tally = tallies_[partition.value];
  return tally.overlay_value_bytes + (checkpointer_.frozen() != nullptr
                                          ? tally.frozen_value_bytes
                                          : files_->shares().bytes_of(partition));
}

bool PartitionSizes::is_stale(const Tally& tally, std::uint64_t records) const {
  if (tally.known.records < records) return true;
  if (tally.changes == 0) return false;
  const bool has_many = tally.changes >= records / limits::size_stale_share;
  return parts_.clock.now() >=
         tally.sampled_at + (has_many ? limits::size_fresh_age : limits::size_stale_age);
}

std::vector<PartitionBytes> PartitionSizes::report() {
  const ShardTrees& trees = data_.trees();
  const std::uint64_t table_bytes = parts_.table.used_bytes();
  const std::uint64_t uncounted_bytes = files_->shares().uncounted_bytes();
  std::vector<PartitionBytes> out;
  for (PartitionId partition{0}; partition.value < tallies_.size(); ++partition.value) {
    const PartitionTree* tree = trees.tree(partition);
    const std::uint64_t records = tree != nullptr ? tree->root().records : 0;
    Tally& tally = tallies_[partition.value];
    const bool is_sampling = sample_ && sample_->partition == partition;
    if (!is_sampling && is_stale(tally, records)) stale_.insert(partition);
    if (records == 0) continue;
    // Soon after a start, the shard's means stand in for what has not been measured yet.
    const std::uint64_t known = std::min(records, tally.known.records);
    out.push_back({partition, share_of_bytes(tally.known.bytes, known, tally.known.records) +
                                  share_of_bytes(table_bytes, records - known, trees.records()) +
                                  share_of_bytes(uncounted_bytes, records, trees.records()) +
                                  value_bytes(partition)});
  }
  if (lifeline_.is_cut()) return out;
  if (!stale_.empty()) walker_.wake_after(limits::size_step_pause);
  if (uncounted_bytes != 0 && !std::exchange(has_begun_counting_, true)) count_next_file();
  return out;
}

void PartitionSizes::step() {
  if (!sample_) begin_sample();
  if (sample_) walker_.read_ahead(next_leaves(), [this] { read_leaves(); });
}

void PartitionSizes::begin_sample() {
  if (stale_.empty()) return;
  // Partitions take turns, because under heavy writes all of them are stale most of the time.
  auto next = stale_.upper_bound(last_sampled_);
  last_sampled_ = stale_.extract(next != stale_.end() ? next : stale_.begin()).value();
  Tally& tally = tallies_[last_sampled_.value];
  tally.changes = 0;
  tally.sampled_at = parts_.clock.now();
  sample_ = Sample{.partition = last_sampled_, .unread = {}, .known_before = tally.known};
  if (const PartitionTree* tree = data_.trees().tree(last_sampled_)) {
    sample_->unread = sample_leaves(*tree);
    sample_->records = tree->root().records;
  }
}

/// Describes what the next step reads, from the end of `unread`.
std::vector<Wanted> PartitionSizes::next_leaves() const {
  std::vector<Wanted> out;
  std::uint64_t records = 0;
  for (auto leaf = sample_->unread.rbegin(); leaf != sample_->unread.rend(); ++leaf) {
    if (records >= limits::size_step_records || out.size() == limits::size_step_leaves) break;
    out.push_back({.key = leaf->range.from,
                   .to = leaf->range.to,
                   .records = std::min(leaf->records, limits::size_leaf_records),
                   .bytes = limits::scan_page_bytes,
                   .detail = Detail::key});
    records += out.back().records;
  }
  return out;
}

void PartitionSizes::read_leaves() {
  walker_.wake_after(limits::size_step_pause);
  on_read_();
  std::uint64_t bytes = 0;
  for (auto left = next_leaves().size(); left > 0 && bytes < limits::scan_page_bytes; --left) {
    // A damaged leaf is left out. The other leaves then stand for it.
    bytes += read_leaf(sample_->unread.back()).value_or(0);
    sample_->unread.pop_back();
  }
  if (sample_->unread.empty()) end_sample();
}

/// Adds a leaf to the sample, and returns the size of the entries that it has read.
Result<std::uint64_t> PartitionSizes::read_leaf(const SampledLeaf& leaf) {
  const std::uint64_t most = std::min(leaf.records, limits::size_leaf_records);
  std::vector<std::uint64_t> sizes;
  sizes.reserve(most);
  std::uint64_t bytes = 0;
  auto scanned = data_.scan_stored(leaf.range, [&](BytesView key, BytesView stored) {
    // A large value in the table itself has not been counted.
    const bool is_counted = is_large(stored) && data_.is_in_memory(Space::records, key);
    if (is_counted) stored = stored.substr(0, usual_reference_bytes);
    bytes += sizes.emplace_back(runs::entry_bytes({key, stored}));
    return sizes.size() < most && bytes < limits::scan_page_bytes;
  });
  if (!scanned) return std::unexpected(std::move(scanned).error());
  if (sizes.empty()) return 0;
  // A crowded leaf may begin with other partition keys, so only the later half predicts the rest.
  const auto later = std::span(sizes).subspan(sizes.size() / 2);
  const std::uint64_t rest = share_of_bytes(std::reduce(later.begin(), later.end()),
                                            leaf.records - sizes.size(), later.size());
  sample_->weight += leaf.weight;
  sample_->bytes +=
      leaf.weight * static_cast<double>(bytes + rest) / static_cast<double>(leaf.records);
  return bytes;
}

void PartitionSizes::end_sample() {
  const Sample sample = *std::exchange(sample_, std::nullopt);
  if (sample.weight == 0 && sample.records != 0) return;
  const double mean = sample.weight == 0 ? 0 : sample.bytes / sample.weight;
  is_changed_ = true;
  // The records that were added during the sample stay in `known`.
  Entries& known = tallies_[sample.partition.value].known;
  known.records = known.records - sample.known_before.records + sample.records;
  known.bytes = known.bytes - sample.known_before.bytes +
                static_cast<std::uint64_t>(mean * static_cast<double>(sample.records));
}

void PartitionSizes::count_next_file() {
  auto values = std::make_shared<std::optional<std::size_t>>();
  parts_.checkpoint.submit(
      [files = files_, values] { *values = files->count_next_file(); },
      lifeline_.guard([this, values] {
        if (!*values) return;
        count_timer_.start(limits::size_step_pause +
                           limits::size_value_pause * static_cast<int>(**values));
      }));
}

}  // namespace coterie
