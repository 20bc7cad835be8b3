#include "tools/backup/cluster_copy.h"

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "base/limits.h"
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
  Copier(CopySource& source, ClusterCopy& copy, const ItemSink& sink)
      : source_(source), copy_(copy), sink_(sink), known_(copy_.known) {}

  Result<std::uint64_t> run() {
    const std::uint32_t partitions = source_.partitions();
    for (PartitionId partition{0}; partition.value < partitions; ++partition.value) {
      const TokenRange tokens = bounds_of(partition, partitions);
      Result<Bytes> from;
      ByteWriter(*from).u64_sorted(tokens.first.value);
      while (from && !from->empty()) from = copy_page(partition, *from, tokens.last);
      if (!from) return std::unexpected(from.error());
    }
    return generation_;
  }

 private:
  Result<Bytes> scan(PartitionId partition, BytesView from, const KnownItems::Next& known) {
    wire::BackupScan asked{.from = from, .to = known.end, .known = known.hashes};
    for (const Bucket& bucket : source_.buckets()) {
      asked.buckets.push_back({.id = bucket.id, .resolver = bucket.resolver});
    }
    copy_.pace.wait();
    return source_.scan(partition, asked);
  }

  /// Copies one page of a scan into the backup. Returns the key at which the next page begins, or
  /// an empty key at the end of the partition.
  Result<Bytes> copy_page(PartitionId partition, BytesView from, Token last) {
    const KnownItems::Next known = known_.look_ahead(from, last);
    if (auto fine = known_.status(); !fine) return std::unexpected(fine.error());
    const auto bytes = scan(partition, from, known);
    const auto page = bytes ? wire::decode_backup_page(*bytes) : std::unexpected(bytes.error());
    if (!page) return std::unexpected(page.error());
    copy_.pace.count(page->bytes_read);
    generation_ = std::max(generation_, page->generation);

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
      auto done = source_.add_before(key, last, known_);
      if (done) done = value ? add({.key = key, .value = *value}) : keep(key);
      if (!done) return std::unexpected(done.error());
    }
    Bytes next = page->next.empty() ? known.end : Bytes(page->next);
    if (auto done = source_.add_before(next, last, known_); !done)
      return std::unexpected(done.error());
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
    return source_.add_register(item.key, known_);
  }

  CopySource& source_;
  ClusterCopy& copy_;
  const ItemSink& sink_;
  KnownItems known_;
  std::uint64_t generation_ = 0;
};

}  // namespace

Result<std::uint64_t> copy_pages(CopySource& source, ClusterCopy& copy, const ItemSink& sink) {
  return Copier(source, copy, sink).run();
}

}  // namespace coterie::backup
