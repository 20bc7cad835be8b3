#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "base/wire/merging.h"
#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

/// Makes the reply of one command that writes.
struct Write {
  enum class Form : std::uint8_t {
    ok,
    sum,   ///< the sum of the outcomes' numbers
    text,  ///< the value that the first operation has read
  };

  Form form = Form::sum;
  BytesView not_whole = not_an_integer;  ///< the error if an addition meets a text
  Bytes late_error = {};                 ///< a reply that counts only if the key holds a text

  [[nodiscard]] static bool serves(const Command& command);
  /// Appends the operations of a command whose keys are all equal. If its arguments are invalid,
  /// the call fails, and the operations must be dropped. They point into the call's words.
  [[nodiscard]] static Write plan(const Command& command, Invocation& call,
                                  std::vector<merging::Operation>& operations);
  void answer(std::span<const merging::Outcome> outcomes, Reply& reply) const;
};

}  // namespace coterie::redis
