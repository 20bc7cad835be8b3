#include "storage/engine/checkpoint_parts.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "storage/counts/shard_counts.h"
#include "storage/records/key.h"

namespace coterie {

namespace {

constexpr std::array other_spaces = {Space::hints, Space::acceptors, Space::meta};

/// Sorts Merkle tree leaves by partition, depth and index. If a leaf is in the list several times,
/// only its latest version stays.
std::vector<StoredLeaf> sorted(std::vector<StoredLeaf> leaves) {
  const auto place = [](const StoredLeaf& leaf) {
    return std::tuple(leaf.partition, leaf.depth, leaf.leaf);
  };
  std::ranges::stable_sort(leaves, {}, place);
  std::vector<StoredLeaf> last;
  last.reserve(leaves.size());
  for (const auto& leaf : leaves) {
    if (!last.empty() && place(last.back()) == place(leaf)) last.pop_back();
    last.push_back(leaf);
  }
  return last;
}

}  // namespace

void CheckpointParts::begin() {
  has_begun_ = true;
  if (values_->is_allowed()) choose_kept();
  next_.record = frozen_->overlay.entries(Space::records).begin();
  leaves_ = sorted(frozen_->leaves);
  next_.counts = frozen_->counts.begin();
  next_.other = frozen_->overlay.entries(other_spaces.front()).begin();
}

/// Decides which large values stay in the log's segments. A segment stays only if values that are
/// still current fill a quarter of it. The few values of any other segment are copied.
void CheckpointParts::choose_kept() {
  if (logged_.empty()) return;
  std::map<std::pair<ValueName, LogPosition>, const LoggedValue*> places;
  for (const LoggedValue& value : logged_) {
    places[{{.space = value.space, .key = value.key}, value.position}] = &value;
  }
  std::map<std::string_view, std::uint64_t> live_bytes;
  for (const Space space : {Space::records, Space::hints}) {
    for (auto at = frozen_->overlay.entries(space).begin(); const auto* entry = at.entry();
         at.advance()) {
      if (entry->value().value_or("").size() < values_->options().large_bytes) continue;
      const ValueName name{.space = space, .key = entry->key()};
      const auto place = places.find({name, entry->position()});
      if (place == places.end()) continue;
      kept_.emplace(name, place->second);
      live_bytes[place->second->segment] += place->second->size;
    }
  }
  std::erase_if(kept_, [&](const auto& kept) {
    const LoggedValue& value = *kept.second;
    return live_bytes[value.segment] < value.segment_bytes / 4 && !values_->has_kept(value.segment);
  });
}

void CheckpointParts::add(Part& part, const Table::Entry& entry) const {
  part.entries.push_back(entry);
  const bool is_written = entry.value && !kept_.contains({.space = entry.space, .key = entry.key});
  part.bytes += entry.key.size() + (is_written ? entry.value->size() : 0);
}

bool CheckpointParts::is_full(const Part& part) const {
  if (options_.is_one_part) return false;
  return part.entries.size() + part.leaves.size() >= part_entries_ ||
         part.bytes >= options_.part_bytes;
}

/// Adds one partition's changed records and Merkle tree leaves to `part`. Each call takes the next
/// partition that has changes.
void CheckpointParts::add_partition(Part& part) {
  part.pieces += 1;
  auto partition = options_.partitions;
  if (const auto* next = next_.record.entry())
    partition = partition_of_key(next->key(), options_.partitions).value;
  if (next_.leaf < leaves_.size())
    partition = std::min(partition, leaves_[next_.leaf].partition.value);
  if (next_.counts != frozen_->counts.end() && next_.counts->first.value <= partition) {
    partition = next_.counts->first.value;
    part.counts.push_back({ShardCounts::meta_key(next_.counts->first), next_.counts->second});
    ++next_.counts;
  }
  for (; const auto* entry = next_.record.entry(); next_.record.advance()) {
    if (partition_of_key(entry->key(), options_.partitions).value != partition) break;
    add(part, {.key = entry->key(), .value = entry->value(), .is_streamed = entry->is_streamed()});
  }
  for (; next_.leaf < leaves_.size() && leaves_[next_.leaf].partition.value == partition;
       ++next_.leaf) {
    const auto& leaf = leaves_[next_.leaf];
    auto value = leaf.cell.records == 0 ? std::nullopt : std::optional(leaf.value());
    part.leaves.push_back({.key = leaf.key(), .value = std::move(value)});
  }
}

/// Adds hints, votes and meta entries to `part`. These entries are independent of each other, so a
/// part can end after any of them.
void CheckpointParts::add_others(Part& part) {
  while (next_.other_space < other_spaces.size()) {
    const auto space = other_spaces[next_.other_space];
    for (; const auto* entry = next_.other.entry(); next_.other.advance()) {
      if (is_full(part)) return;
      part.pieces += 1;
      add(part, {.space = space, .key = entry->key(), .value = entry->value()});
    }
    next_.other_space += 1;
    if (next_.other_space < other_spaces.size()) {
      next_.other = frozen_->overlay.entries(other_spaces[next_.other_space]).begin();
    }
  }
}

double CheckpointParts::progress() const {
  const auto records = frozen_->overlay.records();
  return records == 0 ? 1 : static_cast<double>(next_.moved) / static_cast<double>(records);
}

Result<void> CheckpointParts::commit_next() {
  check(!is_done_, "a checkpoint has an end");
  if (!has_begun_) begin();
  const Place from = next_;
  Part part;
  const auto has_more = [&] {
    return next_.record.entry() != nullptr || next_.leaf < leaves_.size() ||
           next_.counts != frozen_->counts.end();
  };
  const bool has_records = has_more();
  if (!has_records && !left_out_) return left_out_;
  while (has_more() && !is_full(part)) add_partition(part);
  next_.moved += part.entries.size();
  const auto leaves = std::exchange(part.leaves, {});
  for (const auto& leaf : leaves) {
    add(part, {.space = Space::trees, .key = leaf.key, .value = leaf.value});
  }
  if (!has_more() && left_out_) add_others(part);
  // ValueFiles::commit() sorts the entries of Space::meta.
  for (const auto& counts : part.counts) {
    add(part, {.space = Space::meta, .key = counts.key, .value = counts.value});
  }
  const bool is_last = !has_more() && next_.other_space == other_spaces.size();
  auto done =
      values_->commit({.entries = part.entries,
                       .position = is_last ? std::optional(frozen_->position) : std::nullopt,
                       .kept = &kept_,
                       .is_trusted = true});
  if (done && is_last) is_done_ = true;
  if (done) part_entries_ = std::min(options_.part_entries, 2 * part_entries_);
  if (done || done.error().code != ErrorCode::read_only || options_.is_one_part) return done;
  if (part.pieces > 1 && part_entries_ > 1) {
    next_ = from;
    // Partitions are not split, so a part can be far above the limit. At least halve the limit.
    part_entries_ = std::clamp<std::size_t>(part.entries.size() / 4, 1, part_entries_ / 2);
    return {};
  }
  if (!has_records) return done;
  left_out_ = std::move(done);
  return {};
}

}  // namespace coterie
