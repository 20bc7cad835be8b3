#include "base/packing/compression.h"

#include <lz4.h>
#include <zstd.h>

#include <array>
#include <memory>

#include "base/check.h"
#include "base/codec.h"

namespace coterie {
namespace {

/// Shorter input never shrinks enough to pay for the attempt.
constexpr std::size_t compressible_bytes_least = 128;
constexpr int zstd_level = 1;
/// Input of four times this size is first tried on a sample from its middle.
constexpr std::size_t compression_sample_bytes = 8192;

/// Returns the size of the result, or 0 if it needs more than `room` bytes.
std::size_t compress_into(Compression method, BytesView plain, char* to, std::size_t room) {
  if (method == Compression::lz4) {
    return static_cast<std::size_t>(LZ4_compress_default(
        plain.data(), to, static_cast<int>(plain.size()), static_cast<int>(room)));
  }
  thread_local const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context(ZSTD_createCCtx(),
                                                                                  ZSTD_freeCCtx);
  check(context != nullptr, "zstd gets memory");
  const auto size =
      ZSTD_compressCCtx(context.get(), to, room, plain.data(), plain.size(), zstd_level);
  return ZSTD_isError(size) != 0 ? 0 : size;
}

/// Returns true if `packed` gives exactly `size` bytes.
bool decompress_into(Compression method, BytesView packed, char* to, std::size_t size) {
  if (method == Compression::lz4) {
    return LZ4_decompress_safe(packed.data(), to, static_cast<int>(packed.size()),
                               static_cast<int>(size)) == static_cast<int>(size);
  }
  thread_local const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(),
                                                                                  ZSTD_freeDCtx);
  check(context != nullptr, "zstd gets memory");
  return method == Compression::zstd &&
         ZSTD_decompressDCtx(context.get(), to, size, packed.data(), packed.size()) == size;
}

/// Photos and archives do not shrink. A sample shows that at a small part of the cost.
bool seems_compressible(Compression method, BytesView plain) {
  if (plain.size() < 4 * compression_sample_bytes) return true;
  std::array<char, compression_sample_bytes - compression_sample_bytes / 32> room{};
  const auto sample = plain.substr(plain.size() / 2, compression_sample_bytes);
  return compress_into(method, sample, room.data(), room.size()) != 0;
}

}  // namespace

bool compress(Compression method, BytesView plain, Bytes& out) {
  if (method == Compression::none || plain.size() < compressible_bytes_least ||
      plain.size() > LZ4_MAX_INPUT_SIZE || !seems_compressible(method, plain)) {
    return false;
  }
  const std::size_t before = out.size();
  ByteWriter(out).varint(plain.size());
  const std::size_t at = out.size();
  const std::size_t room = plain.size() - plain.size() / 8 - (at - before);
  out.resize_and_overwrite(at + room, [&](char* begin, std::size_t) {
    const std::size_t size = compress_into(method, plain, begin + at, room);
    return size == 0 ? before : at + size;
  });
  return out.size() > before;
}

Result<void> decompress(Compression method, BytesView packed, std::size_t most_bytes, Bytes& out) {
  ByteReader reader(packed);
  const std::uint64_t size = reader.varint();
  bool is_whole = reader.ok() && size <= most_bytes && size <= LZ4_MAX_INPUT_SIZE &&
                  packed.size() <= LZ4_MAX_INPUT_SIZE;
  if (is_whole) {
    const std::size_t before = out.size();
    out.resize_and_overwrite(before + size, [&](char* begin, std::size_t) {
      is_whole = decompress_into(method, packed.substr(packed.size() - reader.left()),
                                 begin + before, size);
      return is_whole ? before + size : before;
    });
  }
  if (!is_whole) return fail(ErrorCode::corrupt, "the compressed data is damaged or too large");
  return {};
}

}  // namespace coterie
