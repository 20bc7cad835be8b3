#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/members.h"
#include "redis_formats/hash_records.h"

namespace coterie::redis {

/// The fields of a Redis hash, of which some may expire (redis_formats/hash_records.h).
class Hash {
 public:
  using Field = hashes::Field;

  /// Removes the fields that have expired, in logarithmic time. That is a change of the key.
  explicit Hash(Elements elements);
  /// Opens the hash at `key`. Returns nullopt if the command has already failed, or fails now
  /// because the key holds another type.
  [[nodiscard]] static std::optional<Hash> open(Invocation& call, BytesView key);

  [[nodiscard]] std::size_t size() const;
  /// Returns nullopt if the field's body is gone, because a node with a clock far ahead removed it.
  [[nodiscard]] std::optional<Field> at(std::size_t index) const;
  [[nodiscard]] std::vector<Field> all() const;
  /// See Draft::has_room_for().
  [[nodiscard]] bool has_room_for(std::size_t count) const { return elements_.has_room_for(count); }
  /// Call this before many calls of at(). The indexes must ascend.
  void want_each(std::span<const std::size_t> indexes) const;
  [[nodiscard]] std::optional<Field> find(BytesView name) const;
  [[nodiscard]] std::optional<BytesView> value_of(BytesView name) const;
  /// Returns about `count` lasting fields and as many expiring ones, from `cursor` on.
  [[nodiscard]] Members::Page scan(std::uint64_t cursor, std::size_t count) const;
  /// Returns true if a field with this expiry would be gone already.
  [[nodiscard]] bool has_passed(std::uint64_t time_ms) const {
    return time_ms <= elements_.now_ms();
  }

  /// Sets a field's value and its expiry, which must not have passed.
  void put(const Field& field);
  /// Removes a field. Returns false if there was no such field.
  bool remove(BytesView name);

 private:
  [[nodiscard]] bool has_timers() const { return elements_.expiring_fields().has_value(); }
  /// Returns the index of the first element whose key begins with `mark` or a higher byte.
  [[nodiscard]] std::size_t start_of(char mark) const { return elements_.position(Bytes(1, mark)); }
  [[nodiscard]] std::optional<Field> body_of(BytesView name) const;
  void update_head();

  Elements elements_;
};

/// Returns the revision of the key's last change, or 0 if it is absent. The expiry of a field
/// counts as a change.
[[nodiscard]] std::uint64_t revision_of(Keyspace& data, BytesView key);

/// Returns the expiry times of a key's fields. The value `present` may have any type, or be absent.
[[nodiscard]] FieldTimes field_times(Keyspace& data, BytesView key,
                                     const std::optional<Value>& present);

/// Fails the command unless all nodes know the records of expiring fields.
void require_field_expiry(Invocation& call);

}  // namespace coterie::redis
