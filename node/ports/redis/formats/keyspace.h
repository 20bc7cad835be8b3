#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "node/ports/redis/formats/stored_string.h"
#include "node/registers/draft.h"
#include "redis_formats/records.h"

/// How Redis keys and their values are laid out in a register (docs/reference/storage-formats.md,
/// Redis data).
namespace coterie::redis {

/// The value stored under a Redis key.
struct Value {
  Type type{};
  std::uint64_t revision = 0;  ///< the register's revision after the key's last change
  /// When the key expires, in wall-clock milliseconds since 1970; 0 means never.
  std::uint64_t expires_ms = 0;
  StoredString text = {};    ///< the key's value, if its type is string
  std::uint64_t object = 0;  ///< the collection's id, part of its elements' sort keys
  std::optional<ExpiringFields> fields = {};  ///< only for a hash with expiring fields

  [[nodiscard]] bool has_elements() const { return type != Type::string || text.is_chunked(); }
};

/// Returns an id that no elements in this register have.
[[nodiscard]] std::uint64_t next_object(registers::Draft& draft);

/// The elements of one list, set, hash, sorted set or stream. An element is a key and a value,
/// whose meaning depends on the collection's type. Elements are sorted by key. Removing the last
/// one also removes the collection's Redis key. Returned views are valid as long as the Draft that
/// was passed to the constructor.
class Elements {
 public:
  struct Element {
    BytesView key;
    BytesView value;
  };

  /// Adds many elements. That is much quicker than put() while their keys ascend. Use the
  /// collection again only after the filler has ended.
  class Filler {
   public:
    explicit Filler(Elements& elements) : elements_(elements) {}
    Filler(const Filler&) = delete;
    Filler& operator=(const Filler&) = delete;
    ~Filler() { flush(); }

    void add(BytesView element_key, BytesView value, std::uint64_t expires_ms = 0);

   private:
    struct Added {
      Bytes sort_key;
      Bytes value;
      std::uint64_t expires_ms = 0;
    };
    void flush();

    Elements& elements_;
    std::vector<Added> added_;
  };

  /// Opens the collection at `key`. `present` is the key's current value, or nullopt for a new
  /// collection.
  Elements(registers::Draft& draft, BytesView key, Type type, const std::optional<Value>& present);

  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] bool empty() const { return size() == 0; }
  /// Returns false if a change that adds data would be refused.
  [[nodiscard]] bool has_room() const { return draft_.no_room() == nullptr; }
  [[nodiscard]] Element at(std::size_t index) const;
  /// Call this before a walk over many elements; see Draft::want(). `each` says how many of them
  /// users count as one.
  void want(std::size_t first, std::size_t count, std::size_t each = 1) const;
  /// See Draft::has_room_for().
  [[nodiscard]] bool has_room_for(std::size_t count) const { return draft_.has_room_for(count); }
  /// The same for single elements, whose indexes must ascend.
  void want_each(std::span<const std::size_t> indexes) const {
    if (!empty()) draft_.want_each(begin_, indexes);
  }
  /// Returns the index of the first element whose key is not less than `element_key`.
  [[nodiscard]] std::size_t position(BytesView element_key) const;
  [[nodiscard]] std::optional<BytesView> find(BytesView element_key) const;

  /// The register removes the element by itself at `expires_ms`, unless that is 0.
  void put(BytesView element_key, BytesView value, std::uint64_t expires_ms = 0);
  /// Fills an empty collection with the elements of another one.
  void copy_from(const Elements& source);
  /// Removes an element from the collection. Returns false if there was no such element.
  bool remove(BytesView element_key);
  /// Removes `count` elements starting at index `first`, in logarithmic time.
  void remove_at(std::size_t first, std::size_t count);

  [[nodiscard]] const std::optional<ExpiringFields>& expiring_fields() const { return fields_; }
  /// Changes the head of a hash that is not empty. The key's own expiry stays as it is.
  void set_expiring_fields(std::optional<ExpiringFields> fields);
  /// Returns the time by which records expire, in milliseconds since 1970.
  [[nodiscard]] std::uint64_t now_ms() const { return draft_.now_ms(); }

 private:
  void locate() const;
  void after_removal();
  [[nodiscard]] Bytes full(BytesView element_key) const;
  void touch();
  void put_head();

  registers::Draft& draft_;
  Bytes head_key_;
  Bytes head_;  // the value of the head record, which describes the whole collection
  std::uint64_t object_;
  std::uint64_t expires_ms_ = 0;
  std::optional<ExpiringFields> fields_;
  Bytes prefix_;      // the common prefix of all elements' sort keys
  Bytes prefix_end_;  // the exclusive upper bound of the elements' sort keys
  // The cached index range of the collection's elements among the register's records. Any write to
  // the register invalidates the range; `located_at_` is the count of writes when the range was
  // computed.
  mutable std::size_t begin_ = 0;
  mutable std::size_t end_ = 0;
  mutable std::optional<std::uint64_t> located_at_;
};

/// The Redis keys that a request can use. The functions that name no key work on the register that
/// runs the request.
class Keyspace {
 public:
  /// See Request::may_spread.
  explicit Keyspace(registers::Draft& draft, bool may_spread = false)
      : draft_(draft), may_spread_(may_spread) {}

  [[nodiscard]] bool may_spread() const { return may_spread_; }
  [[nodiscard]] bool has_large_changes() const { return draft_.has_large_changes(); }
  [[nodiscard]] registers::Draft& draft_of(BytesView key) const;

  [[nodiscard]] std::optional<Value> find(BytesView key) const;
  [[nodiscard]] bool holds(BytesView key, Type type) const {
    const auto present = find(key);
    return present && present->type == type;
  }

  // The next four functions access the Redis keys by index, in the order of their hashes. An
  // expired key may still occupy an index. When find() removes such a key, the indexes of all later
  // keys decrease by one.
  [[nodiscard]] static std::uint64_t key_hash(BytesView key);
  [[nodiscard]] std::size_t key_count() const;
  [[nodiscard]] BytesView key_at(std::size_t index) const;
  /// Returns the index of the first key whose hash is not less than `hash`.
  [[nodiscard]] std::size_t key_position(std::uint64_t hash) const;

  /// Replaces whatever the key holds.
  void put_string(BytesView key, BytesView text, std::uint64_t expires_ms);
  /// Begins to change parts of a string; see StringEdit.
  [[nodiscard]] StringEdit edit_string(BytesView key, const StoredString& old, std::size_t size) {
    return {draft_of(key), key, old, size};
  }
  /// Returns the length to which edit_string() may grow a string.
  [[nodiscard]] std::size_t longest_string() const;
  /// Opens the collection at `key`. If the key exists, it must be of type `type`.
  [[nodiscard]] Elements open(BytesView key, Type type) {
    return {draft_of(key), key, type, find(key)};
  }
  /// Removes the key and all that it holds. Returns false if there was no such key.
  bool remove(BytesView key);
  /// Removes all keys.
  void clear();
  /// Renames the key `from` to `to`, overwriting any value at `to`. The elements of a collection
  /// are rewritten only if the keys are in different registers.
  void rename(BytesView from, BytesView to);
  /// Sets when the key expires. 0 means never. The key must exist.
  void set_expiry(BytesView key, std::uint64_t expires_ms);
  /// Copies the value and expiry time of `from` to `to`, overwriting any value there. `from` must
  /// exist and must differ from `to`.
  void copy(BytesView from, BytesView to);

  /// Returns the wall-clock time in milliseconds since 1970; see Draft::shown_ms().
  [[nodiscard]] std::uint64_t now_ms() const;

  /// Returns true if the command cannot continue, because its own register lacks a page or has
  /// reached a limit. Reads then return nothing, writes are ignored, and the command's result is
  /// discarded.
  [[nodiscard]] bool is_stuck() const { return draft_.is_stuck(); }
  /// Returns the largest reply that the request may have.
  [[nodiscard]] std::size_t most_reply_bytes() const;
  /// See Draft::notes_uses() and Draft::set_only_looks().
  [[nodiscard]] bool notes_uses() const { return draft_.notes_uses(); }
  void set_only_looks(bool only_looks) { draft_.set_only_looks(only_looks); }
  /// Returns the number of record lookups so far.
  [[nodiscard]] std::uint64_t reads() const { return draft_.reads(); }

 private:
  [[nodiscard]] std::optional<Value> find_head(registers::Draft& draft, BytesView sort_key) const;
  [[nodiscard]] std::size_t keys_before(BytesView sort_key) const;

  registers::Draft& draft_;
  bool may_spread_;
};

}  // namespace coterie::redis
