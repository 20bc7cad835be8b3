#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "node/registers/call.h"
#include "storage/records/register.h"

/// What FLUSHDB does to one register (docs/internals/keys-on-registers.md). A flush itself touches
/// no register. Each one loses its Redis keys when it is next used.
namespace coterie::registers {

/// Brings the draft up to its bucket's last flush. `calls` must wait while Draft::is_flushing().
void catch_up_with_flushes(Draft& draft, std::span<Queued> calls);

enum class Swept : std::uint8_t {
  nothing,  ///< the register has no Redis key, and the change may be undone
  part,     ///< a further change must follow
  all,
};
/// Removes Redis keys as the current change, until the changed pages have about `most_bytes`.
[[nodiscard]] Swept remove_redis_keys(PageTree& tree, Pages& pages, std::size_t most_bytes);

/// Removes all Redis keys as a part of the current change, for FLUSHDB in an atomic database. If
/// all owners have lost a page that it needs, it removes all records.
void remove_redis_keys(Draft& draft);

/// Returns true if a record is the head of a Redis key, or has the form of an element.
[[nodiscard]] bool is_redis_record(BytesView sort_key, BytesView value);
/// Returns true if a plain record with this sort key would lie among or behind the elements of
/// Redis keys. It could damage such a key, or end with it.
[[nodiscard]] bool lies_in_redis_key(Draft& draft, BytesView sort_key);

/// Removes the flushed keys from a register without pages, for a reader that changes nothing.
/// `flushes` is the number of its bucket.
void hide_flushed_keys(Register& contents, std::uint64_t flushes);

}  // namespace coterie::registers
