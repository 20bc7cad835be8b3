#include "tools/backup/restore.h"

#include <utility>
#include <vector>

#include "client/core/backup_request.h"
#include "tools/backup/restore_batches.h"

namespace coterie::backup {
namespace {

/// Returns the byte offset that splits a patch into two halves with about the same number of steps.
/// Returns 0 if the patch has only one step.
std::size_t first_half_bytes(BytesView patch) {
  std::vector<std::size_t> starts;
  for (ByteReader reader(patch); reader.ok() && reader.left() > 0; (void)wire::read_step(reader)) {
    starts.push_back(patch.size() - reader.left());
  }
  return starts.empty() ? 0 : starts[starts.size() / 2];
}

/// Turns backup items into writes and sends them in batches. Every write is safe to retry.
class Restorer {
 public:
  explicit Restorer(Restore& restore) : restore_(restore) {}

  Result<void> add(const Item& item) {
    const ItemKey key = split_key(item);
    const auto staging = restore_.staging.find(key.bucket);
    if (staging == restore_.staging.end()) return {};
    if (wire::has_kind(item.value, wire::ItemKind::small_register)) {
      change_of(staging->second, key).append(item.value.substr(1));
    } else if (wire::has_kind(item.value, wire::ItemKind::register_record)) {
      wire::append_step(change_of(staging->second, key),
                        {.key = key.sort_key, .value = item.value});
    } else if (!wire::has_kind(item.value, wire::ItemKind::register_head)) {
      records_.push_back({.bucket = &staging->second,
                          .partition_key = Bytes(key.partition_key),
                          .sort_key = Bytes(key.sort_key),
                          .siblings = Bytes(item.value)});
    }
    tally_.add(item);
    bytes_ += item.key.size() + item.value.size();
    // Many small records cost their owners more time than a few large ones. So fewer bytes of them
    // are sent at once.
    const bool are_many = records_.size() >= limits::restore_window;
    const bool is_full =
        changes_.size() >= limits::restore_window ||
        bytes_ >= (are_many ? limits::restore_batches_bytes : limits::restore_window_bytes);
    if (!is_full) return {};
    restore_.progress(share_before(item.key));
    return flush();
  }

  /// Sends the collected writes, and waits until all are acknowledged.
  Result<void> flush() {
    restore_.pace.wait();
    restore_.pace.count(std::exchange(bytes_, 0));
    const auto records = std::exchange(records_, {});
    if (batches_.send(records)) return send_all();
    for (const StagedRecord& record : records) {
      auto done = add_puts(record);
      if (done && puts_.size() >= limits::restore_window) done = send_all();
      if (!done) return done;
    }
    return send_all();
  }

  [[nodiscard]] std::uint64_t records() const { return tally_.records; }

 private:
  Result<void> send_all() {
    for (;;) {
      auto sent = patiently([this] { return send(); });
      if (!sent || halves_.empty()) return sent;
      // A change that was too large has been split into halves. Each half may make the owners
      // rewrite many megabytes, so send only one at a time.
      changes_.push_back(std::move(halves_.back()));
      halves_.pop_back();
    }
  }

  /// Returns the patch to which the record with `key` must be appended. Records of one register are
  /// collected in one write. A new write is queued if the last one is full or is for another
  /// register.
  Bytes& change_of(const std::string& bucket, const ItemKey& key) {
    if (changes_.empty() || changes_.back().bucket != bucket ||
        changes_.back().partition_key != key.partition_key ||
        changes_.back().arguments.size() >= limits::restore_change_bytes) {
      changes_.push_back(
          {.bucket = bucket, .partition_key = Bytes(key.partition_key), .is_restore = true});
    }
    return changes_.back().arguments;
  }

  Result<void> add_puts(const StagedRecord& record) {
    const auto siblings = wire::decode_siblings(record.siblings);
    if (!siblings) return std::unexpected(siblings.error());
    std::uint32_t index = 0;
    for (const wire::SiblingView& sibling : *siblings) {
      const wire::RestoredSibling origin{.index = index++,
                                         .timestamp = sibling.timestamp,
                                         .expires_ms = sibling.expires_ms,
                                         .type = sibling.type};
      puts_.push_back(client::Write::put({.bucket = *record.bucket,
                                          .partition_key = record.partition_key,
                                          .sort_key = record.sort_key},
                                         Bytes(sibling.value),
                                         client::Context::from_bytes(wire::encode(origin))));
    }
    return {};
  }

  /// Splits a register change that was too large, and queues both halves for sending. Returns false
  /// if the change has only one record.
  bool split(const client::BackupRequest& change) {
    const std::size_t middle = first_half_bytes(change.arguments);
    if (middle == 0) return false;
    halves_.emplace_back(change).arguments.erase(0, middle);
    halves_.emplace_back(change).arguments.resize(middle);
    return true;
  }

  /// Tries each collected write once. Failed writes stay queued for a retry, except that a change
  /// that is too large is split in two.
  Result<void> send() {
    Result<void> outcome;
    const auto keep_if_failed = [&outcome](auto& list, const auto& write) {
      return [&outcome, &list, &write](const auto& result) {
        if (result) return;
        list.push_back(write);
        outcome = std::unexpected(result.error());
      };
    };
    const auto puts = std::exchange(puts_, {});
    const auto changes = std::exchange(changes_, {});
    for (const auto& put : puts) {
      restore_.client.write(
          put, {.durability = client::Durability::commit, .sloppy = client::Sloppy::no},
          keep_if_failed(puts_, put));
    }
    for (const auto& change : changes) {
      change.send(restore_.client, [this, &change, &keep_if_failed](const Result<Bytes>& result) {
        // Even a small change may be refused as too large: the node's size limit also counts the
        // pages that the change touches, which may hold large records.
        if (!result && result.error().code == ErrorCode::too_large && split(change)) return;
        keep_if_failed(changes_, change)(result);
      });
    }
    restore_.client.run_until_idle();
    return outcome;
  }

  Restore& restore_;
  ClientShards shards_{restore_.client};
  RestoreBatches batches_{shards_};
  std::vector<StagedRecord> records_;
  std::vector<client::Write> puts_;
  std::vector<client::BackupRequest> changes_;
  std::vector<client::BackupRequest> halves_;  // unsent parts of changes that were too large
  std::size_t bytes_ = 0;
  Tally tally_;
};

/// Returns true for a record whose expiry also deletes other records, such as the head of a Redis
/// hash. It must be restored last: if it expired before the others were written, they would never
/// be deleted.
bool must_come_last(const Item& item) {
  if (!wire::has_kind(item.value, wire::ItemKind::register_record)) return false;
  const auto record = wire::decode_register_record(item.value);
  return record && record->expires_ms != 0 && !record->owns.empty();
}

}  // namespace

Result<std::uint64_t> restore_items(const Chain& chain, Restore restore) {
  Restorer restorer(restore);
  for (const bool is_last : {false, true}) {
    bool has_skipped = false;
    auto done = patched(chain.patches)->drain([&](const Item& item) {
      if (must_come_last(item) == is_last) return restorer.add(item);
      has_skipped = true;
      return Result<void>();
    });
    if (done) done = restorer.flush();
    if (!done) return std::unexpected(done.error());
    if (!has_skipped) break;
  }
  return restorer.records();
}

Result<bool> holds_data(client::Client& client, const std::string& bucket) {
  for (client::Cursor cursor;;) {
    auto page = patiently([&] { return client.scan({.bucket = bucket}, cursor); });
    if (!page) return std::unexpected(page.error());
    if (!page->records.empty() || page->is_last) return !page->records.empty();
    cursor = std::move(page->next);
  }
}

}  // namespace coterie::backup
