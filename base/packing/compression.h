#pragma once

#include <cstddef>

#include "base/bytes.h"
#include "base/error.h"
#include "base/policy.h"

namespace coterie {

/// Appends the compressed form of `plain` to `out`: the plain size as a varint, and then a zstd
/// frame or an LZ4 block. Returns false and leaves `out` as it was if that saves less than an
/// eighth, or if `method` is none. Any thread may call this.
[[nodiscard]] bool compress(Compression method, BytesView plain, Bytes& out);

/// Appends to `out` what compress() has turned into `packed`. Errors: corrupt, also if the result
/// would exceed `most_bytes`; `out` is then as it was.
[[nodiscard]] Result<void> decompress(Compression method, BytesView packed, std::size_t most_bytes,
                                      Bytes& out);

}  // namespace coterie
