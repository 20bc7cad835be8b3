#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"

/// The elements that hold the expiring fields of a hash (docs/reference/storage-formats.md, Redis
/// data). Other fields lie under their member_key(), before all of these.
///
/// An expiring field has two elements. Its *timer* is sorted by time, so that all expired fields
/// form one range. Its *body* is sorted by name, and has the value. The field exists as long as its
/// timer does.
namespace coterie::redis::hashes {

inline constexpr char timer_mark = 1;
inline constexpr char body_mark = 2;

/// The latest expiry of a field that Redis accepts, in milliseconds since 1970.
inline constexpr std::uint64_t latest_expiry_ms = (1ULL << 46) - 1;
/// The record of a body expires this much later than its field. So a node whose clock is a little
/// behind still finds the body of each timer that it counts.
inline constexpr std::uint64_t body_grace_ms = 1000;

struct Field {
  BytesView name = {};
  BytesView value = {};
  std::uint64_t expires_ms = 0;  ///< in milliseconds since 1970; 0 means never
};

[[nodiscard]] Bytes timer_key(std::uint64_t expires_ms, BytesView name);
/// Returns the name and the expiry in the key of a timer.
[[nodiscard]] Field timer_in(BytesView element_key);

[[nodiscard]] Bytes body_key(BytesView name);
[[nodiscard]] Bytes body_value(const Field& field);

/// Decodes any element of a hash. Returns nullopt for a timer.
[[nodiscard]] std::optional<Field> field_in(BytesView element_key, BytesView value);

}  // namespace coterie::redis::hashes
