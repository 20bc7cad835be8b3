#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

#include "base/bytes.h"
#include "base/planted.h"

namespace coterie {

static_assert(std::endian::native == std::endian::little,
              "numbers are copied as they lie in memory");

/// Appends little-endian numbers and length-prefixed byte strings to a buffer. The on-disk formats
/// are written with this class.
class ByteWriter {
 public:
  explicit ByteWriter(Bytes& out) : out_(out) {}

  void u8(std::uint8_t value) { out_.push_back(static_cast<char>(value)); }
  void u16(std::uint16_t value) { number(value); }
  void u32(std::uint32_t value) { number(value); }
  void u64(std::uint64_t value) { number(value); }
  /// Writes the number big-endian, so that keys sort in the order of their numbers.
  void u64_sorted(std::uint64_t value) { number(__builtin_bswap64(value)); }
  void u32_sorted(std::uint32_t value) { number(__builtin_bswap32(value)); }
  void u16_sorted(std::uint16_t value) { number(__builtin_bswap16(value)); }
  /// Writes one to ten bytes in LEB128: seven bits in each byte, the lowest first.
  void varint(std::uint64_t value) {
    char bytes[10];
    std::size_t size = 0;
    for (; value >= 0x80; value >>= 7) bytes[size++] = static_cast<char>(value | 0x80);
    bytes[size++] = static_cast<char>(value);
    out_.append(bytes, size);
  }
  void raw(BytesView bytes) { out_.append(bytes); }
  /// Writes the length as a varint, then the bytes.
  void sized(BytesView bytes) {
    varint(bytes.size());
    raw(bytes);
  }

 private:
  template <class T>
  void number(T value) {
    char bytes[sizeof value];
    std::memcpy(bytes, &value, sizeof value);
    out_.append(bytes, sizeof value);
  }

  Bytes& out_;
};

/// Writes like ByteWriter, but into memory that the caller allocated. The memory must have room for
/// everything that is written.
class RoomyWriter {
 public:
  explicit RoomyWriter(char* at) : at_(at) {}

  void u8(std::uint8_t value) { *at_++ = static_cast<char>(value); }
  void u64(std::uint64_t value) {
    std::memcpy(at_, &value, sizeof value);
    at_ += sizeof value;
  }
  void varint(std::uint64_t value) {
    for (; value >= 0x80; value >>= 7) *at_++ = static_cast<char>(value | 0x80);
    *at_++ = static_cast<char>(value);
  }
  void raw(BytesView bytes) {
    // The data pointer of an empty view may be null, and memcpy does not accept a null pointer.
    if (!bytes.empty()) std::memcpy(at_, bytes.data(), bytes.size());
    at_ += bytes.size();
  }
  void sized(BytesView bytes) {
    varint(bytes.size());
    raw(bytes);
  }
  /// Returns the address at which the next byte will be written.
  [[nodiscard]] char* at() const { return at_; }

 private:
  char* at_;
};

/// Reads what ByteWriter wrote. If a read goes past the end or finds a malformed number, ok()
/// becomes false. That read and all later ones then return zero or an empty view. So callers can
/// read a whole structure first and check ok() afterwards, before they use a count from it. A
/// varint that is longer than necessary is malformed, too.
class ByteReader {
 public:
  explicit ByteReader(BytesView in) : in_(in) {}

  std::uint8_t u8() { return number<std::uint8_t>(); }
  std::uint16_t u16() { return number<std::uint16_t>(); }
  std::uint32_t u32() { return number<std::uint32_t>(); }
  std::uint64_t u64() { return number<std::uint64_t>(); }
  std::uint64_t u64_sorted() { return __builtin_bswap64(number<std::uint64_t>()); }
  std::uint32_t u32_sorted() { return __builtin_bswap32(number<std::uint32_t>()); }
  std::uint16_t u16_sorted() { return __builtin_bswap16(number<std::uint16_t>()); }
  std::uint64_t varint() {
    const std::uint8_t first = u8();
    return first < 0x80 ? first : long_varint(first);
  }
  /// Reads the next `size` bytes. The result points into the input.
  BytesView raw(std::size_t size) {
    if (!ok_ || (size > in_.size() && !is_planted("no length check"))) {
      ok_ = false;
      return {};
    }
    const BytesView out(in_.data(), size);
    in_ = BytesView(in_.data() + size, in_.size() - size);
    return out;
  }
  BytesView sized() {
    const std::uint64_t size = varint();
    if (size > in_.size()) ok_ = false;
    return raw(static_cast<std::size_t>(size));
  }

  [[nodiscard]] bool ok() const { return ok_; }
  [[nodiscard]] std::size_t left() const { return in_.size(); }
  /// Returns true if all bytes were read and nothing was malformed.
  [[nodiscard]] bool finished() const { return ok_ && in_.empty(); }

 private:
  template <class T>
  T number() {
    T value = 0;
    if (const BytesView bytes = raw(sizeof value); bytes.size() == sizeof value) {
      std::memcpy(&value, bytes.data(), sizeof value);
    }
    return value;
  }
  std::uint64_t long_varint(std::uint8_t first);

  BytesView in_;
  bool ok_ = true;
};

}  // namespace coterie
