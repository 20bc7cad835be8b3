#include "node/shard/shard_lifecycle.h"

#include <utility>

#include "node/common/identity.h"
#include "node/shard/queries/plain_entries.h"
#include "node/shard/shutdown_marker.h"

namespace coterie {
namespace {

/// Returns true if the table stores no keys for encryption yet. If the read finds a damaged file,
/// this function salvages the file and reads again.
Result<bool> lacks_data_keys(Table& table) {
  const auto keys = with_salvage(table, [&] { return table.get(Space::meta, DataKeys::meta_key); });
  if (!keys) return std::unexpected(keys.error());
  return !keys->has_value();
}

}  // namespace

Result<std::unique_ptr<ShardLifecycle>> ShardLifecycle::open(Parts parts, Options options,
                                                             Random random) {
  std::unique_ptr<ShardLifecycle> out(
      new ShardLifecycle(std::move(parts), std::move(options), random));
  if (auto opened = out->open_store(); !opened) return std::unexpected(opened.error());
  return out;
}

Result<void> ShardLifecycle::open_store() {
  // LogStore::open() mends a damaged table, and then checks the key again.
  auto fits = LogStore::check_key(parts_.table, options_.store);
  if (!fits && fits.error().code != ErrorCode::corrupt) return fits;
  const auto position = parts_.table.position();
  if (!position) return std::unexpected(position.error());
  const auto marker = read_file(parts_.files, options_.run_note);
  if (!marker) return std::unexpected(marker.error());
  options_.shard.upkeep.has_run_before = marker->has_value() || position->value > 0;
  const bool may_be_first_key =
      !options_.store.encryption.keys.empty() && options_.shard.upkeep.has_run_before;
  const auto is_first_key = may_be_first_key ? lacks_data_keys(parts_.table) : false;
  if (!is_first_key) return std::unexpected(is_first_key.error());
  if (*is_first_key) {
    auto cleared = queries::clear_plain_entries(parts_.table, options_.indexed_buckets);
    if (!cleared && cleared.error().code != ErrorCode::corrupt) return cleared;
  }
  options_.shard.fill_secret = options_.store.encryption.fill;
  const auto doubt = begin_run(
      parts_.files, options_.run_note,
      {.boot = options_.boot, .has_data = position->value > 0, .fresh_doubt = random_.next() | 1});
  if (!doubt) return std::unexpected(doubt.error());
  options_.shard.doubt = *doubt;
  LogStoreOptions& store = options_.store;
  store.partitions = options_.partitions;
  store.shard = options_.shard.shard;
  store.shards = options_.shard.shards;
  store.new_log_id = random_.next() | 1;
  store.is_revealing = [this](Space space, BytesView key) {
    return queries::is_dropped_entry(space, key, options_.indexed_buckets);
  };
  store.has_lost_all = options_.has_lost_all;
  store.refusal_prefix = "node " + short_name(options_.shard.node) + ": ";
  auto opened = LogStore::open({.roles = parts_.roles,
                                .files = parts_.files,
                                .table = parts_.table,
                                .commit = parts_.commit,
                                .checkpoint = parts_.checkpoint,
                                .clock = parts_.clock,
                                .timers = parts_.timers,
                                .pages = parts_.pages},
                               store);
  if (!opened) return std::unexpected(opened.error());
  store_ = *std::move(opened);
  probe_ = std::make_unique<DiskProbe>(*store_, parts_.files, parts_.commit,
                                       options_.run_note + ".probe");
  if (!store_->recovery_note().empty()) {
    parts_.log.warn("storage", "shard " + std::to_string(options_.shard.shard.value) + ": " +
                                   store_->recovery_note());
  }
  return {};
}

void ShardLifecycle::begin(std::shared_ptr<const RingView> view) {
  if (is_closing_) return;
  shard_ = std::make_unique<Shard>(Shard::Environment{.roles = parts_.roles,
                                                      .clock = parts_.clock,
                                                      .timers = parts_.timers,
                                                      .turns = parts_.turns,
                                                      .store = *store_,
                                                      .mesh = parts_.mesh,
                                                      .log = parts_.log,
                                                      .on_evidence = options_.on_evidence},
                                   options_.shard, random_.fork(), std::move(view));
  shard_->attach(parts_.connect(*shard_));
  if (const std::size_t missing = store_->missing_value_files(); missing > 0) {
    parts_.log.error("storage", "shard " + std::to_string(options_.shard.shard.value) + " lacks " +
                                    std::to_string(missing) +
                                    " of its files in the folder `values`; a scrub now fetches "
                                    "their values from the other owners");
  }
  // The store has lost data, so more may be damaged. Start a scrub to find out. Its findings
  // replace those of the last scrub.
  if (store_->missing_value_files() > 0 || store_->had_table_losses()) {
    // An interrupted scrub would leave out the partitions that it has already read.
    (void)shard_->scrub().cancel();
    (void)shard_->scrub().start();
  }
}

void ShardLifecycle::close(std::function<void()> done) {
  is_closing_ = true;
  store_->close([this, done = std::move(done)] {
    note_end();
    done();
  });
}

/// Saves a note that the shard shut down with all writes synced. Without the note, the node might
/// assume after a restart that writes were lost, and run anti-entropy unnecessarily.
void ShardLifecycle::note_end() {
  if (store_->synced() < store_->last()) return;
  if (auto noted = end_run(parts_.files, options_.run_note); !noted) {
    parts_.log.warn("shard", noted.error().message);
  }
}

OwnLog ShardLifecycle::own_log() const {
  return {
      .log_id = store_->log_id(), .synced = store_->synced().value, .last = store_->last().value};
}

}  // namespace coterie
