#include "node/ports/redis/lua/values.h"

#include <limits>
#include <lua.hpp>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis::lua {
namespace {

constexpr std::uint64_t steps_a_value = 16;

void push_collection(lua_State* state, char type, std::int64_t size, BytesView& written) {
  lua_newtable(state);
  for (std::int64_t i = 1; i <= size && !written.empty(); ++i) {
    if (type == '*') lua_pushinteger(state, i);
    push_answer(state, written);
    if (type == '%') push_answer(state, written);
    if (type == '~') lua_pushboolean(state, 1);
    lua_rawset(state, -3);
  }
  if (type != '*') wrap_as(state, type == '%' ? "map" : "set");
}

/// If the table on top of the Lua stack has a field `name` of the given type, pushes that field and
/// returns true.
bool has_field(lua_State* state, const char* name, int type) {
  if (push_field(state, name) == type) return true;
  lua_pop(state, 1);
  return false;
}

void write_pairs(lua_State* state, bool is_map, Version spoken, Reply& reply, std::size_t depth) {
  std::size_t size = 0;
  for (lua_pushnil(state); lua_next(state, -2) != 0; lua_pop(state, 1)) ++size;
  is_map ? reply.map(size) : reply.set(size);
  for (lua_pushnil(state); lua_next(state, -2) != 0;) {
    lua_pushvalue(state, -2);
    write_value(state, spoken, reply, depth);
    is_map ? write_value(state, spoken, reply, depth) : lua_pop(state, 1);
  }
}

/// Converts the table on top of the Lua stack to a Redis reply. May leave extra values on the
/// stack.
void write_table(lua_State* state, Version spoken, Reply& reply, std::size_t depth) {
  if (has_field(state, "err", LUA_TSTRING)) return reply.error(text_at(state, -1));
  if (has_field(state, "ok", LUA_TSTRING)) return reply.status(text_at(state, -1));
  if (has_field(state, "double", LUA_TNUMBER)) return reply.number(lua_tonumber(state, -1));
  if (has_field(state, "big_number", LUA_TSTRING)) return reply.big_number(text_at(state, -1));
  if (has_field(state, "verbatim_string", LUA_TTABLE)) {
    const int table = lua_gettop(state);
    if (has_field(state, "format", LUA_TSTRING)) {
      lua_pushvalue(state, table);
      if (has_field(state, "string", LUA_TSTRING)) {
        return reply.verbatim(text_at(state, table + 1), text_at(state, -1));
      }
    }
    lua_settop(state, table - 1);
  }
  if (has_field(state, "map", LUA_TTABLE)) return write_pairs(state, true, spoken, reply, depth);
  if (has_field(state, "set", LUA_TTABLE)) return write_pairs(state, false, spoken, reply, depth);
  int size = 0;  // an array ends at its first nil
  for (; lua_rawgeti(state, -1, size + 1), !lua_isnil(state, -1); ++size) lua_pop(state, 1);
  lua_pop(state, 1);
  reply.array(static_cast<std::size_t>(size));
  for (int i = 1; i <= size; ++i) {
    lua_rawgeti(state, -1, i);
    write_value(state, spoken, reply, depth);
  }
}

std::int64_t whole_part(double number) {
  const bool fits = number >= -0x1p63 && number < 0x1p63;
  return fits ? static_cast<std::int64_t>(number) : std::numeric_limits<std::int64_t>::min();
}

}  // namespace

void wrap_as(lua_State* state, const char* name) {
  lua_newtable(state);
  lua_insert(state, -2);
  lua_setfield(state, -2, name);
}

void push_answer(lua_State* state, BytesView& written) {
  luaL_checkstack(state, 4, "the answer is too deep");
  Sandbox::of(state).spend(steps_a_value);
  const BytesView line = take_line(written, written.find('\r'));
  if (line.empty() || line == "_") return lua_pushnil(state);
  if (line == "$-1" || line == "*-1") return lua_pushboolean(state, 0);
  const BytesView text = line.substr(1);
  const std::int64_t number = read_integer(text).value_or(0);
  switch (line[0]) {
    case '+':
    case '-':
      push_text(state, text);
      return wrap_as(state, line[0] == '+' ? "ok" : "err");
    case ':':
      return lua_pushinteger(state, number);
    case '#':
      return lua_pushboolean(state, text == "t" ? 1 : 0);
    case ',':
      lua_pushnumber(state, read_number(text).value_or(0));
      return wrap_as(state, "double");
    case '$':
      return push_text(state, take_line(written, static_cast<std::size_t>(number)));
    default:
      return push_collection(state, line[0] == '%' || line[0] == '~' ? line[0] : '*', number,
                             written);
  }
}

void write_value(lua_State* state, Version spoken, Reply& reply, std::size_t depth) {
  Sandbox& box = Sandbox::of(state);
  luaL_checkstack(state, 6, "the answer is too deep");
  box.spend(steps_a_value);
  const int top = lua_gettop(state);
  const int type = lua_type(state, top);
  if (type == LUA_TSTRING) {
    reply.bulk(text_at(state, top));
  } else if (type == LUA_TNUMBER) {
    reply.integer(whole_part(lua_tonumber(state, top)));
  } else if (type == LUA_TTABLE && depth < limits::redis_script_depth) {
    write_table(state, spoken, reply, depth + 1);
  } else if (type == LUA_TTABLE) {
    box.stop("the answer of the script is nested too deeply; nothing was changed");
  } else if (type == LUA_TBOOLEAN && spoken == Version::resp3) {
    reply.boolean(lua_toboolean(state, top) != 0);
  } else if (type == LUA_TBOOLEAN && lua_toboolean(state, top) != 0) {
    reply.integer(1);
  } else {
    reply.null();
  }
  if (reply.bytes().size() > limits::redis_script_answer_bytes) {
    box.stop("the answer of the script is too large; nothing was changed");
  }
  lua_settop(state, top - 1);
}

}  // namespace coterie::redis::lua
