#pragma once

#include <cstdint>
#include <span>

#include "node/registers/call.h"
#include "storage/records/register.h"

/// What FLUSHDB does to one register (docs/internals/flushes.md). A flush itself touches no
/// register. Each one loses its Redis keys when it is next used.
namespace coterie::registers {

/// Brings the draft up to its bucket's last flush, before `calls` run on it.
void catch_up_with_flushes(Draft& draft, std::span<Queued> calls);

/// Removes the Redis keys of a draft as the current change. Other records
/// stay, with two exceptions in large registers (docs/internals/flushes.md).
void remove_redis_keys(Draft& draft);

/// Removes the flushed keys from a register without pages, for a reader that changes nothing.
/// `flushes` is the number of its bucket.
void hide_flushed_keys(Register& contents, std::uint64_t flushes);

}  // namespace coterie::registers
