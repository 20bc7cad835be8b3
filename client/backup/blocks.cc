#include "client/backup/blocks.h"

#include <utility>

#include "base/backup_limits.h"
#include "base/hash.h"
#include "base/wire/feature_bits.h"

namespace coterie::backup {
namespace {

constexpr std::size_t block_head_bytes = 12;

}  // namespace

Result<void> Blocks::append(BytesView contents) {
  Bytes block;
  ByteWriter writer(block);
  writer.u32(static_cast<std::uint32_t>(contents.size()));
  writer.u64(hash64(contents, end));
  writer.raw(contents);
  return file->write_at(std::exchange(end, end + block.size()), block);
}

Result<Bytes> Blocks::take() {
  auto head = file->read_at(begin, block_head_bytes);
  if (!head) return head;
  ByteReader reader(*head);
  const std::uint32_t size = reader.u32();
  const std::uint64_t checksum = reader.u64();
  const std::string which = "the block at byte " + std::to_string(begin);
  if (!reader.ok() || size > wire::large_frame_bytes + limits::backup_block_bytes ||
      begin + block_head_bytes + size > end) {
    return damaged(which + " has a wrong length");
  }
  auto contents = file->read_at(begin + block_head_bytes, size);
  if (!contents) return contents;
  if (hash64(*contents, begin) != checksum) return damaged(which + " has a wrong checksum");
  begin += block_head_bytes + size;
  return contents;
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
