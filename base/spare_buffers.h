#pragma once

#include "base/bytes.h"

namespace coterie {

/// Each thread keeps used buffers and fills them again, so that a steady load of frames and records
/// needs no allocations. It keeps at most limits::spare_buffers buffers of at most
/// limits::spare_buffer_bytes each.

/// Buffers are not reused under AddressSanitizer, so that it can detect a use after give_back().
#if defined(__SANITIZE_ADDRESS__)
inline constexpr bool keeps_spare_buffers = false;
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
inline constexpr bool keeps_spare_buffers = false;
#else
inline constexpr bool keeps_spare_buffers = true;
#endif
#else
inline constexpr bool keeps_spare_buffers = true;
#endif

/// Returns an empty buffer. It usually has allocated memory already.
[[nodiscard]] Bytes spare_buffer();
/// Hands a buffer to this thread's pool for reuse. It does not have to come from spare_buffer().
/// Afterwards, `buffer` is empty and owns no memory.
void give_back(Bytes&& buffer);

/// Copies `bytes` into a spare buffer.
[[nodiscard]] inline Bytes spare_copy(BytesView bytes) {
  Bytes out = spare_buffer();
  out.assign(bytes);
  return out;
}

}  // namespace coterie
