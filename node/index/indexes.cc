#include "node/index/indexes.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <utility>

#include "base/codec.h"
#include "base/planted.h"
#include "storage/counts/shard_counts.h"
#include "storage/records/record.h"

namespace coterie::index {
namespace {

/// A query that meets a build tells its client to wait this long.
constexpr std::uint32_t build_retry_ms = 1000;

/// Tokens are spread evenly, so the next key says how far a build has come.
double progress_of(const KeptIndex& index) {
  if (index.progress.phase != Phase::building && !index.progress.is_outdated)
    return index.is_built() ? 1 : 0;
  const Bytes token = index.progress.next_key + Bytes(sizeof(std::uint64_t), '\0');
  return std::ldexp(static_cast<double>(ByteReader(token).u64_sorted()), -64);
}

/// Returns true if a crash would leave the size of the index wrong by more than 1 KiB and by more
/// than 1 %. Size limits depend on that figure, and only a scrub corrects it.
bool has_drifted(const KeptIndex& index) {
  return std::abs(index.unsaved_bytes) > std::max<std::int64_t>(1024, index.counts().bytes / 100);
}

}  // namespace

void add_entry_writes(const KeptIndex& index, const EntryChange& change, std::vector<Write>& out) {
  const bool has_same_value = change.before.expires_ms == change.after.expires_ms;
  if (change.before.all != change.after.all || !has_same_value) {
    const Bytes tail = tail_of(change.key);
    for (const Bytes& term : change.before.all) {
      if (std::ranges::binary_search(change.after.all, term)) continue;
      out.push_back({.space = Space::hints, .key = index.entry_key(term, tail)});
    }
    for (const Bytes& term : change.after.all) {
      if (has_same_value && std::ranges::binary_search(change.before.all, term)) continue;
      out.push_back({.space = Space::hints,
                     .key = index.entry_key(term, tail),
                     .value = entry_value_of(change.key, change.after.expires_ms)});
    }
  }
  if (!change.needs_list) return;
  out.push_back({.space = Space::hints,
                 .key = index.list_key(change.key),
                 .value = encode_term_list(change.after, change.version)});
}

/// Finds the indexes of the last run. An index that may lack entries is built anew.
void Indexes::load() {
  const StoreStatus store = store_.status();
  encrypts_ = store.encryption != Encryption::off;
  // If a part of the log was lost, entries may be missing that a newer version of a record needs.
  bool has_loss = std::ranges::any_of(
      store.damaged, [this](PartitionId partition) { return epoch_->holds(self_, partition); });
  const auto take_loss = [&has_loss](BytesView /*key*/, BytesView /*value*/) {
    has_loss = true;
    return false;
  };
  const auto take = [this](BytesView key, BytesView value) {
    Progress progress = decode_progress(key, value);
    KeptIndex& index = kept_[progress.id];
    // The new format must be stored before any new entry, so that 0.4 would build the index anew.
    index.is_unsaved = progress.is_outdated;
    index.progress = std::move(progress);
    return true;
  };
  const KeyRange keys = progress_keys();
  if (!store_.scan(Space::meta, lost_hints_key, end_of_prefix(lost_hints_key), take_loss) ||
      !store_.scan(Space::meta, keys.from, keys.to, take)) {
    has_loss = true;
  }
  if (!has_loss || is_planted("index ignores loss")) return;
  for (auto& [id, index] : kept_) index.begin_erasing();
}

void Indexes::adopt(const Bucket& bucket, const Index& definition) {
  KeptIndex& index = kept_[definition.id];
  index.bucket = &bucket;
  index.definition = &definition;
  of_buckets_[bucket.id].push_back(&index);
  const Progress before = index.progress;
  index.progress.id = definition.id;
  index.progress.bucket = bucket.id;
  index.progress.name = definition.name + " of the bucket " + bucket.name;
  index.progress.is_dropped = false;
  index.is_unsaved = index.is_unsaved || index.progress != before;
  if (bucket.is_linearizable() && index.watch == nullptr &&
      index.progress.phase != Phase::erasing && !begin_watch(index, store_)) {
    index.begin_erasing();
  }
  if (definition.form != TermForm::hashed || !index.secret.empty() ||
      index.progress.phase == Phase::erasing) {
    return;
  }
  const auto stored = store_.get(Space::hints, prefix_of(definition.id, Section::secret));
  if (stored && *stored) index.secret = decode_secret(**stored, definition.id).value_or("");
  if (index.secret.size() != secret_bytes) index.begin_erasing();
}

void Indexes::set_epoch(std::shared_ptr<const Epoch> epoch) {
  const bool is_first = std::exchange(epoch_, std::move(epoch)) == nullptr;
  if (is_first) load();
  pages_.forget_root();
  of_buckets_.clear();
  for (auto& [id, index] : kept_) {
    index.bucket = nullptr;
    index.definition = nullptr;
  }
  for (const Bucket& bucket : epoch_->buckets()) {
    for (const Index& definition : bucket.indexes) {
      if (!is_blocked(definition)) adopt(bucket, definition);
    }
  }
  for (auto& [id, index] : kept_) {
    if (index.definition != nullptr) continue;
    if (!std::exchange(index.progress.is_dropped, true)) index.begin_erasing();
  }
  // Record in the log that an index is no longer updated. This must happen before the next write.
  save();
  if (!kept_.empty() && on_work_) on_work_();
}

Result<void> Indexes::check_value(BytesView key, BytesView value) {
  const Bucket* bucket = epoch_->bucket(bucket_of_key(key));
  if (bucket == nullptr || bucket->indexes.empty()) return {};
  return reader_.check_value(value, *bucket);
}

void Indexes::draft(std::span<const Write> writes, std::vector<Write>& out) {
  drafted_.clear();
  drafted_registers_.clear();
  const std::size_t first = out.size();
  for (const Write& write : writes) {
    if (write.space != Space::records) continue;
    const auto found = of_buckets_.find(bucket_of_key(write.key));
    if (found == of_buckets_.end()) continue;
    following_.clear();
    definitions_.clear();
    for (KeptIndex* index : found->second) {
      if (!index->follows_writes()) continue;
      following_.push_back(index);
      definitions_.push_back(index->definition);
    }
    if (following_.empty()) continue;
    const bool is_page = following_.front()->bucket->is_linearizable();
    is_page ? draft_page(write, following_, out) : draft(write, following_, out);
  }
  if (!drafted_registers_.empty() && writes.size() > 1) {
    // A root and its page may have the same record, and a batch must not name a key twice.
    const auto entries = std::span(out).subspan(first);
    std::ranges::stable_sort(entries, {}, &Write::key);
    out.resize(out.size() - std::ranges::unique(entries, {}, &Write::key).size());
  }
  // If the store accepts a record, it must also accept its entries, even when it is nearly full.
  for (Write& write : std::span(out).subspan(first)) write.frees_room = true;
}

/// Returns the terms for which the old record has entries. If they are unknown, they count as none:
/// all new entries are then written, and the old ones stay until the next scrub.
std::vector<Terms> Indexes::terms_before(const Write& write, std::span<KeptIndex* const> indexes,
                                         bool& has_lists) {
  has_lists = write.replaces_damaged;
  std::vector<Terms> out(indexes.size());
  if (write.old_leaf_hash == 0 || write.replaces_damaged) return out;
  const auto stored = store_.read_outline(write.key);
  if (!stored || !stored->value) return out;
  has_lists = stored->is_outline || stored->value->size() >= limits::large_value_bytes;
  if (!has_lists) {
    const auto record = decode_record(write.key, *stored->value);
    return record ? reader_.terms_of(*record, *indexes[0]->bucket, definitions_) : out;
  }
  for (std::size_t i = 0; i < indexes.size(); ++i) {
    const auto list = store_.read(Space::hints, indexes[i]->list_key(write.key));
    if (!list || !list->value) continue;
    out[i] = decode_term_list(*list->value, write.old_leaf_hash).value_or(Terms());
  }
  return out;
}

void Indexes::draft(const Write& write, std::span<KeptIndex* const> indexes,
                    std::vector<Write>& out) {
  bool had_lists = false;
  const std::vector<Terms> before = terms_before(write, indexes, had_lists);
  const auto record = write.value ? decode_checked_record(*write.value) : Record();
  const std::vector<Terms> after =
      record ? reader_.terms_of(*record, *indexes[0]->bucket, definitions_)
             : std::vector<Terms>(indexes.size(), {.all = {Bytes()}, .has_value = true});
  const bool is_large = write.value && write.value->size() >= limits::large_value_bytes;
  for (std::size_t i = 0; i < indexes.size(); ++i) {
    KeptIndex& index = *indexes[i];
    if (write.replaces_damaged && !after[i].is_wide()) {
      out.push_back({.space = Space::hints, .key = index.entry_key({}, tail_of(write.key))});
    }
    if (had_lists && !is_large) {
      out.push_back({.space = Space::hints, .key = index.list_key(write.key)});
    }
    const bool leaves_entries = !write.value && out.size() > limits::index_erasures_a_batch;
    if (!leaves_entries) {
      add_entry_writes(index, {write.key, before[i], after[i], is_large, write.new_leaf_hash}, out);
    }
    Counts change = index.counts_of(write.key, after[i]);
    change -= index.counts_of(write.key, before[i]);
    if (change == Counts()) continue;
    const bool has_flaw = before[i].flaw() != Flaw::none || after[i].flaw() != Flaw::none;
    drafted_.push_back({&index, change, write.key < index.progress.next_key, leaves_entries,
                        has_flaw ? write.key : Bytes(), after[i].flaw()});
  }
}

void Indexes::draft_page(const Write& write, std::span<KeptIndex* const> indexes,
                         std::vector<Write>& out) {
  const bool is_promise = write.old_leaf_hash == write.new_leaf_hash && !write.replaces_damaged;
  if (is_promise && write.value) return;
  has_drafted_root_ = has_drafted_root_ || write.key == register_of(write.key);
  const Bytes before = write.old_leaf_hash == 0 ? Bytes() : pages_.get(write.key);
  const bool is_building = !std::ranges::all_of(indexes, &KeptIndex::is_built);
  auto drafts = draft_register(
      {.key = write.key,
       .before = before,
       .after = write.value ? BytesView(*write.value) : BytesView(),
       .reason = is_building ? PageWrite::Reason::write_in_build : PageWrite::Reason::write},
      pages_, indexes, reader_);
  for (std::size_t i = 0; i < indexes.size(); ++i) {
    RegisterDraft& made = drafts[i];
    // A write without a value erases this node's copy. A scrub erases its entries later.
    const bool leaves_entries = !write.value && made.change != Counts();
    if (!write.value) {
      std::erase_if(made.suspected,
                    [](const auto& each) { return section_of(each.second) != Section::marks; });
      made.added.clear();
      // A root that is erased says nothing about the outcome of its lock.
      if (made.erased_mark)
        made.suspected.push_back(*std::exchange(made.erased_mark, std::nullopt));
    }
    made.add_writes(out);
    if (leaves_entries && !indexes[i]->is_built()) indexes[i]->watch->has_forgotten_suspects = true;
    // The damaged root may have had a lock.
    if (write.replaces_damaged) {
      for (const auto& [mark, key] : indexes[i]->watch->marks) {
        if (key == write.key) made.suspected.emplace_back(key, mark);
      }
    }
    if (made.change != Counts()) {
      drafted_.push_back(
          {indexes[i], made.change, write.key < indexes[i]->progress.next_key, leaves_entries});
    }
    drafted_registers_.push_back({indexes[i], std::move(made)});
  }
}

void Indexes::confirm() {
  if (std::exchange(has_drafted_root_, false)) pages_.forget_root();
  for (const auto& [index, made] : drafted_registers_) {
    const bool had_suspects = index->watch->suspects.waiting() > 0;
    made.confirm(*index);
    if (!had_suspects && !made.suspected.empty() && on_work_) on_work_();
  }
  drafted_registers_.clear();
  bool must_save = false;
  for (const auto& [index, change, is_passed, leaves_entries, flawed_key, flaw] : drafted_) {
    if (!flawed_key.empty()) index->note_flaw(flawed_key, flaw);
    index->progress.counts += change;
    // An earlier write of this batch may have begun a new scrub, which has passed no key yet.
    if (is_passed && !index->progress.next_key.empty()) index->progress.passed += change;
    index->unsaved_bytes += change.bytes;
    note_unsaved(*index);
    must_save = must_save || leaves_entries || has_drifted(*index);
    if (!leaves_entries) continue;
    index->begin_scrub();
    if (on_work_) on_work_();
  }
  drafted_.clear();
  if (must_save) save();
}

bool Indexes::may_have_values(PartitionId partition, BucketId bucket) const {
  const ShardCounts* counts = store_.counts();
  return counts == nullptr || counts->may_have_values(partition, bucket);
}

bool Indexes::may_list(PartitionId partition) const {
  return std::ranges::any_of(
      of_buckets_, [&](const auto& entry) { return may_have_values(partition, entry.first); });
}

void Indexes::note_drop(PartitionId partition) {
  pages_.forget_root();
  if (!may_list(partition)) return;
  for (const auto& [bucket, indexes] : of_buckets_) {
    if (!may_have_values(partition, bucket)) continue;
    for (KeptIndex* index : indexes) {
      if (index->progress.phase == Phase::building) index->begin_erasing();
      index->begin_scrub();
    }
  }
  save();
  if (on_work_) on_work_();
}

void Indexes::note_unsaved(KeptIndex& index) {
  if (!std::exchange(index.is_unsaved, true) && on_work_) on_work_();
}

Result<void> Indexes::read(const wire::IndexScan& scan, KeptIndex::Page& out) {
  const auto node = [this] { return "node " + short_name(self_); };
  const auto found = kept_.find(scan.index);
  if (found == kept_.end() || found->second.definition == nullptr) {
    const Bucket* bucket = epoch_->bucket(scan.bucket);
    if (bucket == nullptr || std::ranges::count(bucket->indexes, scan.index, &Index::id) == 0) {
      return fail(ErrorCode::unavailable, node() + " does not know the index");
    }
    return fail(ErrorCode::refused,
                node() +
                    " encrypts its data, and this index would show its terms on the disk; "
                    "create it again with --plain-terms, or drop it and use --equal-only");
  }
  KeptIndex& index = found->second;
  const bool lacks_null = scan.asks_for_null && index.progress.is_outdated;
  if ((index.is_built() && !lacks_null) || is_planted("index unbuilt copy")) {
    auto done = index.read(store_, scan, out);
    if (!out.has_met_damage || is_planted("index ignores loss")) return done;
    index.begin_erasing();
    save();
    if (on_work_) on_work_();
  }
  const auto percent = static_cast<int>(100 * progress_of(index));
  return std::unexpected(
      Error{.code = ErrorCode::unavailable,
            .message = "the index " + index.definition->name + " is still being built; " + node() +
                       " is at " + std::to_string(percent) + " %. See: cluster-admin index list",
            .retry_after_ms = build_retry_ms});
}

std::vector<Wanted> Indexes::wanted_by(const wire::IndexScan& scan) const {
  const auto found = kept_.find(scan.index);
  if (found == kept_.end() || !found->second.is_built()) return {};
  return found->second.wanted_by(scan);
}

void Indexes::begin_scrub() {
  for (auto& [id, index] : kept_) index.begin_scrub();
  if (!kept_.empty() && on_work_) on_work_();
}

bool Indexes::has_suspects() const {
  return std::ranges::any_of(kept_, [](const auto& entry) {
    const KeptIndex& index = entry.second;
    if (index.watch == nullptr) return false;
    return index.watch->suspects.waiting() > 0 ||
           (index.watch->has_forgotten_suspects && index.progress.phase == Phase::ready);
  });
}

bool Indexes::save() {
  std::vector<Write> writes;
  for (const auto& [id, index] : kept_) {
    if (index.is_unsaved) writes.push_back(index.progress_write());
  }
  if (!writes.empty() && !store_.append(writes)) return false;
  for (auto& [id, index] : kept_) {
    index.is_unsaved = false;
    index.unsaved_bytes = 0;
  }
  return true;
}

std::uint64_t Indexes::bytes_of(BucketId bucket) const {
  const auto found = of_buckets_.find(bucket);
  if (found == of_buckets_.end()) return 0;
  std::int64_t bytes = 0;
  for (const KeptIndex* index : found->second) bytes += index->counts().bytes;
  return static_cast<std::uint64_t>(std::max<std::int64_t>(bytes, 0));
}

std::vector<Status> Indexes::status() const {
  std::vector<Status> out;
  for (const auto& [id, index] : kept_) {
    using enum Status::State;
    const Progress& progress = index.progress;
    const bool is_overfull = std::cmp_greater(index.counts().wide, limits::query_wide_records);
    const Status::State state = !index.is_built() ? building : is_overfull ? overfull : ready;
    out.push_back({.bucket = progress.bucket,
                   .id = id,
                   .state = progress.is_dropped ? dropping : state,
                   .progress = progress_of(index),
                   .counts = index.counts(),
                   .examples = progress.examples,
                   .is_outdated = progress.is_outdated});
  }
  if (!encrypts_) return out;
  for (const Bucket& bucket : epoch_->buckets()) {
    for (const Index& definition : bucket.indexes) {
      if (!is_blocked(definition)) continue;
      std::erase_if(out, [&](const Status& each) { return each.id == definition.id; });
      out.push_back({.bucket = bucket.id, .id = definition.id, .state = Status::State::blocked});
    }
  }
  return out;
}

}  // namespace coterie::index
