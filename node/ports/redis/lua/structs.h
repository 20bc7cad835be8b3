#pragma once

#include "node/ports/redis/lua/sandbox.h"

namespace coterie::redis::lua {

/// Sets the global `struct`, which packs numbers and texts as a format string says, as in Redis.
void open_structs(lua_State* state);

}  // namespace coterie::redis::lua
