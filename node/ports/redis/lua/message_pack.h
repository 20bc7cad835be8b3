#pragma once

#include "node/ports/redis/lua/sandbox.h"

namespace coterie::redis::lua {

/// Sets the global `cmsgpack`, which turns Lua values into MessagePack and back, as in Redis.
void open_message_pack(lua_State* state);

}  // namespace coterie::redis::lua
