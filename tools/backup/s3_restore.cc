#include "tools/backup/s3_restore.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/limits/s3_limits.h"
#include "base/text/text.h"
#include "base/wire/file_index.h"
#include "client/core/backup_request.h"

namespace coterie::backup {
namespace {

/// Returns the sort keys and values of the register's records in an item.
Result<std::vector<Item>> register_records_in(const Item& item) {
  std::vector<Item> out;
  if (wire::has_kind(item.value, wire::ItemKind::register_record)) {
    out.push_back({split_key(item).sort_key, item.value});
  } else if (wire::has_kind(item.value, wire::ItemKind::small_register)) {
    for (ByteReader reader(item.value.substr(1)); reader.ok() && reader.left() > 0;) {
      const wire::PatchStep step = wire::read_step(reader);
      out.push_back({step.key, step.value});
    }
  }
  for (Item& each : out) {
    const auto record = wire::decode_register_record(each.value);
    if (!record) return std::unexpected(record.error());
    each.value = record->value;
  }
  return out;
}

/// A deleted bucket keeps its index until its garbage is gone.
bool is_head_of_open_bucket(const Item& record) {
  ByteReader reader(record.value);
  (void)reader.varint();  // the format
  return record.key == file_restore::head_key && reader.varint() != 0;
}

using RecordSink = std::function<Result<void>(BytesView key, BytesView value)>;

/// Reads the records of a present index whose sort keys begin with `mark`.
Result<void> scan_index(client::Client& client, const std::string& index, char mark,
                        const RecordSink& sink) {
  const client::Range range{.bucket = std::string(file_index_name),
                            .partition_key = index,
                            .sort_key_from = Bytes(1, mark),
                            .sort_key_to = Bytes(1, static_cast<char>(mark + 1))};
  for (client::Cursor cursor;;) {
    auto page = patiently([&] { return client.scan(range, cursor); });
    if (!page) return std::unexpected(page.error());
    for (const client::ScanRecord& record : page->records) {
      if (auto taken = sink(record.sort_key, record.siblings.at(0).value); !taken) return taken;
    }
    if (page->is_last) return {};
    cursor = std::move(page->next);
  }
}

Result<void> read_present_index(client::Client& client, const std::string& bucket,
                                S3Comparison& comparison, const KeepAlive& keep_alive) {
  const RecordSink add = [&](BytesView key, BytesView value) {
    if (auto alive = keep_alive ? keep_alive() : Result<void>(); !alive) return alive;
    return comparison.add_present(bucket, key, value);
  };
  for (const BytesView key : {file_restore::policy_key, file_restore::lifecycle_key,
                              file_restore::head_key, file_restore::restoration_key}) {
    if (auto read = scan_index(client, bucket, key.front(), add); !read) return read;
  }
  if (!comparison.needs_objects(bucket)) return {};
  // A version that a client replaces meanwhile moves to the old ones, so these come last.
  if (auto read = scan_index(client, bucket, file_restore::object_mark, add); !read) return read;
  return scan_index(client, bucket, file_restore::version_mark, add);
}

/// Sends the steps of base/wire/file_index.h, and stores the blocks. The bucket's index keeps the
/// state of each object, so this class needs no more memory for a larger bucket.
class S3Restorer {
 public:
  S3Restorer(const Chain& chain, S3Restore& restore) : chain_(chain), restore_(restore) {}

  Result<S3Restored> run() {
    Result<void> done = restore_.check({});
    if (done) done = without_reply(ask(Step::begin, restore_.bucket.target));
    if (done) done = stage_index();
    if (done) done = open_uploads();
    if (done) done = copy_blocks();
    if (done) done = restore_.check([this] { return keep_alive(); });
    const bool may_have_changed = done.has_value();
    if (done) done = without_reply(repeat(Step::install));
    // If this fails, the collector ends the restore later.
    (void)(done ? ask(Step::end, restore_.bucket.target)
                : ask_once(Step::end, restore_.bucket.target));
    if (done) return restored_;
    done.error().message += may_have_changed
                                ? "\nSome objects may be restored already. Run the command again."
                                : "\nNo object was changed.";
    return std::unexpected(done.error());
  }

 private:
  using Step = file_restore::Step;
  struct Block {
    Bytes upload;  // its id in the backup
    Bytes number;
    Bytes data;
  };

  /// Returns a hash that identifies the restored data. The nodes resume an interrupted restore only
  /// if the hash is unchanged, so two S3 buckets of one backup must get different hashes.
  [[nodiscard]] std::uint64_t source_hash() const {
    const auto& [source, target] = restore_.bucket;
    const std::uint64_t of_backup = chain_.summary.tally.hash;
    return source == target ? of_backup : hash64(source, of_backup);
  }

  Result<Bytes> ask_once(Step step, BytesView data) {
    renewal_ = std::chrono::steady_clock::now() + limits::s3_upload_renewal;
    const client::BackupRequest request{
        .bucket = std::string(file_index_name),
        .partition_key = restore_.bucket.target,
        .is_restore = true,
        .arguments =
            file_restore::encode({step, restore_.run, source_hash(), restore_.replaces, data})};
    Result<Bytes> reply;
    request.send(restore_.client, [&reply](const Result<Bytes>& result) { reply = result; });
    restore_.client.run_until_idle();
    return reply;
  }

  Result<Bytes> ask(Step step, BytesView data = {}) {
    return patiently([&] { return ask_once(step, data); });
  }

  static Result<void> without_reply(const Result<Bytes>& reply) {
    return reply ? Result<void>() : std::unexpected(reply.error());
  }

  Result<Bytes> repeat(Step step) {
    for (;;) {
      if (auto reply = ask(step); !reply || !reply->empty()) return reply;
    }
  }

  /// Returns true if it is time to send a step, because the nodes end a silent restore. Skipping
  /// the items of other buckets may take that long.
  [[nodiscard]] bool must_renew() const { return std::chrono::steady_clock::now() >= renewal_; }

  /// A translation of no ids only shows that the restore is alive.
  Result<void> keep_alive() {
    return must_renew() ? without_reply(ask(Step::translate)) : Result<void>();
  }

  Result<void> stage_index() {
    const auto items = patched(chain_.patches);
    for (; const auto item = items->current(); items->advance()) {
      const ItemKey key = split_key(*item);
      if (key.bucket == restore_.ids.index && key.partition_key == restore_.bucket.source) {
        if (auto added = add_records(*item); !added) return added;
      } else if (restored_.records > 0) {
        break;
      }
      if (records_.size() < limits::restore_change_bytes && !must_renew()) continue;
      if (auto sent = flush_records(); !sent) return sent;
    }
    return items->status() ? flush_records() : items->status();
  }

  Result<void> add_records(const Item& item) {
    const auto records = register_records_in(item);
    if (!records) return std::unexpected(records.error());
    ByteWriter writer(records_);
    for (const Item& record : *records) {
      if (!file_restore::needed_kinds.contains(record.key.substr(0, 1))) continue;
      writer.sized(record.key);
      writer.sized(record.value);
      ++restored_.records;
    }
    return {};
  }

  Result<void> flush_records() {
    restore_.pace.wait();
    restore_.pace.count(records_.size());
    return without_reply(ask(Step::stage, std::exchange(records_, {})));
  }

  Result<void> open_uploads() {
    const auto totals = repeat(Step::open);
    if (!totals) return std::unexpected(totals.error());
    ByteReader reader(*totals);
    restored_.objects = reader.varint();
    needed_bytes_ = reader.varint();
    return {};
  }

  Result<void> copy_blocks() {
    auto done = patched(chain_.patches)->drain([this](const Item& item) {
      auto added = add_block(item);
      restore_.progress(share_before(item.key));
      const bool is_full =
          blocks_.size() >= limits::restore_window || window_bytes_ >= limits::restore_window_bytes;
      return added && (is_full || must_renew()) ? flush_blocks() : added;
    });
    if (done) done = flush_blocks();
    if (!done || copied_bytes_ == needed_bytes_) return done;
    return fail(ErrorCode::corrupt, "the objects need " + std::to_string(needed_bytes_) +
                                        " bytes of blocks, but the backup has " +
                                        std::to_string(copied_bytes_) + "; try an earlier backup");
  }

  Result<void> add_block(const Item& item) {
    const ItemKey key = split_key(item);
    const auto [bucket, rest] = cut_at(key.partition_key, '/');
    if (key.bucket != restore_.ids.blocks || bucket != restore_.bucket.source) return {};
    const auto siblings = wire::decode_siblings(item.value);
    if (!siblings) return std::unexpected(siblings.error());
    if (siblings->empty()) return {};
    const auto [upload, number] = cut_at(rest, '/');
    blocks_.push_back(
        {bytes_of_hex(upload).value_or(""), Bytes(number), Bytes((*siblings)[0].value)});
    window_bytes_ += item.value.size();
    return {};
  }

  Result<void> flush_blocks() {
    restore_.pace.wait();
    Bytes old_ids;
    for (const Block& block : blocks_) ByteWriter(old_ids).sized(block.upload);
    const auto new_ids = ask(Step::translate, old_ids);
    if (!new_ids) return std::unexpected(new_ids.error());
    ByteReader reader(*new_ids);
    std::vector<client::Write> puts;
    window_bytes_ = 0;
    for (Block& block : std::exchange(blocks_, {})) {
      const BytesView id = reader.sized();
      if (id.empty()) continue;
      ++restored_.records;
      copied_bytes_ += block.data.size();
      restore_.pace.count(block.data.size());
      puts.push_back(client::Write::put(
          {.bucket = std::string(file_blocks_name),
           .partition_key = restore_.bucket.target + '/' + hex_of(id) + '/' + block.number},
          std::move(block.data), client::Context::from_bytes(Bytes(file_restore::block_mark))));
    }
    return patiently([&] { return store(puts); });
  }

  /// Tries each put once, and leaves those in the list that have failed.
  Result<void> store(std::vector<client::Write>& puts) {
    Result<void> outcome;
    const auto sent = std::exchange(puts, {});
    for (const client::Write& put : sent) {
      restore_.client.write(
          put, {.durability = client::Durability::commit, .sloppy = client::Sloppy::no},
          [&outcome, &puts, &put](const auto& result) {
            if (result) return;
            puts.push_back(put);
            outcome = std::unexpected(result.error());
          });
    }
    restore_.client.run_until_idle();
    return outcome;
  }

  const Chain& chain_;
  S3Restore& restore_;
  std::chrono::steady_clock::time_point renewal_;
  Bytes records_;              // not staged yet
  std::vector<Block> blocks_;  // not stored yet
  std::size_t window_bytes_ = 0;
  std::uint64_t needed_bytes_ = 0;
  std::uint64_t copied_bytes_ = 0;
  S3Restored restored_;
};

}  // namespace

Result<std::set<std::string>> find_s3_buckets(const Chain& chain, FileStore ids,
                                              const std::string& wanted) {
  std::set<std::string> names;
  const auto items = patched(chain.patches);
  for (; const auto item = items->current(); items->advance()) {
    const ItemKey key = split_key(*item);
    if (key.bucket != ids.index) continue;
    const auto records = register_records_in(*item);
    if (!records) return std::unexpected(records.error());
    if (std::ranges::none_of(*records, is_head_of_open_bucket)) continue;
    names.emplace(key.partition_key);
    if (key.partition_key == wanted) break;
  }
  if (auto fine = items->status(); !fine) return std::unexpected(fine.error());
  return names;
}

Result<void> read_present_files(client::Client& client, const std::string& only,
                                S3Comparison& comparison, const KeepAlive& keep_alive) {
  if (std::ranges::count(client.buckets(), file_index_name) == 0) return {};
  if (!only.empty()) return read_present_index(client, only, comparison, keep_alive);
  return scan_index(client, std::string(catalog_key), catalog_entry_mark,
                    [&](BytesView key, BytesView /*value*/) {
                      return read_present_index(client, Bytes(key.substr(1)), comparison,
                                                keep_alive);
                    });
}

Result<void> read_backup_files(const Chain& chain, FileStore ids, const S3Names& only,
                               S3Comparison& comparison, const KeepAlive& keep_alive) {
  return patched(chain.patches)->drain([&](const Item& item) -> Result<void> {
    if (auto alive = keep_alive ? keep_alive() : Result<void>(); !alive) return alive;
    const ItemKey key = split_key(item);
    if (key.bucket != ids.index || key.partition_key == catalog_key) return {};
    if (!only.source.empty() && key.partition_key != only.source) return {};
    const auto records = register_records_in(item);
    if (!records) return std::unexpected(records.error());
    const Bytes bucket = only.source.empty() ? Bytes(key.partition_key) : only.target;
    for (const Item& record : *records) {
      if (auto added = comparison.add_backup(bucket, record.key, record.value); !added)
        return added;
    }
    return {};
  });
}

Result<S3Restored> restore_s3_bucket(const Chain& chain, S3Restore restore) {
  return S3Restorer(chain, restore).run();
}

}  // namespace coterie::backup
