#include "tools/backup/blocks.h"

#include <utility>

#include "base/hash.h"
#include "base/limits/backup_limits.h"
#include "base/packing/compression.h"
#include "base/wire/feature_bits.h"

namespace coterie::backup {
namespace {

constexpr std::size_t block_head_bytes = 12;
constexpr std::size_t contents_bytes_most = wire::large_frame_bytes + limits::backup_block_bytes;

Bytes place_of(std::uint64_t offset, Blocks::Role role) {
  Bytes out;
  ByteWriter writer(out);
  writer.u64(offset);
  writer.u8(std::to_underlying(role));
  return out;
}

/// Returns a byte that names the compression, followed by the contents in that form.
Bytes packed_block(BytesView contents) {
  Bytes out(1, static_cast<char>(Compression::zstd));
  if (compress(Compression::zstd, contents, out)) return out;
  out[0] = static_cast<char>(Compression::none);
  out += contents;
  return out;
}

std::optional<Bytes> unpacked_block(BytesView packed) {
  if (packed.starts_with(static_cast<char>(Compression::none))) return Bytes(packed.substr(1));
  Bytes out;
  if (!packed.starts_with(static_cast<char>(Compression::zstd)) ||
      !decompress(Compression::zstd, packed.substr(1), contents_bytes_most, out)) {
    return std::nullopt;
  }
  return out;
}

}  // namespace

Result<void> Blocks::append(BytesView contents, Role role) {
  Bytes stored = packed_block(contents);
  if (cipher) stored = cipher->encrypt(stored, place_of(end, role));
  Bytes block;
  ByteWriter writer(block);
  writer.u32(static_cast<std::uint32_t>(stored.size()));
  writer.u64(hash64(stored, end));
  writer.raw(stored);
  const std::uint64_t at = std::exchange(end, end + block.size());
  auto done = file->write_at(at, block);
  const bool is_sync_due = at / limits::backup_sync_bytes != end / limits::backup_sync_bytes;
  return done && is_sync_due ? file->sync() : done;
}

Result<Bytes> Blocks::take(Role role) {
  auto head = file->read_at(begin, block_head_bytes);
  if (!head) return head;
  ByteReader reader(*head);
  const std::uint32_t size = reader.u32();
  const std::uint64_t checksum = reader.u64();
  const std::string which = "the block at byte " + std::to_string(begin);
  if (!reader.ok() || size > contents_bytes_most + 1 + FileCipher::overhead_bytes ||
      begin + block_head_bytes + size > end) {
    return damaged(which + " has a wrong length");
  }
  auto contents = file->read_at(begin + block_head_bytes, size);
  if (!contents) return contents;
  if (hash64(*contents, begin) != checksum) return damaged(which + " has a wrong checksum");
  std::optional<Bytes> plain = *std::move(contents);
  if (cipher) plain = cipher->decrypt(*plain, place_of(begin, role));
  if (!plain) return damaged(which + " was changed or moved after it was encrypted");
  if (format > 1) plain = unpacked_block(*plain);
  if (!plain) return damaged(which + " cannot be decompressed");
  begin += block_head_bytes + size;
  return *std::move(plain);
}

std::unexpected<Error> Blocks::damaged(const std::string& why) const {
  return fail(ErrorCode::corrupt, name + " is damaged: " + why);
}

Result<void> PatchWriter::add(const wire::PatchStep& step) {
  wire::append_step(unwritten_, step);
  return unwritten_.size() < limits::backup_block_bytes ? Result<void>() : flush();
}

Result<void> PatchWriter::flush() {
  return unwritten_.empty() ? Result<void>() : blocks_.append(std::exchange(unwritten_, {}));
}

}  // namespace coterie::backup
