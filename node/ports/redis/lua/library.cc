#include "node/ports/redis/lua/library.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdlib>
#include <lua.hpp>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/lua/message_pack.h"
#include "node/ports/redis/lua/pattern_steps.h"
#include "node/ports/redis/lua/structs.h"

extern "C" int luaopen_bit(lua_State* state);
extern "C" int luaopen_cjson(lua_State* state);

namespace coterie::redis::lua {
namespace {

constexpr std::uint64_t steps_a_call = 8;
constexpr std::uint64_t steps_a_number = 40;  // the cost, in script steps, of formatting one number
constexpr std::uint64_t steps_an_error = 1000;

// A function that computes what a call of a Lua library function will cost, from the arguments on
// the Lua stack. The cost is in steps, of which each script has a limited budget.
using Price = std::uint64_t (*)(lua_State* state);

/// Reads an integer argument and truncates it to 32 bits, as Lua's standard library does.
std::int64_t int_at(lua_State* state, int index, std::size_t absent) {
  return static_cast<int>(luaL_optinteger(state, index, static_cast<lua_Integer>(absent)));
}

std::size_t size_at(lua_State* state, int index) {
  return lua_type(state, index) == LUA_TNUMBER ? steps_a_number : lua_objlen(state, index);
}

std::uint64_t by_result(lua_State* /*state*/) {
  return 0;
}

std::uint64_t by_size(lua_State* state) {
  std::uint64_t steps = 0;
  for (int i = lua_gettop(state); i > 0; --i) steps += size_at(state, i);
  return steps;
}

std::uint64_t by_repeats(lua_State* state) {
  const auto count = static_cast<std::uint64_t>(std::max<std::int64_t>(int_at(state, 2, 0), 0));
  return count * (2 + size_at(state, 1)) / 2;
}

std::uint64_t by_sorting(lua_State* state) {
  const std::size_t size = size_at(state, 1);
  return steps_a_call * size * static_cast<std::uint64_t>(std::bit_width(size));
}

/// Returns the cost, in script steps, of shifting a Lua table's elements. The second Lua argument
/// is the index at which the shift starts.
template <int Arguments>
std::uint64_t by_moves(lua_State* state) {
  if (lua_gettop(state) < Arguments) return 0;
  const std::size_t size = size_at(state, 1);
  return static_cast<std::uint64_t>(
      std::abs(static_cast<std::int64_t>(size) - int_at(state, 2, size)));
}

/// Returns how many steps to charge a script for unpack() or table.concat(), which process a range
/// of table elements. A range large enough to cause an overflow inside Lua costs more than the
/// script's step limit, so it is refused.
template <int First>
std::uint64_t by_range(lua_State* state) {
  const auto size = int_at(state, First + 1, size_at(state, 1)) - int_at(state, First, 1);
  return 4 * static_cast<std::uint64_t>(std::max<std::int64_t>(size, 0));
}

std::uint64_t by_entries(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  std::uint64_t steps = 0;
  for (lua_pushnil(state); lua_next(state, 1) != 0; lua_pop(state, 1)) steps += steps_a_call;
  return steps;
}

Search first_search(lua_State* state) {
  const BytesView text = text_at(state, 1);
  const lua_Integer asked = luaL_optinteger(state, 3, 1);
  const lua_Integer from = asked < 0 ? std::ssize(text) + asked : asked - 1;
  return {.text = text,
          .pattern = text_at(state, 2),
          .from = static_cast<std::size_t>(std::clamp<lua_Integer>(from, 0, std::ssize(text)))};
}

std::uint64_t by_match(lua_State* state) {
  return size_at(state, 2) + pattern_steps(first_search(state), Sandbox::of(state).steps_left());
}

std::uint64_t by_find(lua_State* state) {
  const Search search = first_search(state);
  const bool is_pattern = search.pattern.find_first_of("^$*+?.([%-") < search.pattern.find('\0');
  if (is_pattern && lua_toboolean(state, 4) == 0) return by_match(state);
  const std::uint64_t most = Sandbox::of(state).steps_left();
  std::uint64_t steps = search.pattern.size();
  for (BytesView rest = search.text.substr(search.from);
       !rest.empty() && !rest.starts_with(search.pattern) && steps <= most; rest.remove_prefix(1)) {
    steps += 1 + (rest[0] == search.pattern[0] ? search.pattern.size() / Sandbox::bytes_a_step : 0);
  }
  return steps;
}

template <bool Replaces>
std::uint64_t by_all_matches(lua_State* state) {
  const BytesView text = text_at(state, 1);
  const std::size_t all = text.size() + 1;
  const Search search{
      .text = text,
      .pattern = text_at(state, 2),
      .may_anchor = Replaces,
      .matches = Replaces ? static_cast<std::uint64_t>(int_at(state, 4, all)) : all};
  // Charge for each capture reference (such as %1) in the replacement string. It costs time in
  // every match, even if the capture is empty.
  const auto references = static_cast<std::uint64_t>(std::ranges::count(text_at(state, 3), '%'));
  return by_size(state) + references * all + pattern_steps(search, Sandbox::of(state).steps_left());
}

/// Wraps a Lua library function, which is in the closure's first upvalue. Calls that function and
/// charges its cost to the script's limited budget of steps.
template <Price PriceOf>
int priced(lua_State* state) {
  Sandbox& box = Sandbox::of(state);
  box.spend(steps_a_call + PriceOf(state));
  const int results = lua_tocfunction(state, lua_upvalueindex(1))(state);
  const bool is_text = results > 0 && lua_type(state, -1) == LUA_TSTRING;
  box.spend(static_cast<std::uint64_t>(results) +
            (is_text ? lua_objlen(state, -1) / Sandbox::bytes_a_step : 0));
  return results;
}

/// Calls lua_pcall on the function and arguments above stack index `below`. If the script has
/// exceeded a limit, raises that error again, so that scripts cannot catch it.
bool try_call(lua_State* state, int below) {
  const bool is_ok = lua_pcall(state, lua_gettop(state) - below - 1, LUA_MULTRET, 0) == 0;
  luaL_checkstack(state, 3, "too many results");
  Sandbox::of(state).spend(is_ok ? steps_a_call : steps_an_error);
  return is_ok;
}

int limited_pcall(lua_State* state) {
  luaL_checkany(state, 1);
  const bool is_ok = try_call(state, 0);
  // As in Redis, pcall returns a command's error as a string, not as an {err = ...} table.
  if (!is_ok && lua_istable(state, -1)) {
    lua_remove(state, push_field(state, "err") == LUA_TSTRING ? -2 : -1);
  }
  lua_pushboolean(state, is_ok ? 1 : 0);
  lua_insert(state, 1);
  return lua_gettop(state);
}

/// Replaces Lua's xpcall, so that a script's error handler cannot run forever. The original may
/// call the handler from inside the hook that counts instructions, where the handler's own
/// instructions would not be counted.
int limited_xpcall(lua_State* state) {
  luaL_checkany(state, 2);
  lua_settop(state, 2);
  lua_insert(state, 1);
  const bool is_ok = try_call(state, 1);
  if (is_ok) {
    lua_remove(state, 1);
  } else {
    try_call(state, 0);
  }
  lua_pushboolean(state, is_ok ? 1 : 0);
  lua_insert(state, 1);
  return lua_gettop(state);
}

/// Charges the script for encoding the value on top of the Lua stack as JSON. This bounds the
/// output: the memory limit does not cover cjson's buffer, and a small Lua table can produce a huge
/// text by referring to another table many times.
void weigh_json(lua_State* state, std::size_t depth) {
  const bool is_table = lua_istable(state, -1);
  Sandbox::of(state).spend(steps_a_call + (is_table ? steps_a_number : 2 * size_at(state, -1)));
  if (!is_table) return;
  if (depth > limits::redis_script_depth) luaL_error(state, "Cannot serialise, excessive nesting");
  luaL_checkstack(state, 3, "the table is too deep");
  for (lua_pushnil(state); lua_next(state, -2) != 0; lua_pop(state, 1)) {
    Sandbox::of(state).spend(2 * size_at(state, -2));
    weigh_json(state, depth + 1);
  }
}

template <bool Encodes>
int limited_json(lua_State* state) {
  luaL_argcheck(state, lua_gettop(state) == 1, 1, "expected 1 argument");
  Sandbox& box = Sandbox::of(state);
  if constexpr (Encodes) {
    weigh_json(state, 0);
  } else {
    box.spend(4 * size_at(state, 1));
  }
  lua_pushvalue(state, lua_upvalueindex(1));
  lua_insert(state, 1);
  box.set_lenient(true);
  const bool is_ok = lua_pcall(state, 1, 1, 0) == 0;
  box.set_lenient(false);
  box.spend(steps_a_call);
  return is_ok ? 1 : lua_error(state);
}

/// Calls Lua's bit.tohex with the number of digits clamped to the range -8 to 8. The original
/// function negates that number, which overflows for INT32_MIN.
int limited_tohex(lua_State* state) {
  const lua_Number digits = luaL_optnumber(state, 2, 8);
  lua_settop(state, 1);
  lua_pushnumber(state, digits >= -8 ? std::min(digits, 8.0) : -8);
  return priced<by_result>(state);
}

Random& random_of(lua_State* state) {
  return *static_cast<Random*>(lua_touserdata(state, lua_upvalueindex(1)));
}

int draw_random(lua_State* state) {
  const int arguments = lua_gettop(state);
  if (arguments == 0) {
    lua_pushnumber(state, random_of(state).unit());
    return 1;
  }
  const std::int64_t least = arguments == 1 ? 1 : int_at(state, 1, 0);
  const std::int64_t most = int_at(state, arguments, 0);
  luaL_argcheck(state, least <= most, arguments, "interval is empty");
  const auto drawn = random_of(state).below(static_cast<std::uint64_t>(most - least + 1));
  lua_pushinteger(state, least + static_cast<std::int64_t>(drawn));
  return 1;
}

int seed_random(lua_State* state) {
  random_of(state) = Random(static_cast<std::uint64_t>(luaL_checkinteger(state, 1)));
  return 0;
}

/// Pushes a library onto the Lua stack, and replaces some of its functions. Each replacement gets
/// the original as its upvalue. A null replacement removes the function.
void push_library(lua_State* state, lua_CFunction open, std::initializer_list<luaL_Reg> changes) {
  lua_pushcfunction(state, open);
  lua_call(state, 0, 1);
  for (const luaL_Reg& change : changes) {
    if (change.func == nullptr) {
      lua_pushnil(state);
    } else {
      push_field(state, change.name);
      lua_pushcclosure(state, change.func, 1);
    }
    lua_setfield(state, -2, change.name);
  }
}

void open_json(lua_State* state) {
  push_library(state, luaopen_cjson,
               {{"encode", limited_json<true>}, {"decode", limited_json<false>}});
  // The next script must not inherit a large buffer.
  push_field(state, "encode_keep_buffer");
  lua_pushboolean(state, 0);
  lua_call(state, 1, 0);
  // Expose only part of cjson, because its other functions would let scripts change its limits.
  lua_newtable(state);
  for (const char* name : {"encode", "decode", "null"}) {
    lua_getfield(state, -2, name);
    lua_setfield(state, -2, name);
  }
  lua_setglobal(state, "cjson");
}

void close_globals(lua_State* state) {
  const auto read = [](lua_State* inner) {
    return luaL_error(inner, "Script attempted to access nonexistent global variable '%s'",
                      text_at(inner, 2).data());
  };
  const auto write = [](lua_State* inner) {
    return luaL_error(inner, "Attempt to modify a readonly table");
  };
  lua_newtable(state);
  lua_pushcfunction(state, read);
  lua_setfield(state, -2, "__index");
  lua_pushcfunction(state, write);
  lua_setfield(state, -2, "__newindex");
  lua_setmetatable(state, LUA_GLOBALSINDEX);
}

}  // namespace

void open_library(lua_State* state, Random& random) {
  const int top = lua_gettop(state);
  push_library(state, luaopen_base,
               {{"pcall", limited_pcall},
                {"xpcall", limited_xpcall},
                {"unpack", priced<by_range<2>>},
                {"tonumber", priced<by_size>},
                {"tostring", priced<by_size>}});
  for (const char* name : {"collectgarbage", "coroutine", "dofile", "getfenv", "load", "loadfile",
                           "loadstring", "newproxy", "print", "setfenv"}) {
    lua_pushnil(state);
    lua_setglobal(state, name);
  }
  push_library(state, luaopen_string,
               {{"byte", priced<by_result>},
                {"dump", nullptr},
                {"find", priced<by_find>},
                {"format", priced<by_size>},
                {"gfind", nullptr},
                {"gmatch", priced<by_all_matches<false>>},
                {"gsub", priced<by_all_matches<true>>},
                {"lower", priced<by_size>},
                {"match", priced<by_match>},
                {"rep", priced<by_repeats>},
                {"reverse", priced<by_size>},
                {"sub", priced<by_result>},
                {"upper", priced<by_size>}});
  push_library(state, luaopen_table,
               {{"concat", priced<by_range<3>>},
                {"foreach", priced<by_entries>},
                {"foreachi", priced<by_sorting>},
                {"insert", priced<by_moves<3>>},
                {"maxn", priced<by_entries>},
                {"remove", priced<by_moves<2>>},
                {"sort", priced<by_sorting>}});
  push_library(state, luaopen_bit, {{"tohex", limited_tohex}});
  push_library(state, luaopen_math, {});
  for (const luaL_Reg& each : {luaL_Reg{"random", draw_random}, {"randomseed", seed_random}}) {
    lua_pushlightuserdata(state, &random);
    lua_pushcclosure(state, each.func, 1);
    lua_setfield(state, -2, each.name);
  }
  open_json(state);
  open_message_pack(state);
  open_structs(state);
  close_globals(state);
  lua_settop(state, top);
}

}  // namespace coterie::redis::lua
