#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "storage/records/record.h"
#include "storage/records/record_counts.h"
#include "storage/records/record_roles.h"
#include "storage/records/register.h"

namespace coterie {

/// A key counts this many bytes besides its name and its value.
inline constexpr std::uint64_t key_weight_bytes = 64;
/// Each element counts as this many bytes, plus its sort key and its value.
inline constexpr std::uint64_t element_weight_bytes = 8;

/// Returns what an encoded record, register or page adds to the counts of its bucket. Tombstones
/// and malformed records weigh nothing. Does not verify the checksum.
///
/// The root of a large register has the weight of all its pages. Only a page without
/// Register::is_counted has a weight of its own.
[[nodiscard]] Weight weigh(const RecordRoles& roles, BytesView key, BytesView record);
/// Returns the same weight for a record that is decoded already. `leaf` is its leaf_hash().
[[nodiscard]] Weight weigh_decoded(BytesView key, const Record& record, std::uint64_t leaf);

/// Finds the same weight for a register that the caller skims anyway (register_skim.h).
class RegisterWeigher {
 public:
  RegisterWeigher(const RecordRoles& roles, BytesView key) : roles_(roles), key_(key) {}

  /// Call this for each entry of the register.
  void operator()(const RegisterEntry& entry);
  /// `leaf` is the register's leaf_hash().
  [[nodiscard]] Weight weight(const Register& skimmed, std::uint64_t leaf) const;

 private:
  const RecordRoles& roles_;
  BytesView key_;
  Weight entries_;
  bool has_elements_ = false;
};

/// Returns the counts of one record of the register that is stored under `key`.
[[nodiscard]] RecordCounts counts_of(const RecordRoles& roles, const RegisterEntry& entry,
                                     BytesView key);

/// Returns the earlier of two expiry times, of which 0 means never.
[[nodiscard]] constexpr std::uint64_t earlier_expiry(std::uint64_t one, std::uint64_t other) {
  return one == 0 || (other != 0 && other < one) ? other : one;
}

}  // namespace coterie
