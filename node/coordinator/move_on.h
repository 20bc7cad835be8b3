#pragma once

#include <cstdint>

#include "node/coordinator/parts.h"
#include "node/coordinator/slab.h"

namespace coterie::coordinator {

/// Continues an operation that an owner has refused for an outdated configuration. Returns false if
/// this node does not know a newer configuration yet.
///
/// A new operation replaces the old one, so that answers under the old configuration do not count.
/// `go_on(id, again, later)` gets the new operation, with a copy of the client's request. If there
/// is no room for a new one, `give_up()` is called instead. Both must end the old operation.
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
