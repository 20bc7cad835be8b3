#include "node/ports/redis/lua/structs.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <lua.hpp>
#include <optional>

namespace coterie::redis::lua {
namespace structs {
namespace {

constexpr std::uint64_t steps_a_letter = 8;
constexpr std::size_t integer_bytes_most = 32;

/// One value of a format.
struct Field {
  char letter = 0;
  std::size_t size = 0;     // 0 for a text of any length
  std::size_t padding = 0;  // the bytes before it

  [[nodiscard]] bool is_text() const { return letter == 'c' || letter == 's'; }
  [[nodiscard]] bool is_signed() const { return letter >= 'a'; }
};

/// Reads a format string such as ">I2c0", which is the first argument of each function.
class Format {
 public:
  explicit Format(lua_State* state) : state_(state), rest_(luaL_checkstring(state, 1)) {}

  /// Returns the next field, which is to lie at `offset` or after it.
  std::optional<Field> next(std::size_t offset) {
    while (!rest_.empty()) {
      Sandbox::of(state_).spend(steps_a_letter);
      Field field{.letter = rest_.front()};
      rest_.remove_prefix(1);
      if (obey(field.letter)) continue;
      field.size = size_of(field.letter);
      const std::size_t unit = field.letter == 'c' ? 0 : std::min(field.size, alignment_);
      if (unit != 0) field.padding = (unit - (offset & (unit - 1))) & (unit - 1);
      return field;
    }
    return std::nullopt;
  }

  /// Converts a number's bytes between little-endian and the byte order that the format names.
  [[nodiscard]] Bytes ordered(Bytes bytes) const {
    if (is_big_endian_) std::ranges::reverse(bytes);
    return bytes;
  }

 private:
  /// Returns false if the letter stands for a value.
  bool obey(char letter) {
    if (letter == '<' || letter == '>') is_big_endian_ = letter == '>';
    if (letter == '!') alignment_ = number_or(8);
    if (!std::has_single_bit(alignment_)) luaL_error(state_, "alignment is not a power of 2");
    return BytesView("<>! ").contains(letter);
  }

  std::size_t number_or(std::size_t usual) {
    const auto is_at_digit = [this] {
      return !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9';
    };
    if (!is_at_digit()) return usual;
    std::size_t number = 0;
    for (; is_at_digit(); rest_.remove_prefix(1)) {
      number = 10 * number + static_cast<std::size_t>(rest_[0] - '0');
      if (number > INT32_MAX) luaL_error(state_, "integral size overflow");
    }
    return number;
  }

  std::size_t size_of(char letter) {
    const auto is_among = [letter](BytesView letters) { return letters.contains(letter); };
    if (is_among("bBx")) return 1;
    if (is_among("hH")) return 2;
    if (is_among("lLTd")) return 8;
    if (letter == 'f') return 4;
    if (letter == 's') return 0;
    if (letter == 'c') return number_or(1);
    if (!is_among("iI")) {
      luaL_argerror(state_, 1, lua_pushfstring(state_, "invalid format option '%c'", letter));
    }
    const std::size_t size = number_or(4);
    if (size == 0 || size > integer_bytes_most) luaL_error(state_, "integral size is not 1 to 32");
    return size;
  }

  lua_State* state_;
  BytesView rest_;
  std::size_t alignment_ = 1;
  bool is_big_endian_ = false;
};

std::uint64_t bits_of(double number, char letter) {
  if (letter == 'd') return std::bit_cast<std::uint64_t>(number);
  if (letter == 'f') {
    const bool overflows = std::abs(number) > std::numeric_limits<float>::max();
    return std::bit_cast<std::uint32_t>(
        static_cast<float>(overflows ? std::copysign(HUGE_VAL, number) : number));
  }
  if (number >= 0 && number < 0x1p64) return static_cast<std::uint64_t>(number);
  const bool fits = number < 0 && number >= -0x1p63;
  return fits ? static_cast<std::uint64_t>(static_cast<std::int64_t>(number)) : 0;
}

double number_in(BytesView little_endian, const Field& field) {
  const std::size_t size = std::min<std::size_t>(field.size, 8);
  std::uint64_t bits = 0;
  for (std::size_t i = size; i-- > 0;)
    bits = bits << 8 | static_cast<std::uint8_t>(little_endian[i]);
  if (field.letter == 'd') return std::bit_cast<double>(bits);
  if (field.letter == 'f') return std::bit_cast<float>(static_cast<std::uint32_t>(bits));
  if (!field.is_signed()) return static_cast<double>(bits);
  const std::size_t unused = 64 - 8 * size;
  return static_cast<double>(static_cast<std::int64_t>(bits << unused) >> unused);
}

int pack(lua_State* state) {
  Format format(state);
  Bytes out;
  int argument = 1;
  while (const auto field = format.next(out.size())) {
    out.append(field->padding, '\0');
    if (field->letter == 'x') {
      out += '\0';
    } else if (field->is_text()) {
      luaL_checkstring(state, ++argument);
      const BytesView text = text_at(state, argument);
      luaL_argcheck(state, text.size() >= field->size, argument, "string too short");
      out += field->size == 0 ? text : text.substr(0, field->size);
      if (field->letter == 's') out += '\0';
    } else {
      std::uint64_t bits = bits_of(luaL_checknumber(state, ++argument), field->letter);
      Bytes bytes;
      for (; bytes.size() < field->size; bits >>= 8) bytes += static_cast<char>(bits);
      out += format.ordered(std::move(bytes));
    }
    Sandbox::of(state).check_buffer(out.size());
  }
  Sandbox::of(state).spend(out.size() / Sandbox::bytes_a_step);
  push_text(state, out);
  return 1;
}

/// Returns the size of a text that the format does not state. "s" ends at a zero byte. "c0" takes
/// its size from the value before it, which is then no result.
std::size_t open_size(lua_State* state, const Field& field, BytesView rest) {
  if (field.letter == 's') {
    if (!rest.contains('\0')) luaL_error(state, "unfinished string in data");
    return rest.find('\0') + 1;
  }
  if (lua_gettop(state) == 2 || lua_isnumber(state, -1) == 0) {
    luaL_error(state, "format 'c0' needs a previous size");
  }
  const double size = lua_tonumber(state, -1);
  lua_pop(state, 1);
  return size >= 0 && size <= INT32_MAX ? static_cast<std::size_t>(size) : SIZE_MAX;
}

int unpack(lua_State* state) {
  Format format(state);
  luaL_checkstring(state, 2);
  const BytesView data = text_at(state, 2);
  const lua_Integer first = luaL_optinteger(state, 3, 1);
  luaL_argcheck(state, first > 0, 3, "offset must be 1 or greater");
  lua_settop(state, 2);
  auto at = static_cast<std::size_t>(first - 1);
  while (const auto field = format.next(at)) {
    luaL_checkstack(state, 2, "too many results");
    at += field->padding;
    luaL_argcheck(state, at <= data.size(), 2, "data string too short");
    const BytesView rest = data.substr(at);
    const std::size_t size = field->size != 0 ? field->size : open_size(state, *field, rest);
    luaL_argcheck(state, size <= rest.size(), 2, "data string too short");
    Sandbox::of(state).spend(size / Sandbox::bytes_a_step);
    if (field->is_text()) {
      push_text(state, rest.substr(0, field->letter == 's' ? size - 1 : size));
    } else if (field->letter != 'x') {
      lua_pushnumber(state, number_in(format.ordered(Bytes(rest.substr(0, size))), *field));
    }
    at += size;
  }
  lua_pushnumber(state, static_cast<double>(at + 1));
  return lua_gettop(state) - 2;
}

int size(lua_State* state) {
  Format format(state);
  std::size_t sum = 0;
  while (const auto field = format.next(sum)) {
    luaL_argcheck(state, field->size != 0, 1, "options 's' and 'c0' have no fixed size");
    sum += field->padding + field->size;
  }
  lua_pushnumber(state, static_cast<double>(sum));
  return 1;
}

}  // namespace
}  // namespace structs

void open_structs(lua_State* state) {
  set_library(state, "struct",
              {{"pack", structs::pack}, {"unpack", structs::unpack}, {"size", structs::size}});
}

}  // namespace coterie::redis::lua
