#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <variant>

#include "base/bytes.h"
#include "base/error.h"
#include "base/wire/merging.h"
#include "client/requests.h"
#include "client/results.h"

/// The counters, sets, maps and texts of merging buckets (docs/guides/merging.md).
namespace coterie::client {

using SetMembers = std::set<Bytes>;
/// Each field of a map is a text or a counter.
using MapFields = std::map<Bytes, std::variant<Bytes, std::int64_t>>;

/// A decoded value. Its type says which one of `text`, `count`, `members` and `fields` is used.
struct TypedValue {
  ValueType type = ValueType::text;
  Bytes text{};
  std::int64_t count = 0;
  SetMembers members{};
  MapFields fields{};
  /// When the key expires, in milliseconds since 1970. 0 means never.
  std::uint64_t expires_ms = 0;

  bool operator==(const TypedValue&) const = default;
};

/// Decodes a value from a get, a scan, a feed or an outcome. Errors: corrupt.
[[nodiscard]] Result<TypedValue> decode_value(const Sibling& sibling);
/// Returns the value as a read would return it, without a timestamp.
[[nodiscard]] Sibling encode_value(const TypedValue& value);

// These functions take the siblings of a key. A key without a value counts as 0, or as empty. A
// text that is a whole number is a count, too. Errors: wrong_type, too_many_siblings, corrupt.
[[nodiscard]] Result<std::int64_t> count_of(std::span<const Sibling> siblings);
[[nodiscard]] Result<SetMembers> members_of(std::span<const Sibling> siblings);
[[nodiscard]] Result<MapFields> fields_of(std::span<const Sibling> siblings);

/// Operations on one key, which take effect at once or not at all. Most calls append one operation.
/// The comments say what its ChangeOutcome::number is.
///
///     client.change(cart, ValueChange().add_to_field("tea", 2).remove_field("jam").expire_in(1h));
class ValueChange {
 public:
  ValueChange& read();        ///< 1 if the key has a value; ChangeOutcome::value is that value
  ValueChange& remove_key();  ///< 1 if the key had a value
  /// Replaces a text, and keeps the expiry.
  ValueChange& set_text(BytesView text);
  ValueChange& add(std::int64_t amount);                           ///< the new count
  ValueChange& add_member(BytesView member);                       ///< 1 if the member is new
  ValueChange& remove_member(BytesView member);                    ///< 1 if the set had it
  ValueChange& set_field(BytesView name, BytesView text);          ///< 1 if the field is new
  ValueChange& add_to_field(BytesView name, std::int64_t amount);  ///< the new count
  ValueChange& remove_field(BytesView name);                       ///< 1 if the map had it
  /// 1 if the key has a value. A time that has passed removes the key.
  ValueChange& expire_in(std::chrono::milliseconds time);
  ValueChange& expire_at(std::uint64_t ms_since_1970);
  ValueChange& persist();  ///< 1 if the key had an expiry
  /// Replaces the key's value and its expiry, with several operations. Two equal assignments give
  /// the same value as one, even if they are concurrent. So it is safe to repeat one that is in
  /// doubt.
  ValueChange& assign(const TypedValue& value);
  /// Appends any operation of the protocol, such as an expiry with conditions.
  ValueChange& append(const merging::Operation& operation);

  /// Limits all removals to what the read with this context has returned. Without it, they remove
  /// all that the cluster has when the change arrives. An empty context removes nothing. A counter
  /// keeps its later additions; if they cannot be told from the earlier ones, it stays whole.
  ValueChange& only_seen(Context context);

  /// Returns the change as a write, for Client::write_many().
  [[nodiscard]] Write of(Key key) const;

 private:
  Bytes encoded_ = merging::encode(merging::Change{});
  Context context_;
};

}  // namespace coterie::client
