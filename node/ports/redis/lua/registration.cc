#include "node/ports/redis/lua/registration.h"

#include <algorithm>
#include <lua.hpp>

#include "base/limits/redis_limits.h"
#include "base/text/text.h"

namespace coterie::redis::lua {
namespace {

constexpr std::uint64_t steps_an_argument = 20;

void require_for_registration(lua_State* state, bool holds, const char* otherwise) {
  if (holds) return;
  lua_pushstring(state, otherwise);
  lua_error(state);
}

/// Reads the list of flags on top of the Lua stack.
std::uint8_t read_function_flags(lua_State* state) {
  require_for_registration(
      state, lua_istable(state, -1),
      "flags argument to redis.register_function must be a table representing function flags");
  unsigned flags = 0;
  for (int i = 1; lua_rawgeti(state, -1, i), !lua_isnil(state, -1); ++i) {
    Sandbox::of(state).spend(steps_an_argument);
    const BytesView given = text_at(state, -1);
    const auto* const found = std::ranges::find_if(
        script_flags, [given](BytesView flag) { return is_word(given, flag); });
    require_for_registration(state, found != script_flags.end(), "unknown flag given");
    flags |= 1U << (found - script_flags.begin());
    lua_pop(state, 1);
  }
  lua_pop(state, 1);
  return static_cast<std::uint8_t>(flags);
}

/// Reads the table of named arguments, and replaces it with the name and the callback.
void read_named_arguments(lua_State* state, Library::Function& function) {
  require_for_registration(state, lua_istable(state, 1),
                           "calling redis.register_function with a single argument is only "
                           "applicable to Lua table (representing named arguments).");
  lua_settop(state, 3);
  for (lua_pushnil(state); lua_next(state, 1) != 0; lua_settop(state, 4)) {
    Sandbox::of(state).spend(steps_an_argument);
    const BytesView key = lua_type(state, 4) == LUA_TSTRING ? text_at(state, 4) : "";
    if (is_word(key, "function_name")) {
      lua_replace(state, 2);
    } else if (is_word(key, "callback")) {
      lua_replace(state, 3);
    } else if (is_word(key, "flags")) {
      function.flags = read_function_flags(state);
    } else {
      require_for_registration(state, is_word(key, "description"),
                               "unknown argument given to redis.register_function");
      require_for_registration(
          state, lua_isstring(state, 5) != 0,
          "description argument given to redis.register_function must be a string");
      function.description = Bytes(text_at(state, 5));
    }
  }
  lua_remove(state, 1);
  require_for_registration(state, lua_isstring(state, 1) != 0,
                           "redis.register_function must get a function name argument");
  require_for_registration(state, lua_isfunction(state, 2),
                           "redis.register_function must get a callback argument");
}

int register_function(lua_State* state) {
  auto& registration = *static_cast<Registration*>(lua_touserdata(state, lua_upvalueindex(1)));
  const int callbacks = lua_upvalueindex(2);
  const auto require = [state](bool holds, const char* otherwise) {
    require_for_registration(state, holds, otherwise);
  };
  require(registration.is_open,
          "redis.register_function can only be called on FUNCTION LOAD command");
  Library::Function function;
  if (lua_gettop(state) == 1) read_named_arguments(state, function);
  require(lua_gettop(state) == 2, "wrong number of arguments to redis.register_function");
  require(lua_isstring(state, 1) != 0,
          "first argument to redis.register_function must be a string");
  require(lua_isfunction(state, 2),
          "second argument to redis.register_function must be a function");
  function.name = text_at(state, 1);
  const std::size_t bytes =
      function.name.size() + (function.description ? function.description->size() : 0);
  Sandbox::of(state).spend(steps_an_argument + bytes);
  require(registration.bytes + bytes <= limits::redis_script_bytes,
          "the names and descriptions of the functions are too long");
  require(is_valid_code_name(function.name),
          "Library names can only contain letters, numbers, or underscores(_) and must be at least "
          "one character long");
  push_text(state, lower_case(function.name));
  lua_pushvalue(state, -1);
  lua_rawget(state, callbacks);
  require(lua_isnil(state, -1), "Function already exists in the library");
  lua_pop(state, 1);
  lua_pushvalue(state, 2);
  lua_rawset(state, callbacks);
  registration.bytes += bytes;
  registration.functions.push_back(std::move(function));
  return 0;
}

}  // namespace

void offer_registration(lua_State* state, Registration& registration) {
  lua_newtable(state);
  lua_pushlightuserdata(state, &registration);
  lua_pushvalue(state, -2);
  lua_pushcclosure(state, register_function, 2);
  lua_setfield(state, -3, "register_function");
}

}  // namespace coterie::redis::lua
