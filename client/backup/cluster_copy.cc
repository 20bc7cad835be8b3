#include "client/backup/cluster_copy.h"

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "client/backup/file_hold.h"
#include "client/backup/register_copy.h"
#include "client/core/backup_request.h"
#include "ring/file_store.h"
#include "ring/token.h"

namespace coterie::backup {
namespace {

bool is_register_record(const std::optional<Item>& item) {
  return item && wire::has_kind(item->value, wire::ItemKind::register_record);
}

/// Reads the items of the previous backup, and can look ahead without consuming them. The hashes of
/// the upcoming items go into each scan request, so that the node can leave out unchanged items.
class KnownItems final : public Items {
 public:
  explicit KnownItems(Items& source) : source_(source) {}

  std::optional<Item> current() override {
    if (ahead_.empty()) return source_.current();
    return Item{.key = ahead_.front().first, .value = ahead_.front().second};
  }
  void advance() override { ahead_.empty() ? source_.advance() : ahead_.pop_front(); }
  [[nodiscard]] Result<void> status() const override { return source_.status(); }

  struct Next {
    std::vector<Bytes> keys;
    std::vector<std::uint64_t> hashes;
    // The exclusive end of the key range that `keys` covers. Empty if the range extends to the last
    // token that the caller asked for.
    Bytes end;
  };
  /// Returns the keys and hashes of up to one page of the previous backup's items, from the key
  /// `from` to the token `last`. The records of large registers are skipped, because a scan returns
  /// only a register's head.
  Next look_ahead(BytesView from, Token last) {
    for (seek(from); is_register_record(current());) advance();
    Next out;
    for (std::size_t i = 0, bytes = 0; i < ahead_.size() || read_ahead(); ++i) {
      const auto& [key, value] = ahead_[i];
      if (ByteReader(key).u64_sorted() > last.value) break;
      if (i == limits::scan_page_records || bytes > limits::scan_page_bytes) {
        out.end = out.keys.back() + '\0';
        break;
      }
      bytes += key.size() + value.size();
      if (wire::has_kind(value, wire::ItemKind::register_record)) continue;
      out.keys.push_back(key);
      out.hashes.push_back(wire::item_hash(key, value));
    }
    return out;
  }

 private:
  bool read_ahead() {
    const auto item = source_.current();
    if (!item) return false;
    ahead_.emplace_back(item->key, item->value);
    source_.advance();
    return true;
  }

  Items& source_;
  std::deque<std::pair<Bytes, Bytes>> ahead_;
};

class Copier {
 public:
  Copier(ClusterCopy copy, const ItemSink& sink)
      : copy_(std::move(copy)), sink_(sink), known_(copy_.known) {}

  Result<Copied> run() {
    if (auto read = read_indexes(); !read) return std::unexpected(read.error());
    const std::uint32_t partitions = copy_.client.partitions();
    for (PartitionId partition{0}; partition.value < partitions; ++partition.value) {
      const TokenRange tokens = bounds_of(partition, partitions);
      Result<Bytes> from;
      ByteWriter(*from).u64_sorted(tokens.first.value);
      while (from && !from->empty()) from = copy_page(partition, *from, tokens.last);
      if (!from) return std::unexpected(from.error());
    }
    if (auto held = hold_ ? hold_->renew() : Result<void>(); !held)
      return std::unexpected(held.error());
    return copied_;
  }

 private:
  /// Reads the catalog of the file store and each index that it lists. The scans leave them out.
  Result<void> read_indexes() {
    const auto bucket = std::ranges::find(copy_.buckets, file_index_name, &Bucket::name);
    if (bucket == copy_.buckets.end() || !bucket->is_linearizable()) return {};
    const BucketId id = bucket->id;
    copy_.buckets.erase(bucket);
    if (auto taken = hold_.emplace(copy_.client).take(); !taken) return taken;
    const Bytes catalog = index_key(id, catalog_key);
    if (auto read = read_index(catalog, *patched({})); !read) return read;
    std::set<Bytes> keys;
    auto listed = patched(indexes_.at(catalog).patches)->drain([&](const Item& item) {
      const BytesView name = split_key(item).sort_key;
      if (name.starts_with(catalog_entry_mark)) keys.insert(index_key(id, name.substr(1)));
      return Result<void>();
    });
    const auto known = patched(copy_.known_patches);
    for (auto key = keys.begin(); listed && key != keys.end(); ++key)
      listed = read_index(*key, *known);
    return listed;
  }

  [[nodiscard]] Bytes index_key(BucketId bucket, BytesView name) const {
    return register_key(client::BackupRequest::token_of(copy_.client, bucket, name), bucket, name);
  }

  Result<void> read_index(const Bytes& key, Items& known) {
    auto snapshot = read_register(register_copy(std::string(file_index_name), key, known));
    if (!snapshot) return std::unexpected(snapshot.error());
    copy_.scratch.begin = copy_.scratch.end = snapshot->patches.back().end;
    indexes_.emplace(key, *std::move(snapshot));
    return {};
  }

  RegisterCopy register_copy(const std::string& bucket, BytesView key, Items& known) {
    const auto read = [this, bucket, key](const wire::ChangesRead& asked) {
      return ask({.bucket = bucket,
                  .partition_key = Bytes(split_key({key, {}}).partition_key),
                  .arguments = wire::encode(asked)},
                 bucket == file_index_name ? "" : key);
    };
    return {.key = key, .read = read, .known = known, .scratch = copy_.scratch, .pace = copy_.pace};
  }

  /// Passes on the indexes whose keys sort before `end`, and whose tokens are at most `last`.
  Result<void> add_indexes(BytesView end, Token last) {
    for (; !indexes_.empty(); indexes_.erase(indexes_.begin())) {
      const auto& [key, snapshot] = *indexes_.begin();
      if ((!end.empty() && key >= end) || ByteReader(key).u64_sorted() > last.value) break;
      const auto without_holds = [this](const Item& item) {
        const ItemKey parts = split_key(item);
        const bool is_hold =
            parts.partition_key == catalog_key && parts.sort_key.starts_with(catalog_hold_mark);
        return is_hold ? Result<void>() : sink_(item);
      };
      if (auto done = pass_on(key, snapshot, known_, without_holds); !done) return done;
    }
    return {};
  }

  Result<Bytes> ask(const client::BackupRequest& request, BytesView key) {
    if (auto held = hold_ ? hold_->keep() : Result<void>(); !held)
      return std::unexpected(held.error());
    auto answer = patiently([&] {
      copy_.progress(share_before(key));
      Result<Bytes> out;
      request.send(copy_.client, [&out](Result<Bytes> result) { out = std::move(result); });
      copy_.client.run_until_idle();
      return out;
    });
    if (answer) copied_.moved_bytes += request.arguments.size() + answer->size();
    return answer;
  }

  Result<Bytes> scan(PartitionId partition, BytesView from, const KnownItems::Next& known) {
    wire::BackupScan asked{.from = from, .to = known.end, .known = known.hashes};
    for (const Bucket& bucket : copy_.buckets) {
      asked.buckets.push_back({.id = bucket.id, .is_lww = bucket.resolver == Resolver::lww});
    }
    copy_.pace.wait();
    // Every request must name a bucket, but for a backup scan any bucket will do: the node always
    // uses the highest R of all buckets.
    return ask({.bucket = copy_.buckets.front().name,
                .partition = partition,
                .arguments = wire::encode(asked)},
               from);
  }

  /// Copies one page of a scan into the backup. Returns the key at which the next page begins, or
  /// an empty key at the end of the partition.
  Result<Bytes> copy_page(PartitionId partition, BytesView from, Token last) {
    const KnownItems::Next known = known_.look_ahead(from, last);
    if (auto fine = known_.status(); !fine) return std::unexpected(fine.error());
    const auto bytes = scan(partition, from, known);
    if (bytes && bytes->empty()) {
      return fail(ErrorCode::unsupported_version,
                  "a node is too old for backups; upgrade all nodes");
    }
    const auto page = bytes ? wire::decode_backup_page(*bytes) : std::unexpected(bytes.error());
    if (!page) return std::unexpected(page.error());
    copy_.pace.count(page->bytes_read);
    copied_.generation = std::max(copied_.generation, page->generation);

    // The page's values by key. nullopt means that the item is the same as in the previous backup.
    std::map<BytesView, std::optional<BytesView>> values;
    ByteReader added(page->added);
    while (added.ok() && added.left() > 0) {
      const wire::PatchStep step = wire::read_step(added);
      values[step.key] = step.value;
    }
    if (!added.ok() || page->confirmed.size() != known.keys.size()) {
      return fail(ErrorCode::corrupt, "a node sent a malformed page");
    }
    for (std::size_t i = 0; i < known.keys.size(); ++i) {
      if (page->confirmed[i] != 0) values[known.keys[i]] = std::nullopt;
    }
    for (const auto& [key, value] : values) {
      auto done = add_indexes(key, last);
      if (done) done = value ? add({.key = key, .value = *value}) : keep(key);
      if (!done) return std::unexpected(done.error());
    }
    Bytes next = page->next.empty() ? known.end : Bytes(page->next);
    if (auto done = add_indexes(next, last); !done) return std::unexpected(done.error());
    return next;
  }

  /// Copies an unchanged item from the previous backup to `sink_`. If the item is the head of a
  /// large register, also copies the register's records.
  Result<void> keep(BytesView key) {
    auto item = known_.seek(key);
    if (!item) return fail(ErrorCode::corrupt, "a node does not match the backup before");
    do {
      if (auto taken = sink_(*item); !taken) return taken;
      known_.advance();
      item = known_.current();
    } while (is_register_record(item));
    return item ? Result<void>() : known_.status();
  }

  Result<void> add(const Item& item) {
    if (!item.value.empty() && !wire::has_kind(item.value, wire::ItemKind::register_head)) {
      return sink_(item);
    }
    const ItemKey key = split_key(item);
    const auto bucket = std::ranges::find(copy_.buckets, key.bucket, &Bucket::id);
    if (bucket == copy_.buckets.end()) return fail(ErrorCode::corrupt, "a node sent a wrong key");
    return copy_register(register_copy(bucket->name, item.key, known_), sink_);
  }

  ClusterCopy copy_;
  const ItemSink& sink_;
  KnownItems known_;
  Copied copied_;
  std::optional<FileHold> hold_;
  std::map<Bytes, RegisterSnapshot> indexes_;  // by their keys; they are read, but not passed on
};

}  // namespace

Result<Copied> copy_cluster(ClusterCopy copy, const ItemSink& sink) {
  if (copy.buckets.empty()) return Copied{};
  return Copier(std::move(copy), sink).run();
}

}  // namespace coterie::backup
