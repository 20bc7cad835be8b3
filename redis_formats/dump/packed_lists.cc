#include "redis_formats/dump/packed_lists.h"

#include <algorithm>
#include <string>

#include "base/codec.h"

namespace coterie::redis::dump {
namespace {

constexpr std::uint8_t list_end = 0xff;

/// Reads a signed little-endian integer of 1 to 8 bytes, and returns its digits.
Bytes signed_digits(ByteReader& reader, unsigned bytes) {
  std::uint64_t bits = 0;
  for (unsigned i = 0; i < bytes; ++i) bits = bits >> 8 | std::uint64_t{reader.u8()} << 56;
  return std::to_string(static_cast<std::int64_t>(bits) >> (64 - 8 * bytes));
}

/// Each item of a listpack ends with its own size, so that Redis can walk backwards. Returns the
/// bytes that this size takes.
std::size_t back_size_bytes(std::size_t size, Listpacks kind) {
  if (size <= 127) return 1;
  if (kind == Listpacks::classic) ++size;
  return size < 1U << 14 ? 2 : size < 1U << 21 ? 3 : size < 1U << 28 ? 4 : 5;
}

/// Reads the size that ends an item, and checks it. It takes both kinds of Listpacks.
bool read_back_size(ByteReader& reader, std::size_t size) {
  std::size_t read = reader.u8();
  for (int more = 0; more < 4 && read < size; ++more) read = read << 7 | (reader.u8() & 127);
  return read == size;
}

bool read_listpack_item(ByteReader& reader, unsigned code, const TakeItem& take) {
  if (code < 0x80) {
    take(std::to_string(code));
  } else if (code < 0xc0) {
    take(reader.raw(code & 63));
  } else if (code < 0xe0) {
    const auto number = static_cast<int>((code & 31) << 8 | reader.u8());
    take(std::to_string(number < 4096 ? number : number - 8192));
  } else if (code <= 0xf0) {
    take(reader.raw(code == 0xf0 ? reader.u32() : (code & 15) << 8 | reader.u8()));
  } else if (code <= 0xf4) {
    take(signed_digits(reader, code == 0xf4 ? 8 : code - 0xf1 + 2));
  } else {
    return false;
  }
  return true;
}

bool read_ziplist_item(ByteReader& reader, unsigned code, const TakeItem& take) {
  if (code < 0x40) {
    take(reader.raw(code));
  } else if (code <= 0x80) {
    take(reader.raw(code == 0x80 ? reader.u32_sorted() : (code & 63) << 8 | reader.u8()));
  } else if (code == 0xc0 || code == 0xd0 || code == 0xe0) {
    take(signed_digits(reader, 2U << (code >> 4 & 3)));
  } else if (code == 0xf0 || code == 0xfe) {
    take(signed_digits(reader, code == 0xf0 ? 3 : 1));
  } else if (code > 0xf0 && code < 0xfe) {
    take(std::to_string(code - 0xf1));
  } else {
    return false;
  }
  return true;
}

/// A list's header has room only for counts below 65535.
bool fits_count(std::uint16_t announced, std::size_t count) {
  return announced == UINT16_MAX || announced == count;
}

}  // namespace

bool read_listpack(BytesView bytes, const TakeItem& take) {
  ByteReader reader(bytes);
  if (reader.u32() != bytes.size()) return false;
  const std::uint16_t announced = reader.u16();
  for (std::size_t count = 0; reader.ok(); ++count) {
    const std::size_t before = reader.left();
    const unsigned code = reader.u8();
    if (code == list_end) return reader.finished() && fits_count(announced, count);
    if (!read_listpack_item(reader, code, take)) return false;
    if (!read_back_size(reader, before - reader.left())) return false;
  }
  return false;
}

bool read_ziplist(BytesView bytes, const TakeItem& take) {
  ByteReader reader(bytes);
  if (reader.u32() != bytes.size()) return false;
  reader.u32();  // the offset of the last item
  const std::uint16_t announced = reader.u16();
  for (std::size_t count = 0; reader.ok(); ++count) {
    // An item begins with the size of the one before it.
    const unsigned size_before = reader.u8();
    if (size_before == list_end) return reader.finished() && fits_count(announced, count);
    if (size_before == 0xfe) reader.u32();
    if (!read_ziplist_item(reader, reader.u8(), take)) return false;
  }
  return false;
}

bool read_integer_set(BytesView bytes, const TakeItem& take) {
  ByteReader reader(bytes);
  const std::uint32_t width = reader.u32();
  const std::uint64_t count = reader.u32();
  const bool is_width = width == 2 || width == 4 || width == 8;
  if (!reader.ok() || !is_width || count * width != reader.left()) return false;
  while (reader.left() != 0) take(signed_digits(reader, width));
  return true;
}

bool is_packed_differently(BytesView text) {
  const std::size_t size = 1 + sizeof(std::uint32_t) + text.size();
  return back_size_bytes(size, Listpacks::classic) !=
         back_size_bytes(size, Listpacks::since_redis_8_8);
}

void ListpackWriter::text(BytesView item) {
  const std::size_t begin = items_.size();
  ByteWriter writer(items_);
  if (item.size() < 64) {
    writer.u8(static_cast<std::uint8_t>(0x80 | item.size()));
  } else {
    writer.u8(0xf0);
    writer.u32(static_cast<std::uint32_t>(item.size()));
  }
  writer.raw(item);
  end_item(begin);
}

void ListpackWriter::integer(std::int64_t item) {
  const std::size_t begin = items_.size();
  ByteWriter writer(items_);
  if (item >= 0 && item < 0x80) {
    writer.u8(static_cast<std::uint8_t>(item));
  } else {
    writer.u8(0xf4);
    writer.u64(static_cast<std::uint64_t>(item));
  }
  end_item(begin);
}

void ListpackWriter::end_item(std::size_t begin) {
  const std::size_t size = items_.size() - begin;
  const std::size_t bytes = back_size_bytes(size, kind_);
  for (std::size_t i = 0; i < bytes; ++i) {
    items_ += static_cast<char>((size >> 7 * (bytes - 1 - i) & 127) | (i == 0 ? 0 : 128));
  }
  ++count_;
}

Bytes ListpackWriter::finish() const {
  Bytes out;
  ByteWriter writer(out);
  writer.u32(static_cast<std::uint32_t>(items_.size() + 7));
  writer.u16(static_cast<std::uint16_t>(std::min<std::size_t>(count_, UINT16_MAX)));
  writer.raw(items_);
  writer.u8(list_end);
  return out;
}

}  // namespace coterie::redis::dump
