#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "tools/backup/blocks.h"

namespace coterie::backup {

/// One entry of a backup (base/wire/backup.h).
struct Item {
  BytesView key;
  BytesView value;
};
using ItemSink = std::function<Result<void>(const Item&)>;

/// The parts of an item's key, which has the same form as a key on a node's disk.
struct ItemKey {
  BucketId bucket;
  BytesView partition_key;
  BytesView sort_key;
};
[[nodiscard]] ItemKey split_key(const Item& item);
/// Returns the fraction of the ring that lies before the key's token, from 0 to 1.
[[nodiscard]] double share_before(BytesView key);
/// Returns the key of a register's head.
[[nodiscard]] Bytes register_key(Token token, BucketId bucket, BytesView partition_key);
/// Returns the key under which a backup stores one record of a register.
[[nodiscard]] Bytes record_key(BytesView register_key, BytesView sort_key);

/// The number of records in a list of items, and a hash of the list.
struct Tally {
  std::uint64_t records = 0;
  std::uint64_t hash = 0;

  void add(const Item& item);
  bool operator==(const Tally&) const = default;
};

/// An iterator over items in key order. It stops early if an error occurs.
class Items {
 public:
  virtual ~Items() = default;
  /// Returns the current item, or nullopt at the end. The item is valid until advance().
  [[nodiscard]] virtual std::optional<Item> current() = 0;
  /// Moves to the next item. Call this only after current() has returned an item.
  virtual void advance() = 0;
  [[nodiscard]] virtual Result<void> status() const = 0;

  /// Skips the items before `key`, and returns current().
  std::optional<Item> seek(BytesView key);
  /// Passes all remaining items to `sink`.
  [[nodiscard]] Result<void> drain(const ItemSink& sink);
};

/// Returns the items that result from applying the patches in order. The first patch applies to
/// `base`, or to an empty list if `base` is null. Only one block of each patch is in memory at a
/// time.
[[nodiscard]] std::unique_ptr<Items> patched(std::vector<Blocks> patches, Items* base = nullptr);

/// Takes a new list of items, and writes the patch that turns the list `base` into the new list.
class Differ {
 public:
  Differ(Items& base, Blocks& out) : base_(base), patch_(out) {}
  /// Adds the next item of the new list. Items must be added in ascending key order.
  [[nodiscard]] Result<void> add(const Item& item);
  [[nodiscard]] Result<Tally> finish();

 private:
  [[nodiscard]] Result<void> write_kept();

  Items& base_;
  PatchWriter patch_;
  Tally tally_;
  Bytes last_key_;
  // The first key and the length of the current sequence of items that are the same as in `base_`.
  // A single step of the patch will cover the whole sequence.
  Bytes kept_from_;
  std::uint64_t kept_ = 0;
};

}  // namespace coterie::backup
