#include "node/ports/redis/lua/libraries.h"

#include <algorithm>

#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

std::expected<BytesView, Bytes> library_name_in(BytesView code) {
  constexpr std::size_t quoted_bytes = 128;
  if (!code.starts_with("#!")) return std::unexpected("ERR Missing library metadata");
  if (!code.contains('\n')) return std::unexpected("ERR Invalid library metadata");
  BytesView line = take_until(code, "\n").substr(2);
  const BytesView engine = take_until(line, " \t\r");
  std::optional<BytesView> name;
  while (!line.empty()) {
    const BytesView option = take_until(line, " \t\r");
    if (option.empty()) continue;
    if (!is_word(option.substr(0, 5), "name=")) {
      return std::unexpected("ERR Invalid metadata value given: " +
                             Bytes(option.substr(0, quoted_bytes)));
    }
    if (name) {
      return std::unexpected("ERR Invalid metadata value, name argument was given multiple times");
    }
    name = option.substr(5);
  }
  if (!name) return std::unexpected("ERR Library name was not given");
  if (!is_valid_code_name(*name)) {
    return std::unexpected(
        "ERR Library names can only contain letters, numbers, or underscores(_) and must be at "
        "least one character long");
  }
  if (is_word(engine, "lua")) return *name;
  return std::unexpected("ERR Engine '" + Bytes(engine.substr(0, quoted_bytes)) + "' not found");
}

bool is_valid_code_name(BytesView name) {
  return !name.empty() && std::ranges::all_of(name, [](char each) {
    return each == '_' || (each >= '0' && each <= '9') || (each >= 'a' && each <= 'z') ||
           (each >= 'A' && each <= 'Z');
  });
}

BytesView take_until(BytesView& rest, BytesView separators) {
  const BytesView part = rest.substr(0, rest.find_first_of(separators));
  rest.remove_prefix(std::min(part.size() + 1, rest.size()));
  return part;
}

}  // namespace coterie::redis
