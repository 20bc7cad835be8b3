#pragma once

#include "node/registers/redis/lua/sandbox.h"
#include "node/registers/redis/reply.h"

/// Converts between command replies and Lua values, following the same rules as Redis.
namespace coterie::redis::lua {

/// Consumes the first Redis reply in `written` and pushes it onto the Lua stack. `written` must
/// have been produced by a `Reply`.
void push_answer(lua_State* state, BytesView& written);
/// Wraps the value on top of the Lua stack in a table, under the key `name`. For example, "OK"
/// becomes {ok="OK"}.
void wrap_as(lua_State* state, const char* name);
/// Pops a value from the Lua stack and writes it to `reply`. `spoken` is the protocol version that
/// the script chose with redis.setresp().
void write_value(lua_State* state, Version spoken, Reply& reply, std::size_t depth = 0);

}  // namespace coterie::redis::lua
