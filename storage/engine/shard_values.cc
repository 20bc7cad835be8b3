#include "storage/engine/shard_values.h"

#include <utility>

#include "base/limits.h"
#include "base/spare_buffers.h"
#include "storage/records/record.h"

namespace coterie {
namespace {

/// As a record, this has a wrong checksum. As a hint, it holds a record with a wrong checksum.
const Bytes& damaged_value() {
  static const Bytes bytes(32, '\1');
  return bytes;
}

void release_buffer(Bytes& buffer) {
  // Under AddressSanitizer every buffer is freed, so that it notices a view that is held too long.
  if (!keeps_spare_buffers || buffer.capacity() > limits::value_buffer_bytes) Bytes().swap(buffer);
}

}  // namespace

void ShardValues::Buffers::release() {
  release_buffer(from_file);
  release_buffer(unpacked);
}

ShardValues::ShardValues(FileSystem& files, const LogStoreOptions& options, const DataKeys& keys)
    : packer_(keys, options.encryption.fill, options.large_value_bytes),
      reader_(files, options.values_directory, options.open_value_files) {}

std::span<Write> ShardValues::pack(std::span<Write> writes) {
  bool has_packed = false;
  for (std::size_t i = 0; i < writes.size(); ++i) {
    const Write& write = writes[i];
    if (!write.value) continue;
    const Compression compression = compression_of_ && holds_user_data(write.space)
                                        ? compression_of_(write.space, write.key)
                                        : Compression::none;
    // An overlay adopts the buffer of a large value, and counts its capacity. A small buffer grows
    // to exactly the size of a large value, whatever it held before.
    if (buffer_.capacity() > limits::adopted_value_bytes / 2) Bytes().swap(buffer_);
    if (!packer_.pack({.space = write.space, .key = write.key}, *write.value, compression,
                      buffer_)) {
      if (has_packed) packed_[i] = write;
      continue;
    }
    if (!std::exchange(has_packed, true)) {
      packed_.resize(writes.size());
      for (std::size_t other = 0; other < writes.size(); ++other) {
        if (other < i || !writes[other].value) packed_[other] = writes[other];
      }
    }
    Write& packed = packed_[i];
    packed.space = write.space;
    packed.key = write.key;
    packed.old_leaf_hash = write.old_leaf_hash;
    packed.new_leaf_hash = write.new_leaf_hash;
    packed.replaces_damaged = write.replaces_damaged;
    packed.is_streamed = write.is_streamed;
    if (!packed.value) packed.value.emplace();
    packed.value->swap(buffer_);
  }
  return has_packed ? std::span(packed_) : writes;
}

Result<ShardValues::Loaded> ShardValues::load(ValueName name, BytesView stored, Source source,
                                              Detail detail, Buffers& buffers) {
  if (!holds_user_data(name.space)) return Loaded{.value = stored};
  if (detail == Detail::key) return Loaded{};
  const auto reference = ValueReference::decode(name.key, stored);
  // A plain record in the table may be damaged, which only its own checksum can tell.
  const bool may_outline = source == Source::memory || !is_plain(name.space, stored);
  if (detail == Detail::outline && may_outline) {
    const BytesView outline = reference
                                  ? reference->outline
                                  : packer_.stored_outline(name, stored, true, buffers.from_file);
    // If the outline is damaged, the whole value may still be good.
    std::optional<std::uint32_t> left_out;
    const auto value = outline.empty()
                           ? std::nullopt
                           : packer_.unpack_outline(name.key, outline, buffers.unpacked, &left_out);
    if (value && peek_digest(name.key, *value)) {
      return Loaded{.value = *value, .is_outline = true, .value_bytes = left_out};
    }
  }
  if (reference) {
    const auto read = reader_.read(*reference, buffers.from_file);
    if (!read && read.error().code != ErrorCode::corrupt) return std::unexpected(read.error());
    if (!read.value_or(false)) return Loaded{.value = damaged_value()};
    stored = buffers.from_file;
  }
  return Loaded{.value = packer_.unpack(name, stored, buffers.unpacked).value_or(damaged_value())};
}

Table::OnTouched value_toucher(FileSystem& files, std::string directory) {
  return [&files, directory = std::move(directory)](const Wanted& wanted, BytesView key,
                                                    BytesView stored) -> std::size_t {
    const auto reference = ValueReference::decode(key, stored);
    if (!holds_user_data(wanted.space) || !reference || wanted.detail == Detail::key) return 0;
    if (wanted.detail == Detail::outline && !reference->outline.empty()) return 0;
    const auto path = directory + "/" + value_file_name(reference->file);
    if (const auto file = files.open(path, FileSystem::Mode::read)) {
      (*file)->prefetch(reference->offset, reference->size);
    }
    return reference->size;
  };
}

}  // namespace coterie
