#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "base/bytes.h"
#include "redis_formats/records.h"

/// The records of a long string (docs/reference/storage-formats.md, Redis data). Its head has an id
/// and the length, and its bytes lie in elements of one size, the *chunks*. A missing chunk stands
/// for zeros. The last chunk is always stored, so that no collection can get the string's id.
namespace coterie::redis {

inline constexpr std::size_t chunk_bytes = 8192;
/// One batch of the native protocol can read this many chunks together with their head.
inline constexpr std::size_t chunks_a_batch = 512;

[[nodiscard]] constexpr std::size_t chunks_for(std::size_t length) {
  return (length + chunk_bytes - 1) / chunk_bytes;
}

/// Returns the value of the head of a string in chunks.
[[nodiscard]] Bytes chunked_head(std::uint64_t object, std::size_t length);
/// Returns the sort key of the chunk with this index.
[[nodiscard]] Bytes chunk_key(std::uint64_t object, std::size_t index);
/// Returns the offset in the string at which a chunk begins, or nullopt if the element is no chunk.
[[nodiscard]] std::optional<std::size_t> chunk_offset(BytesView element_key);

/// Cuts a text into chunks, and passes on those that must be stored, each with its sort key.
void cut_into_chunks(std::uint64_t object, BytesView text,
                     const std::function<void(BytesView sort_key, BytesView chunk)>& take);
/// Copies a chunk into `text`. It leaves out the bytes that would lie beyond the end.
void place_chunk(Bytes& text, std::size_t offset, BytesView chunk);

/// Returns true if the change feed delivers the key element by element. It delivers a string as one
/// value if one batch can read it.
[[nodiscard]] inline bool is_fed_in_elements(const Head& head) {
  return head.type != Type::string || chunks_for(head.length) > chunks_a_batch;
}

}  // namespace coterie::redis
