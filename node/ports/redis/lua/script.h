#pragma once

#include <expected>
#include <optional>

#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/lua/libraries.h"

namespace coterie::redis::lua {

inline constexpr BytesView no_script = "NOSCRIPT No matching script. Please use EVAL.";
inline constexpr BytesView no_function = "ERR Function not found";

struct Script {
  BytesView text;
  Words keys = {};
  Words arguments = {};
  bool only_reads = false;
  /// If this is not empty, `text` is a library, and this is the name of the function to call.
  BytesView function = {};
};

/// Runs a script and writes its answer or its error. If the script exceeds a limit, sets
/// `Effects::abort_reason` instead.
void run_script(Invocation& call, const Script& script);

/// Runs the code of a library, and returns what it registers, or the error for the client. Adds the
/// work to `Effects::script_steps`.
[[nodiscard]] std::expected<Library, Bytes> inspect_library(BytesView code, Effects& effects);

/// Returns the error for a script that cannot be compiled, or nullopt if it can.
[[nodiscard]] std::optional<Bytes> compile_error(BytesView text);

/// Returns the SHA-1 hash of `text` as 40 hexadecimal digits. Redis clients identify scripts by
/// this hash.
[[nodiscard]] Bytes sha1_hex(BytesView text);

}  // namespace coterie::redis::lua
