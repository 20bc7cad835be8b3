#pragma once

#include <cstdint>

namespace coterie {

/// Counts of a set of live records (docs/internals/keys-on-registers.md).
struct RecordCounts {
  std::uint64_t records = 0;
  std::uint64_t expiring_records = 0;
  /// The keys of a front end (record_roles.h). In an eventual bucket, each record without a sort
  /// key is a head.
  std::uint64_t heads = 0;
  std::uint64_t expiring_heads = 0;
  std::uint64_t bytes = 0;

  RecordCounts& operator+=(const RecordCounts& other) {
    records += other.records;
    expiring_records += other.expiring_records;
    heads += other.heads;
    expiring_heads += other.expiring_heads;
    bytes += other.bytes;
    return *this;
  }
  bool operator==(const RecordCounts&) const = default;
};

/// The Weight::flushes of data that a flush does not remove.
inline constexpr std::uint64_t never_flushed = UINT64_MAX;

/// What one stored record adds to the counts of its bucket, or the sum for several records.
struct Weight {
  RecordCounts counts = {};
  std::uint64_t locks = 0;  ///< registers that a transaction has locked
  /// Registers whose heads are only estimated, for example with pages of an earlier release.
  std::uint64_t estimates = 0;
  /// The sum of the leaf hashes of all records that have any weight. Copies with equal sums hold
  /// the same living data.
  std::uint64_t hash = 0;
  /// No record expires before this time. 0 if none expires.
  std::uint64_t first_expiry_ms = 0;
  /// The data no longer exists if Bucket::flushes is higher.
  std::uint64_t flushes = never_flushed;

  [[nodiscard]] bool is_empty() const {
    return counts == RecordCounts() && locks == 0 && estimates == 0;
  }
  bool operator==(const Weight&) const = default;
};

}  // namespace coterie
