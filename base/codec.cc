#include "base/codec.h"

#include <algorithm>

namespace coterie {
namespace {

template <class Write>
void write_at_end(Bytes& out, std::size_t size, Write write) {
  const std::size_t before = out.size();
  out.resize_and_overwrite(before + size, [&](char* begin, std::size_t) {
    write(RoomyWriter(begin + before));
    return before + size;
  });
}

/// The old buffer is freed last, because `write` may copy bytes from it.
template <class Write>
[[gnu::noinline]] void grow_and_write(Bytes& out, std::size_t size, Write write) {
  Bytes larger;
  larger.reserve(std::max(out.size() + size, 2 * out.capacity()));
  write_at_end(larger.append(out), size, write);
  out.swap(larger);
}

/// Appends `size` bytes. `write` gets a RoomyWriter for them. This takes half the instructions of
/// Bytes::append(), because it saves no registers for the rare growth, and calls no memcpy().
template <class Write>
void append_written(Bytes& out, std::size_t size, Write write) {
  if (out.size() + size > out.capacity()) [[unlikely]] {
    return grow_and_write(out, size, write);
  }
  write_at_end(out, size, write);
}

}  // namespace

[[gnu::flatten]] void ByteWriter::u8(std::uint8_t value) {
  append_written(out_, sizeof value, [value](RoomyWriter writer) { writer.u8(value); });
}

[[gnu::flatten]] void ByteWriter::u16(std::uint16_t value) {
  append_written(out_, sizeof value, [value](RoomyWriter writer) { writer.u16(value); });
}

[[gnu::flatten]] void ByteWriter::u32(std::uint32_t value) {
  append_written(out_, sizeof value, [value](RoomyWriter writer) { writer.u32(value); });
}

[[gnu::flatten]] void ByteWriter::u64(std::uint64_t value) {
  append_written(out_, sizeof value, [value](RoomyWriter writer) { writer.u64(value); });
}

[[gnu::flatten]] void ByteWriter::varint(std::uint64_t value) {
  if (value < 0x80) return u8(static_cast<std::uint8_t>(value));
  append_written(out_, varint_bytes(value), [value](RoomyWriter writer) { writer.varint(value); });
}

[[gnu::flatten]] void ByteWriter::sized(BytesView bytes) {
  append_written(out_, varint_bytes(bytes.size()) + bytes.size(),
                 [bytes](RoomyWriter writer) { writer.sized(bytes); });
}

ByteReader::LongVarint ByteReader::long_varint(std::uint8_t first, BytesView rest) {
  ByteReader reader(rest);
  std::uint64_t value = first & 0x7fU;
  for (int shift = 7; shift < 64; shift += 7) {
    const std::uint64_t byte = reader.u8();
    value |= (byte & 0x7fU) << shift;
    if (byte >= 0x80) continue;
    // Refuse a last byte of zero. It adds nothing to the number, and each number has exactly one
    // valid encoding. A read past the end gives zero, too.
    if (byte == 0 || (shift == 63 && byte > 1)) break;
    return {.value = value, .end = reader.at_};
  }
  return {.end = reader.at_};
}

}  // namespace coterie
