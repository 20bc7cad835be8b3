#pragma once

#include "base/random.h"
#include "node/ports/redis/lua/sandbox.h"

namespace coterie::redis::lua {

/// Loads `cjson`, `cmsgpack`, `struct`, `bit`, and the parts of Lua's standard library that cannot
/// reach outside the Sandbox. Potentially slow functions count their work towards the script's step
/// limit. After this call, scripts cannot add globals. `random` must outlive the interpreter.
void open_library(lua_State* state, Random& random);

}  // namespace coterie::redis::lua
