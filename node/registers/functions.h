#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "base/bytes.h"
#include "base/error.h"
#include "node/registers/draft.h"

namespace coterie::registers {

/// A function that atomically reads and updates the records of one partition key, through a Draft.
/// It must depend only on the Draft and its arguments, because it may run several times for one
/// request. If a page of the register is missing or a limit is reached, the Draft's reads return
/// nothing from then on (Draft::is_stuck()). The function must still terminate safely.
struct Function {
  std::string_view name;
  /// Runs the function and returns the reply for the client. On an error, the caller discards the
  /// function's writes.
  Result<Bytes> (*run)(Draft& draft, BytesView arguments);
  /// Returns true if a call with these arguments changes nothing, so that a read is enough.
  bool (*only_reads)(BytesView arguments);
  /// The part that the function plays in transactions (transactions/rpcs.h).
  enum class Role : std::uint8_t {
    plain,    ///< waits while the register is locked
    passing,  ///< runs although the register is locked, and before the other calls of its round
    settling,
    locking,
  };
  Role role = Role::plain;
  /// True if the function may run only when all members of the cluster know transactions.
  bool needs_transactions = false;
  bool callers_say_goodbye = true;  ///< false if its callers never call `goodbye_function`
};

/// The name of the function with which a client says that it has ended (Outcomes::end()).
inline constexpr std::string_view goodbye_function = "goodbye";

/// Looks up a function by name in the list in functions.cc, and then in `more`. Returns null if it
/// is not found.
[[nodiscard]] const Function* find_function(std::string_view name,
                                            std::span<const Function> more = {});

}  // namespace coterie::registers
