#pragma once

#include <cstddef>

/// The limits of imports and exports of Redis data, besides those in base/limits/redis_limits.h.
namespace coterie::limits {

/// The memory for the names of one register's collections. More names go to a temporary file.
inline constexpr std::size_t export_name_bytes = 8U << 20;

/// `import --overwrite` holds at most this much of the old values, or else one larger value of up
/// to `value_bytes_most`.
inline constexpr std::size_t import_old_value_bytes = 1U << 20;
/// An import reads this many keys at a time with the SDK. It keeps only their contexts or
/// revisions.
inline constexpr std::size_t import_reads = 128;

}  // namespace coterie::limits
