#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/codec.h"

/// The records that hold Redis keys in a register (docs/reference/storage-formats.md, Redis data).
/// Each key has a *head*. A collection or a long string has further records for its elements, after
/// all heads.
namespace coterie::redis {

enum class Type : std::uint8_t {
  string = 1,
  list = 2,
  set = 3,
  hash = 4,
  sorted_set = 5,
  stream = 6
};

/// Returns the type's name as the Redis TYPE command reports it.
[[nodiscard]] std::string_view name_of(Type type);

/// The first byte of a head's sort key. The key's hash and name follow.
inline constexpr char key_mark = 'k';
/// The first byte of an element's sort key. The collection's id and the element's key follow.
inline constexpr char element_mark = 'o';
inline constexpr std::size_t head_prefix_bytes = 9;
/// The head of a string in chunks (string_records.h) begins with this byte, in place of a Type.
inline constexpr char chunked_string_mark = 7;
/// The maximum length of a string, as in Redis.
inline constexpr std::size_t longest_string_bytes = 512U << 20;

/// Returns the beginning of the sort keys of all heads whose keys have this hash.
[[nodiscard]] Bytes head_prefix(std::uint64_t hash);
/// Returns the sort key of a Redis key's head.
[[nodiscard]] Bytes head_key(BytesView key);
/// Returns the prefix of a collection's sort keys. It encodes the collection's id, `object`, in as
/// few bytes as possible. Prefixes sort in the same order as the ids.
[[nodiscard]] Bytes element_prefix(std::uint64_t object);
/// Returns the value of a collection's head.
[[nodiscard]] Bytes collection_head(Type type, std::uint64_t object);

/// Returns the earlier of two expiry times, where 0 means never.
[[nodiscard]] constexpr std::uint64_t earlier_expiry(std::uint64_t one_ms, std::uint64_t other_ms) {
  return one_ms == 0 || (other_ms != 0 && other_ms < one_ms) ? other_ms : one_ms;
}

/// What the head of a hash says about its expiring fields (hash_records.h). Times are in
/// milliseconds since 1970.
struct ExpiringFields {
  std::uint64_t key_ms = 0;    ///< when the key itself expires; 0 means never
  std::uint64_t first_ms = 0;  ///< no field expires before this time; 0 if none expires
  std::uint64_t last_ms = 0;   ///< when the last field expires; 0 if some field never does

  /// Returns the expiry of the head's record. A hash ends with its key, or with its last field.
  [[nodiscard]] std::uint64_t end_ms() const { return earlier_expiry(key_ms, last_ms); }
  bool operator==(const ExpiringFields&) const = default;
};
/// Returns the value of the head of a hash with expiring fields.
[[nodiscard]] Bytes hash_head(std::uint64_t object, const ExpiringFields& fields);

struct Head {
  BytesView key;
  Type type{};
  std::optional<BytesView> text = {};  ///< the value of a string, unless it lies in chunks
  std::size_t length = 0;              ///< the length of any string
  std::uint64_t object = 0;            ///< the id of the elements, if there is no `text`
  std::optional<ExpiringFields> fields = {};

  /// Returns the expiry that TTL shows, given that of the head's record.
  [[nodiscard]] std::uint64_t key_expires_ms(std::uint64_t record_expires_ms) const {
    return fields ? fields->key_ms : record_expires_ms;
  }
};
/// Decodes a head. Returns nullopt for any other record. A head contains the hash of its key, so
/// records of the native protocol are not mistaken for heads.
[[nodiscard]] std::optional<Head> head_in(BytesView sort_key, BytesView value);
/// Decodes the value of a record that is known to be the head of `key`.
[[nodiscard]] Head decode_head(BytesView key, BytesView value);

struct ElementKey {
  std::uint64_t object = 0;
  BytesView key;
};
/// Splits the sort key of an element. Returns nullopt if it has another form.
[[nodiscard]] std::optional<ElementKey> element_in(BytesView sort_key);

/// The width of a scan cursor. Some JavaScript clients store the cursor in a double, which
/// represents integers exactly only up to 53 bits.
inline constexpr unsigned member_cursor_bits = 53;

/// Returns the key under which a field or a set member is stored: a hash of its name, followed by
/// the name itself. The hash also serves as the scan cursor. The key's first byte is always 0.
[[nodiscard]] Bytes member_key(BytesView name);
/// Returns the key of the record that orders a member of a sorted set by its score.
[[nodiscard]] Bytes rank_key(double score, BytesView name);

/// Encodes a score as eight bytes that sort in numeric order. -0 is encoded as 0, because the two
/// are equal.
[[nodiscard]] Bytes encode_score(double score);
/// Decodes the eight bytes of a sorted set's score.
[[nodiscard]] double decode_score(BytesView bytes);

/// Names an entry of a stream.
struct StreamId {
  std::uint64_t ms = 0;
  std::uint64_t sequence = 0;

  static constexpr StreamId max() { return {UINT64_MAX, UINT64_MAX}; }
  [[nodiscard]] constexpr StreamId next() const {
    return {sequence == UINT64_MAX ? ms + 1 : ms, sequence + 1};
  }
  [[nodiscard]] constexpr StreamId previous() const {
    return {sequence == 0 ? ms - 1 : ms, sequence - 1};
  }
  constexpr auto operator<=>(const StreamId&) const = default;
};
/// Returns a text such as "1700000000000-0".
[[nodiscard]] std::string to_text(StreamId id);

/// The element key of a stream's entry is this byte and the entry's id.
inline constexpr char stream_entry_mark = 1;
inline constexpr std::size_t stream_id_bytes = 16;
/// Writes an id so that the bytes sort like the ids.
void write_id(ByteWriter& writer, StreamId id);
StreamId read_id(ByteReader& reader);

}  // namespace coterie::redis
