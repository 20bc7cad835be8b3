#pragma once

#include "node/ports/redis/formats/reply.h"
#include "node/ports/redis/lua/sandbox.h"

/// Converts between command replies and Lua values, following the same rules as Redis.
namespace coterie::redis::lua {

/// Removes the first Redis reply from `written` and pushes the reply onto the Lua stack. `written`
/// is not validated, so it must be output of our own class `Reply`.
void push_answer(lua_State* state, BytesView& written);
/// Wraps the value on top of the Lua stack in a table, under the key `name`. For example, "OK"
/// becomes {ok="OK"}.
void wrap_as(lua_State* state, const char* name);
/// Pops a value from the Lua stack and writes it to `reply`. `spoken` is the protocol version that
/// the script chose with redis.setresp().
void write_value(lua_State* state, Version spoken, Reply& reply, std::size_t depth = 0);

}  // namespace coterie::redis::lua
