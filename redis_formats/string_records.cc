#include "redis_formats/string_records.h"

#include <algorithm>

#include "base/codec.h"

namespace coterie::redis {

Bytes chunked_head(std::uint64_t object, std::size_t length) {
  Bytes out(1, chunked_string_mark);
  ByteWriter writer(out);
  writer.varint(object);
  writer.varint(length);
  return out;
}

Bytes chunk_key(std::uint64_t object, std::size_t index) {
  Bytes out = element_prefix(object);
  ByteWriter(out).u32_sorted(static_cast<std::uint32_t>(index));
  return out;
}

std::optional<std::size_t> chunk_offset(BytesView element_key) {
  if (element_key.size() != sizeof(std::uint32_t)) return std::nullopt;
  const std::size_t offset = ByteReader(element_key).u32_sorted() * chunk_bytes;
  return offset < longest_string_bytes ? std::optional(offset) : std::nullopt;
}

void cut_into_chunks(std::uint64_t object, BytesView text,
                     const std::function<void(BytesView, BytesView)>& take) {
  const std::size_t count = chunks_for(text.size());
  for (std::size_t index = 0; index < count; ++index) {
    const BytesView chunk = text.substr(index * chunk_bytes, chunk_bytes);
    const bool is_zeros = chunk[0] == '\0' && chunk.starts_with(chunk.substr(1));
    if (!is_zeros || index + 1 == count) take(chunk_key(object, index), chunk);
  }
}

void place_chunk(Bytes& text, std::size_t offset, BytesView chunk) {
  if (offset < text.size()) chunk.copy(&text[offset], std::min(chunk_bytes, text.size() - offset));
}

}  // namespace coterie::redis
