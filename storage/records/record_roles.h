#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace coterie {

/// The sort keys from `from` up to but not including `to`. Without `to`, the range has no end.
struct SortKeyRange {
  BytesView from = {};
  std::optional<BytesView> to = {};

  [[nodiscard]] bool has(BytesView key) const { return key >= from && (!to || key < *to); }
  [[nodiscard]] bool meets(const SortKeyRange& other) const {
    return has(other.from) || other.has(from);
  }
  [[nodiscard]] bool covers(const SortKeyRange& other) const {
    return other.from >= from && other.to && other.to <= to;
  }
};

enum class RecordRole : std::uint8_t { plain, head, element };

/// Says how a front end keeps its keys in registers. Each key has one record as its *head*, and
/// may have *elements*, which share a numeric id. All other records are plain. Counts tell the
/// three roles apart, and a flush leaves the plain records.
///
/// node/main.cc hands in this table, which must outlive its users. Stored counts depend on its
/// answers, so they must never change.
struct RecordRoles {
  /// All heads lie in the first range, and all elements in the second. Both ranges have an end,
  /// and may also hold plain records.
  SortKeyRange heads;
  SortKeyRange elements;
  /// A quick check. It is exact for heads, but may call a plain record an element.
  RecordRole (*role_of)(BytesView sort_key, BytesView value);
  /// Returns true if a key can have an element with exactly this sort key.
  bool (*has_element_form)(BytesView sort_key);
  /// Returns the id of a head's elements. Returns nullopt if the record owns no elements.
  std::optional<std::uint64_t> (*owned_id)(BytesView sort_key, BytesView value);
  /// Returns the prefix of the elements with this id. Prefixes sort like their ids.
  Bytes (*element_prefix)(std::uint64_t id);
  /// Returns the highest id whose prefix is not above a sort key in `elements`.
  std::uint64_t (*id_at)(BytesView sort_key);
  /// The bytes of each head that users do not see. Counts leave them out.
  std::size_t hidden_head_bytes;
  /// The front end keeps its own data under this partition key. Those heads are not counted as
  /// keys, and the size limit of the bucket does not block their changes.
  BytesView exempt_partition_key;
  /// Whether clients see the keys under this partition key depends on the bucket's settings, so
  /// their count is only an estimate.
  BytesView estimated_partition_key;
  /// The message that refuses a plain record among the elements.
  std::string_view misplaced_record;
  /// Tells the user how to import heads and elements above the value size limit.
  std::string (*import_advice)(const std::string& bucket);
};

}  // namespace coterie
