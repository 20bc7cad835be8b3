#pragma once

#include <optional>

#include "node/redis/commands/command.h"

namespace coterie::redis::lua {

inline constexpr BytesView no_script = "NOSCRIPT No matching script. Please use EVAL.";

struct Script {
  BytesView text;
  Words keys;
  Words arguments;
  bool only_reads = false;
};

/// Runs a script and writes its answer or its error. If the script exceeds a limit, sets
/// `Effects::abort_reason` instead.
void run_script(Invocation& call, const Script& script);

/// Returns the error for a script that cannot be compiled, or nullopt if it can.
[[nodiscard]] std::optional<Bytes> compile_error(BytesView text);

/// Returns the SHA-1 hash of `text` as 40 hexadecimal digits. Redis clients identify scripts by
/// this hash.
[[nodiscard]] Bytes sha1_hex(BytesView text);

}  // namespace coterie::redis::lua
