#pragma once

#include "node/registers/redis/lua/sandbox.h"
#include "node/registers/redis/reply.h"

/// Turns the answers of commands into Lua values and back, by the rules of Redis.
namespace coterie::redis::lua {

/// Moves the first answer from `written` to the Lua stack. `written` must be output of a `Reply`.
void push_answer(lua_State* state, BytesView& written);
/// Replaces the value on top of the stack by a table that has it under this name, as in {ok="OK"}.
void wrap_as(lua_State* state, const char* name);
/// Pops a value and writes it. `spoken` is the version that the script chose with redis.setresp().
void write_value(lua_State* state, Version spoken, Reply& reply, std::size_t depth = 0);

}  // namespace coterie::redis::lua
