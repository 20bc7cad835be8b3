#pragma once

#include <cstddef>

/// The limits of `coterie export --format rdb`, besides those in base/redis_limits.h.
namespace coterie::limits {

/// The memory for the names of one register's collections. More names go to a temporary file.
inline constexpr std::size_t export_name_bytes = 8U << 20;

}  // namespace coterie::limits
