#include "node/index/index_steps.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "base/planted.h"
#include "storage/counts/shard_counts.h"
#include "storage/records/record.h"
#include "storage/walker.h"

namespace coterie::index {
namespace {

/// Comparing an entry with one term takes about as long as reading this many bytes of a record.
constexpr std::size_t term_cost_bytes = 256;

/// Returns true if the record exists, and has a large list of terms.
bool has_long_list(const Store& store, const KeptIndex& index, BytesView key) {
  if (key.empty()) return false;
  const auto list = store.read(Space::hints, index.list_key(key));
  if (!list || list->value.value_or("").size() < limits::large_value_bytes) return false;
  const auto record = store.read_outline(key);
  return record && record->value;
}

/// After a failed step, the other indexes get so many turns. The disk may be full, and a drop may
/// help.
constexpr std::uint64_t turns_after_failure = 1000;

bool reads_records(Phase phase) {
  return phase == Phase::building || phase == Phase::rewriting;
}

Result<bool> has_part_of_register(const Store& store, BytesView key) {
  bool is_found = false;
  const auto done = store.scan(Space::records, key, end_of_prefix(key), [&](BytesView, BytesView) {
    is_found = true;
    return false;
  });
  if (!done) return std::unexpected(done.error());
  return is_found;
}

}  // namespace

/// Builds and drops take turns: a build may need the space of a dropped index, but the indexes of
/// an emptied bucket should answer soon. Scrubs go last.
KeptIndex* IndexSteps::next_index() const {
  const auto place = [](const KeptIndex& index) {
    return index.is_built() ? UINT64_MAX : index.turn;
  };
  KeptIndex* next = nullptr;
  for (auto& [id, index] : parts_.indexes.kept()) {
    if (index.progress.phase == Phase::ready) continue;
    const bool waits_for_eraser =
        index.is_built() && index.watch != nullptr && index.watch->is_crowded();
    if (waits_for_eraser) continue;
    if (next == nullptr || place(index) < place(*next)) next = &index;
  }
  return next;
}

Wanted IndexSteps::range_of_step(const KeptIndex& index) const {
  const Progress& progress = index.progress;
  if (!reads_records(progress.phase)) {
    const bool is_erasing = progress.phase == Phase::erasing;
    KeyRange keys = keys_of(progress.id);
    return {.space = Space::hints,
            .key = std::max(keys.from, progress.next_key),
            .to = std::move(keys.to),
            .records = is_erasing ? limits::batch_writes : limits::index_step_records,
            .detail = is_erasing ? Detail::key : Detail::whole};
  }
  const ShardCounts* counts = parts_.store.counts();
  const auto is_barren = [&](PartitionId partition) {
    // The counts know nothing of locks, or of the pages that a root hides.
    return counts != nullptr && index.watch == nullptr &&
           !counts->may_have_values(partition, progress.bucket);
  };
  PartitionId first = partition_of_key(progress.next_key, partitions_);
  while (first.value + 1 < partitions_ && is_barren(first)) ++first.value;
  return {.key = std::max(range_of(first, partitions_).from, progress.next_key),
          .records = limits::index_step_records,
          .detail = Detail::outline};
}

Result<IndexSteps::Batch> IndexSteps::read_batch(const KeptIndex& index) const {
  const Progress& progress = index.progress;
  Batch out;
  const auto visit = [&](BytesView key, BytesView value) {
    if (reads_records(progress.phase) && bucket_of_key(key) != progress.bucket) return Visit::go_on;
    if (progress.phase == Phase::weeding) {
      if (section_of(key) == Section::secret || section_of(key) == Section::marks)
        return Visit::go_on;
      out.records.push_back(section_of(key) == Section::lists
                                ? Bytes(key.substr(prefix_bytes))
                                : key_in_entry(key, value, progress.bucket).value_or(""));
    }
    out.keys.emplace_back(key);
    return Visit::go_on;
  };
  const auto next = walk_page(parts_.store, range_of_step(index), visit);
  if (!next) return std::unexpected(next.error());
  out.next_key = *next;
  return out;
}

std::vector<Wanted> IndexSteps::wanted_range() {
  const KeptIndex* index = next_index();
  if (index == nullptr) return {};
  return {range_of_step(*index)};
}

std::vector<Wanted> IndexSteps::wanted_records() {
  const KeptIndex* index = next_index();
  std::vector<Wanted> out;
  if (index == nullptr || index->progress.phase == Phase::erasing) return out;
  auto batch = read_batch(*index);
  if (!batch) return out;
  for (Bytes& key : index->progress.phase == Phase::weeding ? batch->records : batch->keys) {
    if (index->watch != nullptr && index->progress.phase == Phase::weeding)
      key.resize(register_of(key).size());
    if (!key.empty()) out.push_back({.key = std::move(key)});
  }
  return out;
}

/// Reads a record, and returns its terms. Sets `listed_version` if the record is large.
Result<Terms> IndexSteps::terms_of(const KeptIndex& index, BytesView key,
                                   std::optional<std::uint64_t>& listed_version) {
  const auto stored = parts_.store.read(Space::records, key);
  if (!stored) return std::unexpected(stored.error());
  if (!stored->value) return Terms();
  const auto record = decode_record(key, *stored->value);
  if (!record) {
    // Until the record is repaired, this copy must not tell a query that it has no match.
    parts_.on_damage(key);
    return Terms{.all = {Bytes()}, .has_value = true};
  }
  if (stored->value->size() >= limits::large_value_bytes) {
    listed_version = leaf_hash(key, digest(*record));
  }
  const std::array definitions = {index.definition};
  bytes_read_ += stored->value->size();
  return std::move(parts_.indexes.reader().terms_of(*record, *index.bucket, definitions).front());
}

Result<void> IndexSteps::write_entries(KeptIndex& index, Batch& batch, std::vector<Write>& out) {
  for (const Bytes& key : batch.keys) {
    if (out.size() >= limits::index_step_entries || bytes_read_ >= limits::scan_page_bytes) {
      batch.next_key = key;
      break;
    }
    std::optional<std::uint64_t> version;
    const auto terms = terms_of(index, key, version);
    if (!terms) return std::unexpected(terms.error());
    add_entry_writes(index, {key, {}, *terms, version.has_value(), version.value_or(0)}, out);
    index.progress.passed += index.counts_of(key, *terms);
    if (terms->flaw() != Flaw::none) index.note_flaw(key, terms->flaw());
  }
  return {};
}

Result<void> IndexSteps::weed(const KeptIndex& index, Batch& batch, std::vector<Write>& out) {
  for (std::size_t i = 0; i < batch.keys.size(); ++i) {
    const Bytes& key = batch.keys[i];
    const Bytes& record = batch.records[i];
    if (bytes_read_ >= limits::scan_page_bytes) {
      batch.next_key = key;
      break;
    }
    // Parsing a record with very many terms for each of them would take too long.
    if (section_of(key) == Section::entries && has_long_list(parts_.store, index, record)) {
      bytes_read_ += limits::large_value_bytes;
      continue;
    }
    std::optional<std::uint64_t> version;
    const auto terms = record.empty() ? Terms() : terms_of(index, record, version);
    if (!terms) return std::unexpected(terms.error());
    bytes_read_ += terms->all.size() * term_cost_bytes;
    const Bytes tail = record.empty() ? Bytes() : tail_of(record);
    const auto is_this = [&](const Bytes& term) { return index.entry_key(term, tail) == key; };
    const bool is_needed = section_of(key) == Section::lists
                               ? version.has_value()
                               : std::ranges::any_of(terms->all, is_this);
    // Keep the entries of a damaged record, because a later read of it may succeed.
    if (!is_needed && !terms->is_wide()) out.push_back({.space = Space::hints, .key = key});
  }
  return {};
}

Result<void> IndexSteps::list_pages(KeptIndex& index, Batch& batch, std::vector<Write>& out) {
  StoredPages& stored = parts_.indexes.pages();
  const std::size_t most_read = stored.bytes_read() + limits::scan_page_bytes;
  for (const Bytes& key : batch.keys) {
    if (out.size() >= limits::index_step_entries ||
        stored.bytes_read() + bytes_read_ >= most_read) {
      batch.next_key = key;
      break;
    }
    const auto page = parts_.store.get(Space::records, key);
    if (!page) return std::unexpected(page.error());
    if (!*page) continue;
    if (auto sound = check_register(key, **page); !sound) {
      parts_.on_damage(key);
      // The build cannot name the records of this page, so it waits for the repair.
      if (!index.is_built() && !is_planted("build passes damage"))
        return std::unexpected(sound.error());
    }
    bytes_read_ += (*page)->size();
    const PageWrite found{
        .key = key, .before = {}, .after = **page, .reason = PageWrite::Reason::build};
    const RegisterDraft& draft = drafts_.emplace_back(std::move(
        draft_register(found, stored, std::array{&index}, parts_.indexes.reader()).front()));
    draft.add_writes(out);
    index.progress.passed += draft.change;
  }
  std::ranges::sort(out, {}, &Write::key);
  out.erase(std::ranges::unique(out, {}, &Write::key).begin(), out.end());
  return {};
}

Result<void> IndexSteps::weed_registers(KeptIndex& index, Batch& batch, std::vector<Write>& out) {
  StoredPages& stored = parts_.indexes.pages();
  const std::size_t most_read = stored.bytes_read() + limits::scan_page_bytes;
  for (std::size_t i = 0; i < batch.keys.size(); ++i) {
    const Bytes& key = batch.keys[i];
    const BytesView record = batch.records[i];
    if (stored.bytes_read() + bytes_read_ >= most_read) {
      batch.next_key = key;
      break;
    }
    const BytesView root = register_of(record);
    const auto value =
        record.empty() ? std::nullopt : own_value(root, record.substr(root.size()), stored);
    const auto needed = entries_for(index, record, value, parts_.indexes.reader());
    bytes_read_ += needed.size() * term_cost_bytes;
    if (std::ranges::binary_search(needed, key)) continue;
    // A copy without any part of the register has no vote that the entry could stand for.
    const Result<bool> is_here = record.empty() ? false : has_part_of_register(parts_.store, root);
    if (!is_here) return std::unexpected(is_here.error());
    if (*is_here) {
      index.watch->suspect(record, key);
    } else {
      out.push_back({.space = Space::hints, .key = key});
    }
  }
  return {};
}

void IndexSteps::end_phase(KeptIndex& index, std::vector<Write>& out) const {
  Progress& progress = index.progress;
  if (reads_records(progress.phase)) progress.counts = progress.passed;
  progress.passed = {};
  progress.is_outdated = false;
  if (progress.phase != Phase::erasing) {
    progress.phase = progress.phase == Phase::rewriting ? Phase::weeding : Phase::ready;
    return;
  }
  if (progress.is_dropped) return;
  progress.phase = Phase::building;
  parts_.indexes.pages().forget_root();  // the index has not followed the writes
  if (index.bucket->is_linearizable()) index.watch = std::make_shared<RegisterWatch>();
  index.secret.clear();
  if (index.definition->form != TermForm::hashed) return;
  std::array<unsigned char, secret_bytes> secret{};
  parts_.fill(secret);
  index.secret.assign(secret.begin(), secret.end());
  // The batch may also erase the old secret, and must not name a key twice.
  const Bytes key = prefix_of(progress.id, Section::secret);
  std::erase_if(out, [&key](const Write& write) { return write.key == key; });
  out.push_back(
      {.space = Space::hints, .key = key, .value = encode_secret(index.secret, progress.id)});
}

Result<void> IndexSteps::step() {
  KeptIndex* index = next_index();
  if (index == nullptr) return {};
  KeptIndex next = *index;
  next.turn = ++turns_;
  index->turn = turns_ + turns_after_failure;  // `next` replaces this after a success
  auto batch = read_batch(*index);
  if (!batch) return std::unexpected(batch.error());
  const Phase phase = next.progress.phase;
  std::vector<Write> writes;
  Result<void> done;
  bytes_read_ = 0;
  drafts_.clear();
  if (phase == Phase::erasing) {
    for (Bytes& key : batch->keys) writes.push_back({.space = Space::hints, .key = std::move(key)});
  } else if (next.watch != nullptr) {
    done = reads_records(phase) ? list_pages(next, *batch, writes)
                                : weed_registers(next, *batch, writes);
  } else {
    done = reads_records(phase) ? write_entries(next, *batch, writes) : weed(next, *batch, writes);
  }
  if (!done) return done;
  next.progress.next_key = batch->next_key;
  if (batch->next_key.empty()) end_phase(next, writes);
  const bool is_gone = batch->next_key.empty() && next.progress.is_dropped;
  writes.push_back(next.progress_write());
  if (is_gone) writes.back().value.reset();
  if (auto stored = parts_.store.append(writes); !stored) return std::unexpected(stored.error());
  for (const RegisterDraft& draft : drafts_) draft.confirm(next);
  next.is_unsaved = false;
  next.unsaved_bytes = 0;
  *index = next;
  if (phase == Phase::building && next.is_built()) {
    parts_.tell("has built the index " + next.progress.name);
  }
  if (is_gone) {
    parts_.tell("has erased the index " + next.progress.name);
    parts_.indexes.kept().erase(next.progress.id);
  }
  return {};
}

}  // namespace coterie::index
