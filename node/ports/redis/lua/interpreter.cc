#include "node/ports/redis/lua/interpreter.h"

#include <lua.hpp>

#include "base/check.h"
#include "base/hash.h"
#include "base/limits/redis_limits.h"
#include "node/ports/redis/lua/library.h"

namespace coterie::redis::lua {
namespace {

/// A table in Lua's registry. For each table that all scripts share, it has a copy of the entries.
/// The copy also has the metatable of the original.
constexpr const char* originals = "originals";
/// A larger allocation ends a Sandbox, because a shared table may have grown, and would not shrink.
constexpr std::size_t kept_allocation_bytes = 1U << 20;
/// A table that has grown less slows each later script a little, so a Sandbox runs only so many.
constexpr unsigned scripts_a_sandbox = 4096;

/// Pops a value. If it is a table, notes its entries, and those of all tables that it leads to.
void note_tables(lua_State* state, int list) {
  const int table = lua_gettop(state);
  luaL_checkstack(state, 8, "the libraries are too deep");
  lua_pushvalue(state, table);
  lua_rawget(state, list);
  if (!lua_istable(state, table) || !lua_isnil(state, -1)) return lua_settop(state, table - 1);
  lua_newtable(state);
  const int copy = lua_gettop(state);
  lua_pushvalue(state, table);
  lua_pushvalue(state, copy);
  lua_rawset(state, list);
  for (lua_pushnil(state); lua_next(state, table) != 0;) {
    lua_pushvalue(state, -2);
    lua_pushvalue(state, -2);
    lua_rawset(state, copy);
    note_tables(state, list);
  }
  if (lua_getmetatable(state, table) != 0) {
    lua_pushvalue(state, -1);
    lua_setmetatable(state, copy);
    note_tables(state, list);
  }
  lua_settop(state, table - 1);
}

/// Returns the number of entries in the shared tables.
std::size_t note_shared_tables(lua_State* state) {
  lua_newtable(state);
  const int list = lua_gettop(state);
  lua_pushvalue(state, LUA_GLOBALSINDEX);
  note_tables(state, list);
  lua_pushliteral(state, "");
  if (lua_getmetatable(state, -1) != 0) note_tables(state, list);
  lua_settop(state, list);
  std::size_t entries = 0;
  for (lua_pushnil(state); lua_next(state, list) != 0; lua_pop(state, 1)) {
    for (lua_pushnil(state); lua_next(state, -2) != 0; lua_pop(state, 1)) ++entries;
  }
  lua_setfield(state, LUA_REGISTRYINDEX, originals);
  return entries;
}

const void* metatable_of(lua_State* state, int index) {
  if (lua_getmetatable(state, index) == 0) return nullptr;
  const void* found = lua_topointer(state, -1);
  lua_pop(state, 1);
  return found;
}

bool are_tables_unchanged(lua_State* state, std::size_t entries) {
  lua_getfield(state, LUA_REGISTRYINDEX, originals);
  const int list = lua_gettop(state);
  const int table = list + 1;
  const int copy = list + 2;
  for (lua_pushnil(state); lua_next(state, list) != 0; lua_pop(state, 1)) {
    if (metatable_of(state, table) != metatable_of(state, copy)) return false;
    for (lua_pushnil(state); lua_next(state, table) != 0; lua_pop(state, 2), --entries) {
      lua_pushvalue(state, -2);
      lua_rawget(state, copy);
      if (lua_rawequal(state, -1, -2) == 0) return false;
    }
  }
  return entries == 0;
}

}  // namespace

Sandbox& Interpreter::begin(std::uint64_t spent, CpuClock cpu_clock, const Random& random) {
  random_ = random;
  if (!box_) {
    const bool is_open = box_.emplace().protect([this](lua_State* state) {
      open_library(state, random_);
      shared_entries_ = note_shared_tables(state);
    });
    check(is_open, "the libraries fit into the memory of a script");
  }
  box_->begin(spent, cpu_clock);
  return *box_;
}

void Interpreter::end() {
  bool may_stay = ++scripts_ < scripts_a_sandbox && box_->exceeded().empty() &&
                  box_->largest_bytes() <= kept_allocation_bytes &&
                  box_->bytes() + text_bytes_ <= limits::redis_known_script_bytes;
  const auto inspect = [&](lua_State* state) {
    for (const char* name : {"redis", "KEYS", "ARGV"}) {
      lua_pushnil(state);
      set_own_global(state, name);
    }
    may_stay = are_tables_unchanged(state, shared_entries_);
  };
  if (may_stay && box_->protect(inspect) && may_stay) return;
  box_.reset();
  compiled_.clear();
  text_bytes_ = 0;
  scripts_ = 0;
}

bool Interpreter::push_compiled(lua_State* state, BytesView text, bool is_library) const {
  const auto found = compiled_.find(hash64(text));
  if (found == compiled_.end()) return false;
  if (found->second.is_library != is_library || found->second.text != text) return false;
  lua_rawgeti(state, LUA_REGISTRYINDEX, found->second.reference);
  return true;
}

void Interpreter::keep(lua_State* state, BytesView text, bool is_library) {
  lua_pushvalue(state, -1);
  const int reference = luaL_ref(state, LUA_REGISTRYINDEX);
  text_bytes_ += sizeof(Compiled) + text.size();
  compiled_[hash64(text)] = {Bytes(text), is_library, reference};
}

void set_own_global(lua_State* state, const char* name) {
  lua_pushstring(state, name);
  lua_insert(state, -2);
  lua_rawset(state, LUA_GLOBALSINDEX);
}

}  // namespace coterie::redis::lua
