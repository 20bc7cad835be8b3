#pragma once

#include <cstdint>

#include "node/coordinator/common/parts.h"
#include "node/coordinator/common/slab.h"

namespace coterie::coordinator {

/// Retries an operation that an owner refused because the operation used an outdated configuration.
/// Returns false if this node does not know a newer configuration yet.
///
/// The retry is a new operation with a copy of the client's request, so that answers from the old
/// configuration do not count. `go_on` is called with the new operation's id, the new operation and
/// the newer configuration. If the limit on operations has been reached, `give_up` is called
/// instead. Either callback must end the old operation.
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
