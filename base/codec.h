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

/// Returns the number of bytes that ByteWriter::varint() writes.
[[nodiscard]] constexpr std::size_t varint_bytes(std::uint64_t value) {
  return (static_cast<std::size_t>(std::bit_width(value | 1)) + 6) / 7;
}

/// Appends little-endian numbers and length-prefixed byte strings to a buffer. The on-disk formats
/// are written with this class.
class ByteWriter {
 public:
  explicit ByteWriter(Bytes& out) : out_(out) {}

  void u8(std::uint8_t value);
  void u16(std::uint16_t value);
  void u32(std::uint32_t value);
  void u64(std::uint64_t value);
  /// Writes the number big-endian, so that keys sort in the order of their numbers.
  void u64_sorted(std::uint64_t value) { u64(__builtin_bswap64(value)); }
  void u32_sorted(std::uint32_t value) { u32(__builtin_bswap32(value)); }
  void u16_sorted(std::uint16_t value) { u16(__builtin_bswap16(value)); }
  /// Writes one to ten bytes in LEB128: seven bits in each byte, the lowest first.
  void varint(std::uint64_t value);
  void raw(BytesView bytes) { out_.append(bytes); }
  /// Writes the length as a varint, then the bytes.
  void sized(BytesView bytes);

 private:
  Bytes& out_;
};

/// Writes like ByteWriter, but into memory that the caller allocated. The memory must have room for
/// everything that is written.
class RoomyWriter {
 public:
  explicit RoomyWriter(char* at) : at_(at) {}

  void u8(std::uint8_t value) { *at_++ = static_cast<char>(value); }
  void u16(std::uint16_t value) { number(value); }
  void u32(std::uint32_t value) { number(value); }
  void u64(std::uint64_t value) { number(value); }
  void u64_sorted(std::uint64_t value) { number(__builtin_bswap64(value)); }
  void u32_sorted(std::uint32_t value) { number(__builtin_bswap32(value)); }
  void u16_sorted(std::uint16_t value) { number(__builtin_bswap16(value)); }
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
  template <class T>
  void number(T value) {
    std::memcpy(at_, &value, sizeof value);
    at_ += sizeof value;
  }

  char* at_;
};

/// Reads what ByteWriter wrote. If a read goes past the end or finds a malformed number, ok()
/// becomes false. That read and all later ones then return zero or an empty view. So callers can
/// read a whole structure first and check ok() afterwards, before they use a count from it. A
/// varint that is longer than necessary is malformed, too.
///
/// A read takes fewer instructions than a call. In a large unit, g++ would still not inline it.
class ByteReader {
 public:
  explicit ByteReader(BytesView in) : at_(in.data()), limit_(at_ + in.size()), end_(limit_) {}

  [[gnu::always_inline]] std::uint8_t u8() { return number<std::uint8_t>(); }
  [[gnu::always_inline]] std::uint16_t u16() { return number<std::uint16_t>(); }
  [[gnu::always_inline]] std::uint32_t u32() { return number<std::uint32_t>(); }
  [[gnu::always_inline]] std::uint64_t u64() { return number<std::uint64_t>(); }
  [[gnu::always_inline]] std::uint64_t u64_sorted() { return __builtin_bswap64(u64()); }
  [[gnu::always_inline]] std::uint32_t u32_sorted() { return __builtin_bswap32(u32()); }
  [[gnu::always_inline]] std::uint16_t u16_sorted() { return __builtin_bswap16(u16()); }
  [[gnu::always_inline]] std::uint64_t varint() {
    const std::uint8_t first = u8();
    if (first < 0x80) return first;
    const LongVarint rest = long_varint(first, {at_, readable()});
    at_ = rest.end;
    if (rest.value == 0) refuse();
    return rest.value;
  }
  /// Reads the next `size` bytes. The result points into the input.
  [[gnu::always_inline]] BytesView raw(std::size_t size) {
    if (!has(size)) return {};
    at_ += size;
    return {at_ - size, size};
  }
  [[gnu::always_inline]] BytesView sized() {
    const std::uint64_t size = varint();
    if (size > readable()) [[unlikely]] {
      refuse();
      return {};
    }
    return raw(static_cast<std::size_t>(size));
  }

  [[nodiscard]] bool ok() const { return ok_; }
  [[nodiscard]] std::size_t left() const { return static_cast<std::size_t>(end_ - at_); }
  /// Returns true if all bytes were read and nothing was malformed.
  [[nodiscard]] bool finished() const { return ok_ && at_ == end_; }

 private:
  [[nodiscard]] std::size_t readable() const { return static_cast<std::size_t>(limit_ - at_); }
  void refuse() {
    limit_ = at_;
    ok_ = false;
  }
  /// Returns true if `size` bytes can be read. Otherwise the reader fails.
  [[gnu::always_inline]] bool has(std::size_t size) {
    if (size > readable() && !(ok_ && is_planted("no length check"))) [[unlikely]] {
      refuse();
      return false;
    }
    return true;
  }
  template <class T>
  [[gnu::always_inline]] T number() {
    T value = 0;
    if (!has(sizeof value)) return value;
    std::memcpy(&value, at_, sizeof value);
    at_ += sizeof value;
    return value;
  }
  struct LongVarint {
    std::uint64_t value = 0;  // 0 if the varint is malformed
    const char* end = nullptr;
  };
  /// Reads the rest of a varint whose first byte says that more bytes follow. It is static, so that
  /// the caller's reader can stay in registers.
  static LongVarint long_varint(std::uint8_t first, BytesView rest);

  const char* at_;
  const char* limit_;  // `end_`, or `at_` after a failure, so that a read needs only one comparison
  const char* end_;
  bool ok_ = true;
};

}  // namespace coterie
