#pragma once

#include "base/random.h"
#include "node/registers/redis/lua/sandbox.h"

namespace coterie::redis::lua {

/// Gives a Sandbox the parts of Lua's library that touch nothing outside it, and `cjson` and `bit`.
/// Functions that may take long count their steps. After this call, scripts cannot add globals.
/// `random` must outlive the interpreter.
void open_library(lua_State* state, Random& random);

}  // namespace coterie::redis::lua
