#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "node/registers/call.h"
#include "storage/records/record_roles.h"
#include "storage/records/register.h"

/// A flush empties a bucket (docs/internals/keys-on-registers.md), but itself touches no register.
/// Each one loses its *keys* when it is next used: all heads and elements
/// (storage/records/record_roles.h). Plain records stay.
namespace coterie::registers {

/// Brings the draft up to its bucket's last flush. `calls` must wait while Draft::is_flushing().
void catch_up_with_flushes(Draft& draft, std::span<Queued> calls);

enum class Swept : std::uint8_t {
  nothing,  ///< the register has no key, and the change may be undone
  part,     ///< a further change must follow
  all,
};
/// Removes keys as the current change, until the changed pages have about `most_bytes`.
[[nodiscard]] Swept remove_keys(PageTree& tree, Pages& pages, std::size_t most_bytes);

/// Removes all keys as a part of the current change, to empty a bucket that is one register. If
/// all owners have lost a page that it needs, it removes all records.
void remove_keys(Draft& draft);

/// Returns true if a plain record with this sort key would lie among or behind the elements of
/// keys. It could harm a key, or be erased with it.
[[nodiscard]] bool lies_among_elements(Draft& draft, BytesView sort_key);

/// Removes the flushed keys from a register without pages, for a reader that changes nothing.
/// `flushes` is the number of its bucket.
void hide_flushed_keys(const RecordRoles& roles, Register& contents, std::uint64_t flushes);

}  // namespace coterie::registers
