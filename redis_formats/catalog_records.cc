#include "redis_formats/catalog_records.h"

#include <utility>

#include "base/codec.h"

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

}  // namespace coterie::redis
