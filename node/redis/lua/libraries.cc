#include "node/redis/lua/libraries.h"

#include <algorithm>

#include "base/codec.h"
#include "node/redis/commands/command.h"

namespace coterie::redis {
namespace {

constexpr std::uint8_t libraries_format = 1;

}  // namespace

Bytes encode(const Libraries& libraries) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(libraries_format);
  for (const Library& library : libraries) {
    writer.sized(library.name);
    writer.sized(library.code);
    writer.varint(library.functions.size());
    for (const Library::Function& function : library.functions) {
      writer.sized(function.name);
      writer.u8(function.flags);
      writer.u8(function.description ? 1 : 0);
      if (function.description) writer.sized(*function.description);
    }
  }
  return out;
}

std::optional<Libraries> decode_libraries(BytesView bytes) {
  Libraries out;
  ByteReader reader(bytes);
  if (!bytes.empty() && reader.u8() != libraries_format) return std::nullopt;
  while (reader.ok() && reader.left() > 0) {
    Library library{.name = Bytes(reader.sized()), .code = Bytes(reader.sized())};
    for (std::uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
      library.functions.push_back({.name = Bytes(reader.sized()), .flags = reader.u8()});
      if (reader.u8() != 0) library.functions.back().description = Bytes(reader.sized());
    }
    out.push_back(std::move(library));
  }
  return reader.ok() ? std::optional(std::move(out)) : std::nullopt;
}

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
