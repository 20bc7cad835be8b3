#pragma once

#include <string_view>

#include "base/bytes.h"
#include "base/error.h"
#include "node/registers/draft.h"

namespace coterie::registers {

/// A function that reads and changes the records of one partition key, atomically. It must depend
/// only on the Draft and its arguments, because it may run several times for one call. It must also
/// end safely if reads suddenly return nothing (see Draft::is_stuck()).
struct Function {
  std::string_view name;
  /// Returns the answer for the client. If it returns an error, the caller drops the writes of this
  /// call.
  Result<Bytes> (*run)(Draft& draft, BytesView arguments);
  /// Returns true if a call with these arguments changes nothing, so that a read is enough.
  bool (*only_reads)(BytesView arguments);
};

/// Returns null if there is no such function. functions.cc lists all of them.
[[nodiscard]] const Function* find_function(std::string_view name);

}  // namespace coterie::registers
