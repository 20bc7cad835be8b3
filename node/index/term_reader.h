#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "base/error.h"
#include "base/wire/batch.h"
#include "base/wire/messages.h"
#include "node/index/field_values.h"
#include "node/index/json_fields.h"
#include "node/index/terms.h"
#include "storage/records/record.h"

namespace coterie::index {

/// The terms under which one index lists one record.
struct Terms {
  /// Sorted, and cut as in entries. The empty term stands for all terms: its entry is a candidate
  /// of every query. A record has it if it is damaged, or if one of its values has too many terms.
  std::vector<Bytes> all = {};
  bool has_value = false;  ///< false for a tombstone
  bool is_json = true;     ///< false if a value is not JSON
  std::array<Content, limits::index_fields> contents = {};
  /// When the last of the values expires. It is 0 if one never does, and in a merging bucket, where
  /// another copy may prolong the life of this copy's fields.
  std::uint64_t expires_ms = 0;

  [[nodiscard]] bool is_wide() const { return !all.empty() && all.front().empty(); }
  /// Returns false if the record lacks the first field.
  [[nodiscard]] bool is_listed() const;
  [[nodiscard]] Flaw flaw() const;
  bool operator==(const Terms&) const = default;
};

/// Finds the terms in values and records. Used by one thread.
class TermReader {
 public:
  /// Returns the terms of a stored record, for each of these indexes of the bucket. They include
  /// the siblings that a get would hide, because a merge with another copy may uncover them.
  [[nodiscard]] std::vector<Terms> terms_of(const Record& record, const Bucket& bucket,
                                            std::span<const Index* const> indexes);
  /// The same for the value of a record in a linearizable bucket. Its entries have no expiry.
  [[nodiscard]] std::vector<Terms> terms_of_text(BytesView text, const Bucket& bucket,
                                                 std::span<const Index* const> indexes);
  /// Returns the fields of a value that a get has returned.
  [[nodiscard]] FieldValues fields_of(const wire::SiblingView& value, const Index& index);
  /// Checks that a new value does not have too many terms. Errors: too_large.
  [[nodiscard]] Result<void> check_value(BytesView value, const Bucket& bucket);
  /// Checks each value that a batch puts, and the size of all their entries. Errors: too_large.
  [[nodiscard]] Result<void> check_batch(const wire::Batch& batch, const Bucket& bucket);
  /// Estimates the size of a record's entries in all indexes of its bucket.
  [[nodiscard]] std::size_t entry_bytes(const Record& record, const Bucket& bucket);
  /// Estimates that size for a record that has only this text.
  [[nodiscard]] std::size_t entry_bytes(BytesView text, const Bucket& bucket);

 private:
  JsonFields json_;
};

}  // namespace coterie::index
