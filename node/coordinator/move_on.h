#pragma once

#include <cstdint>

#include "node/coordinator/parts.h"
#include "node/coordinator/slab.h"

namespace coterie::coordinator {

/// Retries an operation that an owner refused because its configuration was outdated. Returns false
/// if this node does not know a newer configuration yet.
///
/// The retry is a new operation, so that answers from the old configuration do not count. It gets a
/// copy of the client's request and is passed to `go_on(id, again, later)` as `again`. If the limit
/// on operations has been reached, `give_up()` is called instead. Either callback must end the old
/// operation.
template <class Operation, class GoOn, class GiveUp>
[[nodiscard]] bool move_on(Parts& parts, Slab<Operation>& operations, const Operation& operation,
                           Kind kind, const GoOn& go_on, const GiveUp& give_up) {
  const auto later = parts.later(operation.partition, operation.configuration, operation.is_sloppy,
                                 kind == Kind::put);
  if (!later) return false;
  const std::optional<std::uint64_t> next = operations.take(parts.options.operations);
  if (!next) {
    give_up();
    return true;
  }
  Operation& again = *operations.find(*next);
  using Asked = typename Operation::Asked;
  static_cast<Asked&>(again) = static_cast<const Asked&>(operation);
  go_on(*next, again, *later);
  return true;
}

}  // namespace coterie::coordinator
