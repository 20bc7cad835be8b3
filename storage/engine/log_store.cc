#include "storage/engine/log_store.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/planted.h"
#include "storage/counts/weight.h"
#include "storage/key_check.h"

namespace coterie {

namespace {

/// Lowers the overlay's record limit if the shard has few partitions. A checkpoint commits all
/// changed records of a partition at once, so its commits would otherwise be too large.
LogStoreOptions bounded(LogStoreOptions options) {
  const std::size_t partitions = (options.partitions + options.shards - 1U) / options.shards;
  options.overlay_records =
      std::min(options.overlay_records, partitions * limits::overlay_partition_records);
  return options;
}

/// This key never exists.
Write write_of_nothing() {
  return {.space = Space::meta, .key = Bytes(ShardCounts::meta_prefix)};
}

}  // namespace

LogStore::LogStore(const LogStoreParts& parts, const LogStoreOptions& options, const DataKeys& keys)
    : parts_(parts),
      options_(bounded(options)),
      values_(parts.files, options_, keys),
      value_upkeep_(parts, options_, keys, upkeep_hooks()),
      checkpointer_(
          parts.checkpoint, parts.timers,
          {.full_retry = options.full_retry,
           .parts = {.partitions = options.partitions, .part_entries = options.checkpoint_part},
           .values = value_upkeep_.files(),
           .logged_values = [this] { return committer_->large_values(); }},
          [this]() { on_progress(); }),
      data_(parts.roles, parts.table, checkpointer_, parts.checkpoint, values_, options.partitions),
      schedule_(data_, checkpointer_, parts.timers,
                {.overlay_bytes = options_.overlay_bytes,
                 .overlay_records = options_.overlay_records,
                 .overlay_age = options_.overlay_age,
                 .segment_bytes = options_.segment_bytes},
                [this]() { freeze(); }),
      summaries_({parts.clock, parts.timers, *this}, data_,
                 [this] {
                   // Only a checkpoint stores the new counts.
                   if (data_.active().is_empty() && check_writes({})) take_nothing();
                 }),
      sizes_(parts, *this, data_, checkpointer_, value_upkeep_.files(), [this] { arm_turn_end(); }),
      health_(parts, data_, *value_upkeep_.files(), options_),
      snapshots_(snapshots_parts()),
      room_(parts.table, parts.checkpoint, options.delete_room_bytes),
      compactor_({.table = parts.table,
                  .checkpoint = parts.checkpoint,
                  .timers = parts.timers,
                  .is_table_current = [this]() { return prepare_compaction(); },
                  .has_snapshots = [this] { return !snapshots_.is_empty(); },
                  .on_end =
                      [this]() {
                        room_.renew();
                        on_progress();
                      }}),
      merger_(parts, compactor_, options.full_retry,
              {.on_step = [this] { on_progress(); },
               .compact = [this] { compact(options_.compaction_turn); }}),
      drops_(parts, options_, data_, value_upkeep_.files(), drops_hooks()),
      turn_end_(parts.timers, [this]() { flush(); }),
      room_timer_(parts.timers,
                  [this]() {
                    room_.renew();
                    schedule_.make_due();
                    value_upkeep_.wake();
                    on_progress();
                  }),
      close_timer_(parts.timers, [this]() { continue_close(); }) {}

LogStore::~LogStore() = default;

Result<std::unique_ptr<LogStore>> LogStore::open(const LogStoreParts& parts,
                                                 const LogStoreOptions& options) {
  // Loading the trees or replaying the log may meet a damaged file of the table.
  return with_salvage(parts.table, [&] { return recover(parts, options); });
}

Result<std::unique_ptr<LogStore>> LogStore::recover(const LogStoreParts& parts,
                                                    const LogStoreOptions& options) {
  const auto keys = unlock_keys(parts.table, options.encryption);
  if (!keys) return std::unexpected(keys.error());
  std::unique_ptr<LogStore> store(new LogStore(parts, options, keys->keys));
  auto log = recover_log(parts, options, *keys, store->data_);
  if (!log) return std::unexpected(std::move(log).error());
  // After a clean stop, nothing is replayed, and no checkpoint follows that the upkeep could await.
  const auto replayed =
      store->data_.overlay_records() == 0 ? LogPosition{} : log->writer->written();
  if (auto done = store->value_upkeep_.open(log->new_format, replayed); !done) {
    return std::unexpected(std::move(done).error());
  }
  if (parts.pages != nullptr) {
    parts.pages->set_on_touched(value_toucher(parts.files, options.values_directory));
  }
  if (auto done = store->damaged_.load(store->data_); !done) {
    return std::unexpected(std::move(done).error());
  }
  store->begin(*std::move(log));
  return store;
}

Result<void> LogStore::check_key(const Table& table, const LogStoreOptions& options) {
  if (auto keys = unlock_keys(table, options.encryption); !keys) {
    return std::unexpected(std::move(keys).error());
  }
  return {};
}

ValueUpkeep::Hooks LogStore::upkeep_hooks() {
  return {.state = [this] { return health_.state(); },
          .has_room = [this](std::uint64_t bytes) { return !health_.is_table_nearly_full(bytes); },
          .is_in_table =
              [this](LogPosition position) {
                return checkpointer_.committed() >= position || data_.overlay_records() == 0;
              },
          .close_file = [this](std::uint64_t file) { values_.close_file(file); },
          .compaction = [this] { return compactor_.status(); },
          .compact = [this] { compact(options_.compaction_turn); },
          .on_step =
              [this] {
                if (value_upkeep_.encryption() == Encryption::on) values_.refuse_plain();
                on_progress();
              }};
}

PartitionDrops::Hooks LogStore::drops_hooks() {
  const auto is_logged = [this](LogPosition position) {
    return synced() >= position && health_.state() != StoreState::stopped;
  };
  return {.reach_of =
              [this, is_logged](LogPosition position) {
                using enum PartitionDrops::Reach;
                if (!is_logged(position)) return on_its_way;
                if (checkpointer_.committed() >= position) return table;
                // A snapshot that waits for this checkpoint still needs the records.
                return checkpointer_.full() && snapshots_.is_empty() ? stuck_in_log : on_its_way;
              },
          .want_checkpoint =
              [this, is_logged](LogPosition position) {
                if (is_logged(position)) request_checkpoint();
              },
          .on_step =
              [this] {
                value_upkeep_.wake();
                on_progress();
              }};
}

StoreSnapshots::Parts LogStore::snapshots_parts() {
  return {.table = parts_.table,
          .data = data_,
          .checkpointer = checkpointer_,
          .health = health_,
          .values = value_upkeep_,
          .timers = parts_.timers,
          .memory_bytes = options_.overlay_bytes,
          .want_checkpoint = [this] {
            schedule_.make_due();
            freeze();
          }};
}

void LogStore::begin(RecoveredLog log) {
  recovery_.note = std::move(log.note);
  recovery_.had_table_losses = log.has_table_losses;
  recovery_.opening = std::move(log.opening);
  const auto last = log.writer->written();
  committer_ = std::make_unique<Committer>(
      std::move(log.writer), parts_.commit, parts_.clock, parts_.timers,
      Committer::Options{
          .batches = {.writes = options_.batch_writes,
                      .bytes = options_.batch_bytes,
                      .partitions = options_.partitions,
                      .large_bytes = options_.large_value_bytes},
          .slow_writes = {.slow_write = options_.slow_write,
                          .pause = options_.slow_pause,
                          .idle = options_.idle_write},
          .segments = {.full_retry = options_.full_retry,
                       .fill_bytes = options_.fill_bytes,
                       .fill_pause = options_.fill_pause},
          .interval_sync = options_.interval_sync,
          .is_memory_short = [this] { return parts_.pages != nullptr && parts_.pages->is_cold(); },
          .is_held = [this] { return schedule_.holds_writers(); }},
      last, [this]() { on_progress(); });
  checkpointer_.log_synced(synced());
  sizes_.load();
  update_health();
  told_ = news();
  // Move the replayed writes to the table at once. Otherwise each restart would leave more log
  // segments in use.
  freeze();
  summaries_.wake();
  merger_.convert();
  arm_turn_end();
}

Result<Store::Stored> LogStore::read(Space space, BytesView key) const {
  return read(space, key, Detail::whole);
}

Result<Store::Stored> LogStore::read_outline(BytesView key) const {
  return read(Space::records, key, Detail::outline);
}

Result<Store::Stored> LogStore::read(Space space, BytesView key, Detail detail) const {
  auto stored = data_.read(space, key, detail);
  const bool is_from_overlay = stored && stored->rests_on != LogPosition{};
  if (is_from_overlay) {
    if (stored->is_streamed && space == Space::records) [[unlikely]] {
      stored->rests_on = std::max(stored->rests_on, log_streamed(key));
    }
    return stored;
  }
  // Check whether this read waited for the disk. If so, worker threads can load the data for the
  // remaining reads of this turn.
  if (parts_.pages != nullptr) parts_.pages->look();
  arm_turn_end();
  return stored;
}

/// An answer may rest on a streamed record that is read, so the log must have it after all.
LogPosition LogStore::log_streamed(BytesView key) const {
  const BytesView stored = data_.stored_in_memory(key);
  if (!skips_log(stored) || is_planted("unlogged answers")) return {};
  const auto [logged, is_new] = marks_.logged_later.try_emplace(Bytes(key));
  if (!is_new) return logged->second;
  const Write write{.key = Bytes(key), .value = Bytes(stored)};
  arm_turn_end();
  return logged->second = committer_->add({&write, 1}, !is_plain(Space::records, stored));
}

bool LogStore::is_at_hand(Space space, BytesView key) const {
  if (parts_.pages == nullptr || !parts_.pages->is_cold()) return true;
  if (data_.is_in_memory(space, key)) return true;
  return !key.empty() && !parts_.table.may_hold(space, key);
}

bool LogStore::fetch(std::vector<Wanted> wanted, Instant until,
                     std::move_only_function<void()> done) {
  return parts_.pages != nullptr && parts_.pages->fetch(std::move(wanted), until, std::move(done));
}

Result<void> LogStore::scan(Space space, BytesView from, BytesView to, const Visitor& visit) const {
  arm_turn_end();
  return data_.scan(space, from, to, visit);
}

Result<void> LogStore::skim(Detail detail, Space space, BytesView from, BytesView to,
                            const Visitor& visit) const {
  arm_turn_end();
  return data_.scan(space, from, to, visit, detail);
}

Result<Bytes> LogStore::skim_some(Wanted& page, const Visitor& visit) const {
  arm_turn_end();
  return data_.scan_some(page, visit);
}

Result<void> LogStore::skim_back(Detail detail, Space space, BytesView from, BytesView to,
                                 const Visitor& visit) const {
  arm_turn_end();
  return data_.scan(space, from, to, visit, detail, ScanOrder::descending);
}

Result<std::shared_ptr<StoreSnapshot>> LogStore::snapshot() {
  if (auto checked = check_writes({}); !checked) return std::unexpected(checked.error());
  schedule_.await();
  return snapshots_.take();
}

void LogStore::set_packing(const PackingRules& rules) {
  values_.set_compression(rules.compression_of);
  if (rules.allows_value_files) value_upkeep_.files()->allow();
}

Result<void> LogStore::check_writes(std::span<const Write> writes) {
  if (closing_.has_begun) return fail(ErrorCode::closed, "the store is closing");
  if (health_.state() == StoreState::stopped) return fail(ErrorCode::closed, health_.reason());
  if (auto checked = check_keys(writes); !checked) return checked;
  const auto is_dropped = [this](const Write& write) {
    return write.space == Space::records && data_.dropping().contains(write.key);
  };
  if (!data_.dropping().is_empty() && std::ranges::any_of(writes, is_dropped)) {
    return fail(ErrorCode::unavailable, "the former records of this partition are being removed");
  }
  return health_.check_room(writes);
}

Result<LogPosition> LogStore::append(std::span<Write> writes) {
  if (auto checked = check_writes(writes); !checked) {
    return std::unexpected(std::move(checked).error());
  }
  if (writes.empty()) return last();
  return take(writes);
}

LogPosition LogStore::take(std::span<Write> writes) {
  const auto stored = values_.pack(writes);
  // The entries of indexes and the notes of feeds must be stored together with their record. A
  // large value is not written again after the log.
  const bool is_unlogged =
      stored[0].is_streamed && stored.size() == 1 &&
      (stored[0].space == Space::meta || skips_log(stored[0].value.value_or("")));
  if (is_unlogged) marks_.logged_later.erase(stored[0].key);
  const auto position =
      is_unlogged ? place_without_log() : committer_->add(stored, stored.data() != writes.data());
  for (std::size_t i = 0; i < stored.size(); ++i) {
    Write& write = stored[i];
    data_.count(writes[i], false);
    snapshots_.on_write(write);
    sizes_.on_write(write);
    data_.apply(position, write);
  }
  arm_turn_end();
  schedule_.on_write();
  summaries_.wake();
  if (schedule_.is_full()) freeze();
  return position;
}

/// Returns a position that no checkpoint has reached before the next one.
LogPosition LogStore::place_without_log() {
  if (!data_.active().is_empty()) return last();
  const Write nothing = write_of_nothing();
  return committer_->add({&nothing, 1}, false);
}

/// Appends a write that changes nothing, because a checkpoint needs one.
LogPosition LogStore::take_nothing() {
  Write nothing = write_of_nothing();
  return take({&nothing, 1});
}

void LogStore::request_checkpoint() {
  schedule_.await();
  if (checkpointer_.frozen() != nullptr || !check_writes({})) return;
  if (data_.active().is_empty() && !committer_->waits_for_room()) take_nothing();
  freeze();
}

Result<void> LogStore::drop(PartitionId partition) {
  if (auto checked = check_writes({}); !checked || is_dropping(partition)) return checked;
  data_.begin_drop(partition);
  sizes_.on_drop(partition);
  drops_.add(partition, take_nothing());
  request_sync();
  return {};
}

bool LogStore::is_dropping(PartitionId partition) const {
  return data_.dropping().contains(range_of(partition, options_.partitions).from);
}

LogPosition LogStore::last() const {
  return committer_->last();
}
LogPosition LogStore::written() const {
  return committer_->written();
}
LogPosition LogStore::synced() const {
  return committer_->synced();
}

void LogStore::request_sync() {
  committer_->request_sync();
  arm_turn_end();
}

void LogStore::set_progress_handler(std::function<void()> handler) {
  hooks_.on_progress = std::move(handler);
}

const PartitionTree* LogStore::tree(PartitionId partition) const {
  return data_.trees().tree(partition);
}

bool LogStore::mend_leaf(PartitionId partition, unsigned depth, std::size_t leaf,
                         const TreeCell& cell) {
  const bool is_mended =
      !is_dropping(partition) && data_.trees().mend_leaf(partition, depth, leaf, cell);
  if (is_mended) data_.counts().distrust(partition);
  summaries_.wake();
  return is_mended;
}

StoreStatus LogStore::status() const {
  const auto sizes = parts_.table.sizes();
  // Operators must learn of refused writes, even if smaller ones still succeed.
  const std::string lack = health_.lack_of_room();
  return {.state = lack.empty() ? health_.state() : StoreState::read_only,
          .reason = lack.empty() ? health_.reason() : lack,
          .records = data_.trees().records(),
          .overlay_bytes = data_.overlay_bytes(),
          .overlay_records = data_.overlay_records(),
          .log_bytes = committer_->log_bytes(),
          .map_bytes = parts_.table.used_bytes(),
          .checkpoints = checkpointer_.checkpoints(),
          .syncs = committer_->syncs(),
          .is_cold = parts_.pages != nullptr && parts_.pages->is_cold(),
          .fetches = parts_.pages != nullptr ? parts_.pages->fetches() : 0,
          .fetching = parts_.pages != nullptr ? parts_.pages->fetching() : 0,
          .backlog = backlog(),
          .damaged = damaged_.all(),
          .file_bytes = sizes.file_bytes,
          .reclaimable_bytes = sizes.reclaimable_bytes,
          .compaction = compactor_.status(),
          .value_bytes = value_upkeep_.live_bytes(),
          .dead_value_bytes = value_upkeep_.dead_bytes(),
          .encryption = value_upkeep_.encryption(),
          .value_trouble = value_upkeep_.trouble(),
          .waits_for_refill = value_upkeep_.failed_reads() > 0,
          .runs = sizes.runs,
          .key_index_bytes = sizes.index_bytes,
          .rests = parts_.table.rests(),
          .table_trouble = table_trouble()};
}

std::string LogStore::table_trouble() const {
  return drops_.trouble().empty() ? merger_.trouble() : drops_.trouble();
}

std::optional<Weight> LogStore::weight_of(BytesView key, const Stored& stored) const {
  if (!stored.value || stored.is_outline) return std::nullopt;
  return weigh(parts_.roles, key, *stored.value);
}

Backlog LogStore::backlog() const {
  return schedule_.backlog(committer_->waiting_bytes());
}

Result<LogPosition> LogStore::clear_damage(PartitionId partition) {
  if (closing_.has_begun || health_.state() == StoreState::stopped) {
    return fail(ErrorCode::closed, "the store has stopped");
  }
  arm_turn_end();
  auto erasures = damaged_.clear(data_, partition);
  if (!erasures) return std::unexpected(erasures.error());
  return erasures->empty() ? last() : take(*erasures);
}

void LogStore::flush() {
  turn_end_.cancel();
  parts_.table.end_read();
  merger_.look();
  if (parts_.pages != nullptr) parts_.pages->look();
  schedule_.end_turn();
  committer_->flush();
  data_.memory().prepare_next(data_.active());
  const bool has_failed = committer_->failure() && health_.state() != StoreState::stopped;
  const bool is_full = committer_->full() && health_.state() == StoreState::healthy;
  if (written() != told_.written || has_failed || is_full) on_progress();
}

void LogStore::allow_rest() {
  // The jobs of these two free disk space, and would queue behind the rests.
  const bool others_wait = value_upkeep_.is_busy() || drops_.is_busy();
  parts_.table.allow_rest(others_wait ? 0 : schedule_.slack());
}

void LogStore::stop(std::string reason) {
  if (health_.state() == StoreState::stopped) return;
  health_.stop(std::move(reason));
  on_progress();
}

/// Begins a checkpoint of the overlay and of the changed leaves of the Merkle trees. Does nothing
/// while another checkpoint runs. When that one ends, on_progress() calls this again if a
/// checkpoint is due.
void LogStore::freeze() {
  if (checkpointer_.failure()) return;
  if (checkpointer_.frozen() != nullptr && !checkpointer_.can_join()) return;
  if (!data_.active().is_empty() || closing_.has_begun) add_notes();
  if (data_.active().is_empty()) return;
  schedule_.on_freeze();
  snapshots_.on_freeze();
  sizes_.on_freeze();
  checkpointer_.freeze(data_.freeze(last()));
  continue_checkpoint();
  request_sync();
}

/// The notes only save reading after a start, so they must not take the last room on the disk.
void LogStore::add_notes() {
  if (health_.state() != StoreState::healthy || schedule_.is_short_of_room()) return;
  std::vector<Write> notes = hooks_.notes ? hooks_.notes() : std::vector<Write>();
  if (auto sizes = sizes_.take_note()) notes.push_back(*std::move(sizes));
  for (Write& note : notes) data_.apply(last(), note);
}

void LogStore::continue_checkpoint() {
  if (committer_->waits_for_room()) {
    checkpointer_.log_waits_for_room(synced());
  } else {
    checkpointer_.log_synced(synced());
  }
}

void LogStore::on_progress() {
  snapshots_.on_progress();
  continue_checkpoint();
  recycle_log();
  drops_.go_on();
  merger_.look();
  schedule_.fit_to_room(parts_.table.free_bytes(), parts_.table.disk_free_bytes());
  if (schedule_.is_due()) freeze();
  // Writes to the log were paused so that a checkpoint could catch up. Flush them once the pause
  // ends.
  if (schedule_.has_released_writers()) arm_turn_end();
  update_health();
  if (const auto latest = news(); latest != told_) {
    told_ = latest;
    if (hooks_.on_progress) hooks_.on_progress();
  }
  if (closing_.has_begun) continue_close();
}

/// Frees the part of the log that a checkpoint has moved to the table.
void LogStore::recycle_log() {
  if (checkpointer_.committed() <= marks_.recycled) return;
  marks_.recycled = checkpointer_.committed();
  marks_.logged_later.clear();
  room_.renew();
  committer_->recycle(marks_.recycled);
  value_upkeep_.on_checkpoint();
  if (marks_.recycled == last() && !closing_.has_begun) data_.memory().release(options_.at_rest);
}

void LogStore::update_health() {
  health_.update(*committer_, checkpointer_);
  if (closing_.has_begun) return;
  room_.update(data_.overlay_bytes());
  // If the disk or the table is full, check for free space again after `full_retry`. The timer also
  // starts a checkpoint. That writes the deletes to the table, so their log segments can be reused.
  if (health_.state() == StoreState::read_only) room_timer_.start(options_.full_retry);
}

void LogStore::compact(const CompactionTurn& turn) {
  if (closing_.has_begun || compactor_.is_under_way()) return;
  marks_.compact_from = last();
  compactor_.start(turn);
}

bool LogStore::cancel_compaction() {
  return compactor_.cancel();
}

/// Moves the latest deletes into the table, so that a compaction does not copy their records.
/// Returns true once they are there, or if the table cannot take them.
bool LogStore::prepare_compaction() {
  if (checkpointer_.committed() >= marks_.compact_from || data_.overlay_records() == 0) return true;
  if (checkpointer_.full() || health_.state() == StoreState::stopped) return true;
  schedule_.await();
  freeze();
  return false;
}

LogStore::News LogStore::news() const {
  return {.written = written(),
          .synced = synced(),
          .state = health_.state(),
          .encryption = value_upkeep_.encryption(),
          .has_value_trouble = !value_upkeep_.trouble().empty(),
          .has_table_trouble = !table_trouble().empty(),
          .failed_reads = value_upkeep_.failed_reads()};
}

void LogStore::close(std::move_only_function<void()> done) {
  check(!closing_.has_begun, "a store is closed once");
  closing_.has_begun = true;
  schedule_.stop_holding();
  compactor_.cancel();
  merger_.stop();
  drops_.stop();
  sizes_.stop();
  summaries_.stop();
  value_upkeep_.stop();
  snapshots_.give_up_all("it is stopping");
  closing_.done = std::move(done);
  close_timer_.start(Duration::zero());
}

/// Completes close() once all data has been checkpointed. If the checkpoint fails, closing is still
/// safe, because the data is in the log.
void LogStore::continue_close() {
  if (!closing_.done || close_timer_.is_running()) return;
  if (committer_->is_busy() || checkpointer_.is_busy()) return;
  const auto log_works = [this]() { return !committer_->failure() && !committer_->full(); };
  if (log_works() && synced() != last()) {
    committer_->request_sync();
    committer_->flush();
    if (committer_->is_busy()) return;
  }
  if (log_works() && !checkpointer_.failure() && !checkpointer_.full()) {
    freeze();
    if (checkpointer_.frozen() != nullptr) return;
  }
  if (health_.state() != StoreState::stopped) health_.stop("closed");
  // The store has just stopped because it is being closed. Mark this state as already reported, so
  // that the progress handler is not called for it.
  told_ = news();
  // This must come last, because the callback may destroy this store.
  std::exchange(closing_.done, nullptr)();
}

}  // namespace coterie
