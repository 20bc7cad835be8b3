#include "node/ports/redis/lua/message_pack.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <lua.hpp>

#include "base/codec.h"
#include "base/limits/redis_limits.h"

namespace coterie::redis::lua {
namespace message_pack {
namespace {

constexpr std::uint64_t steps_an_item = 8;
/// As in Redis, a table below this depth is packed as nil. So a cyclic table cannot loop for ever.
constexpr int packed_depth = 16;

/// Writes a code, and then the lowest `bytes` bytes of `bits`, the highest first.
void put(Bytes& out, unsigned code, std::uint64_t bits = 0, int bytes = 0) {
  out += static_cast<char>(code);
  while (bytes-- > 0) out += static_cast<char>(bits >> 8 * bytes);
}

void pack_number(Bytes& out, double number) {
  if (number != std::trunc(number) || number < -0x1p63 || number >= 0x1p63) {
    const bool is_short =
        std::isinf(number) || (std::abs(number) <= std::numeric_limits<float>::max() &&
                               static_cast<float>(number) == number);
    if (!is_short) return put(out, 0xcb, std::bit_cast<std::uint64_t>(number), 8);
    return put(out, 0xca, std::bit_cast<std::uint32_t>(static_cast<float>(number)), 4);
  }
  const auto whole = static_cast<std::int64_t>(number);
  const auto bits = static_cast<std::uint64_t>(whole);
  if (whole >= -32 && whole < 128) return put(out, bits & 255);
  const auto width = std::bit_width(whole < 0 ? ~bits << 1 : bits);
  const unsigned size = width <= 8 ? 0 : width <= 16 ? 1 : width <= 32 ? 2 : 3;
  put(out, (whole < 0 ? 0xd0 : 0xcc) + size, bits, 1 << size);
}

void pack_text(Bytes& out, BytesView text) {
  if (text.size() < 32) {
    put(out, 0xa0 | static_cast<unsigned>(text.size()));
  } else {
    const unsigned size = text.size() <= UINT8_MAX ? 0 : text.size() <= UINT16_MAX ? 1 : 2;
    put(out, 0xd9 + size, text.size(), 1 << size);
  }
  out += text;
}

void pack_top(lua_State* state, Bytes& out, int depth);

/// A table is an array if its keys are 1 to n. So an empty table is one, too.
void pack_table(lua_State* state, Bytes& out, int depth) {
  std::size_t count = 0;
  double highest = 0;
  for (lua_pushnil(state); lua_next(state, -2) != 0; lua_pop(state, 1), ++count) {
    const double key = lua_type(state, -2) == LUA_TNUMBER ? lua_tonumber(state, -2) : 0;
    highest = key >= 1 && key == std::trunc(key) ? std::max(highest, key) : HUGE_VAL;
  }
  const bool is_array = highest == static_cast<double>(count);
  if (count < 16) {
    put(out, (is_array ? 0x90 : 0x80) | static_cast<unsigned>(count));
  } else {
    const unsigned size = count <= UINT16_MAX ? 0 : 1;
    put(out, (is_array ? 0xdc : 0xde) + size, count, 2 << size);
  }
  if (is_array) {
    for (int i = 1; i <= static_cast<int>(count); ++i) {
      lua_rawgeti(state, -1, i);
      pack_top(state, out, depth);
    }
    return;
  }
  for (lua_pushnil(state); lua_next(state, -2) != 0;) {
    lua_pushvalue(state, -2);
    pack_top(state, out, depth);
    pack_top(state, out, depth);
  }
}

/// Packs the value on top of the Lua stack, and pops it.
void pack_top(lua_State* state, Bytes& out, int depth) {
  Sandbox& box = Sandbox::of(state);
  luaL_checkstack(state, 4, "the table is too deep");
  box.spend(steps_an_item);
  const int type = lua_type(state, -1);
  if (type == LUA_TSTRING) {
    box.spend(lua_objlen(state, -1) / Sandbox::bytes_a_step);
    pack_text(out, text_at(state, -1));
  } else if (type == LUA_TNUMBER) {
    pack_number(out, lua_tonumber(state, -1));
  } else if (type == LUA_TBOOLEAN) {
    put(out, lua_toboolean(state, -1) != 0 ? 0xc3 : 0xc2);
  } else if (type == LUA_TTABLE && depth < packed_depth) {
    pack_table(state, out, depth + 1);
  } else {
    put(out, 0xc0);
  }
  box.check_buffer(out.size());
  lua_pop(state, 1);
}

int pack(lua_State* state) {
  const int count = lua_gettop(state);
  luaL_argcheck(state, count != 0, 0, "MessagePack pack needs input.");
  Bytes out;
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(state, i);
    pack_top(state, out, 0);
  }
  push_text(state, out);
  return 1;
}

/// Turns MessagePack into values on the Lua stack.
struct Unpacker {
  lua_State* state;
  ByteReader reader;

  BytesView take(std::size_t bytes) {
    if (bytes > reader.left()) luaL_error(state, "Missing bytes in input.");
    return reader.raw(bytes);
  }

  std::uint64_t bits(std::size_t bytes) {
    std::uint64_t out = 0;
    for (const char byte : take(bytes)) out = out << 8 | static_cast<std::uint8_t>(byte);
    return out;
  }

  void push_table(std::uint64_t count, bool is_array, std::size_t depth) {
    if (depth == limits::redis_script_depth) luaL_error(state, "The input is nested too deeply.");
    lua_newtable(state);
    for (std::uint64_t i = 1; i <= count; ++i) {
      is_array ? lua_pushnumber(state, static_cast<double>(i)) : push_next(depth + 1);
      push_next(depth + 1);
      lua_rawset(state, -3);
    }
  }

  double number(unsigned code) {
    if (code == 0xca) return std::bit_cast<float>(static_cast<std::uint32_t>(bits(4)));
    if (code == 0xcb) return std::bit_cast<double>(bits(8));
    const std::size_t bytes = std::size_t{1} << (code & 3);
    if (code < 0xd0) return static_cast<double>(bits(bytes));
    const std::size_t unused = 64 - 8 * bytes;
    return static_cast<double>(static_cast<std::int64_t>(bits(bytes) << unused) >> unused);
  }

  void push_next(std::size_t depth) {
    luaL_checkstack(state, 3, "too many return values at once; use unpack_one or unpack_limit");
    Sandbox::of(state).spend(steps_an_item);
    const auto code = static_cast<unsigned>(bits(1));
    if (code < 0x80 || code >= 0xe0) return lua_pushinteger(state, static_cast<std::int8_t>(code));
    if (code < 0xa0) return push_table(code & 15, code >= 0x90, depth);
    if (code < 0xc0) return push_text(state, take(code & 31));
    if (code == 0xc0) return lua_pushnil(state);
    if (code == 0xc2 || code == 0xc3) return lua_pushboolean(state, code == 0xc3 ? 1 : 0);
    if (code >= 0xca && code <= 0xd3) return lua_pushnumber(state, number(code));
    if (code >= 0xdc) return push_table(bits(code % 2 == 0 ? 2 : 4), code < 0xde, depth);
    if (code >= 0xd9) return push_text(state, take(bits(std::size_t{1} << (code - 0xd9))));
    luaL_error(state, "Bad data format in input.");
  }
};

/// Returns up to `most` values from `offset` on. With `tells_offset`, the first result is the
/// offset of the next value, or -1 at the end.
int unpack_some(lua_State* state, lua_Integer most, lua_Integer offset, bool tells_offset) {
  luaL_checkstring(state, 1);
  const BytesView text = text_at(state, 1);
  if (offset < 0 || most < 0 || offset > std::ssize(text)) {
    return luaL_error(state, "Invalid offset or limit for this input.");
  }
  Sandbox::of(state).spend(steps_an_item);
  lua_settop(state, 1);
  Unpacker unpacker{state, ByteReader(text.substr(static_cast<std::size_t>(offset)))};
  for (; most > 0 && unpacker.reader.left() != 0; --most) unpacker.push_next(0);
  const std::size_t left = unpacker.reader.left();
  Sandbox::of(state).spend((text.size() - static_cast<std::size_t>(offset) - left) /
                           Sandbox::bytes_a_step);
  if (!tells_offset) return lua_gettop(state) - 1;
  lua_pushinteger(state, left == 0 ? -1 : static_cast<lua_Integer>(text.size() - left));
  lua_replace(state, 1);
  return lua_gettop(state);
}

int unpack(lua_State* state) {
  return unpack_some(state, PTRDIFF_MAX, 0, false);
}

int unpack_one(lua_State* state) {
  return unpack_some(state, 1, luaL_optinteger(state, 2, 0), true);
}

int unpack_limit(lua_State* state) {
  const lua_Integer most = luaL_checkinteger(state, 2);
  const lua_Integer offset = luaL_optinteger(state, 3, 0);
  return most == 0 && offset == 0 ? unpack(state) : unpack_some(state, most, offset, true);
}

}  // namespace
}  // namespace message_pack

void open_message_pack(lua_State* state) {
  set_library(state, "cmsgpack",
              {{"pack", message_pack::pack},
               {"unpack", message_pack::unpack},
               {"unpack_one", message_pack::unpack_one},
               {"unpack_limit", message_pack::unpack_limit}});
}

}  // namespace coterie::redis::lua
