#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/wire/frame_builder.h"

namespace coterie::wire {

/// A faster alternative to FrameBuilder for the messages that are `hot` in messages.fbs. It has the
/// same methods and produces the same bytes, but in a small buffer on the stack. Callers must check
/// fits() first.
class SlimFrame {
 public:
  /// Returns true if byte fields with this total size fit into the buffer. The message's large
  /// value, bulk(), does not count.
  [[nodiscard]] static bool fits(std::size_t field_bytes) {
    return field_bytes <= room - tables_bytes;
  }

  explicit SlimFrame(std::optional<BytesView> bulk) {
    if (!bulk) return;
    bulk_ = *bulk;
    push(static_cast<std::uint32_t>(bulk_.size()));
    bulk_place_ = size();
  }

  Place bulk(BytesView value) {
    return bulk_place_ != 0 ? std::exchange(bulk_place_, 0) : bytes(value);
  }
  Place bytes(BytesView bytes) { return bytes.empty() ? 0 : required(bytes); }
  Place required(BytesView bytes) {
    if (!bytes.empty()) {
      pad(4, bytes.size());
      at_ -= bytes.size();
      std::memcpy(at_, bytes.data(), bytes.size());
    }
    push(static_cast<std::uint32_t>(bytes.size()));
    return size();
  }
  /// Adds a list whose only entry is `table`.
  Place list_of(Place table) {
    pad(4, 4);
    push(refer_to(table));
    push(std::uint32_t{1});
    return size();
  }

  void begin_table() {
    table_begin_ = size();
    fields_ = 0;
    vtable_bytes_ = 4;
  }
  template <class T>
  void add_number(Field field, T value) {
    if (value == T{}) return;
    push(value);
    note(field);
  }
  void add_number(Field field, bool value) { add_number(field, static_cast<std::uint8_t>(value)); }
  void add_place(Field field, Place place) {
    if (place == 0) return;
    pad(4, 0);
    push(refer_to(place));
    note(field);
  }
  template <class Struct>
  void add_struct(Field field, const Struct& value) {
    pad(alignof(Struct), 0);
    at_ -= sizeof value;
    std::memcpy(at_, &value, sizeof value);
    note(field);
  }
  Place end_table() {
    push(std::int32_t{0});
    const Place table = size();
    at_ -= vtable_bytes_;
    std::memset(at_, 0, vtable_bytes_);
    char* vtable = at_;
    write(vtable, static_cast<std::uint16_t>(vtable_bytes_));
    write(vtable + 2, static_cast<std::uint16_t>(table - table_begin_));
    for (std::size_t i = 0; i < fields_; ++i) {
      write(vtable + noted_[i].field, static_cast<std::uint16_t>(table - noted_[i].place));
    }
    Place use = size();
    // Reuse the previous table's vtable if the two FlatBuffers tables have the same layout.
    if (last_vtable_ != 0) {
      const char* last = end() - last_vtable_;
      std::uint16_t last_bytes = 0;
      std::memcpy(&last_bytes, last, sizeof last_bytes);
      if (last_bytes == vtable_bytes_ && std::memcmp(last, vtable, vtable_bytes_) == 0) {
        use = last_vtable_;
        at_ += vtable_bytes_;
      }
    }
    last_vtable_ = use;
    write(end() - table, static_cast<std::int32_t>(use) - static_cast<std::int32_t>(table));
    return table;
  }

  Bytes finish(Kind kind, const Envelope& envelope, Place root) {
    pad(8, 4);
    push(refer_to(root));
    return seal_frame(kind, envelope, {at_, size()}, bulk_);
  }

 private:
  static constexpr std::size_t room = 1024;
  /// An upper bound on the size of the fixed fields, vtables and padding in a hot message.
  static constexpr std::size_t tables_bytes = 384;
  static constexpr std::size_t fields_most = 16;

  struct Noted {
    Field field = 0;
    Place place = 0;
  };

  [[nodiscard]] char* end() { return room_.data() + room; }
  [[nodiscard]] Place size() { return static_cast<Place>(end() - at_); }
  /// Adds padding, so that the length is a multiple of `alignment` once `more` bytes have been
  /// added.
  void pad(std::size_t alignment, std::size_t more) {
    const std::size_t padding = (~(size() + more) + 1) & (alignment - 1);
    at_ -= padding;
    std::memset(at_, 0, padding);
  }
  template <class T>
  static void write(char* at, T value) {
    std::memcpy(at, &value, sizeof value);
  }
  template <class T>
  void push(T value) {
    pad(sizeof value, 0);
    at_ -= sizeof value;
    write(at_, value);
  }
  /// Returns a 4-byte relative offset that points to `place`. The offset is only valid at the
  /// current write position, so the caller must push() it before anything else.
  [[nodiscard]] std::uint32_t refer_to(Place place) {
    pad(4, 0);
    return size() - place + 4;
  }
  void note(Field field) {
    check(fields_ < fields_most, "a table on the hot path has few fields");
    noted_[fields_++] = {.field = field, .place = size()};
    const std::size_t with_it = field + sizeof(Field);
    if (with_it > vtable_bytes_) vtable_bytes_ = with_it;
  }

  alignas(8) std::array<char, room> room_;
  char* at_ = end();
  BytesView bulk_;
  Place bulk_place_ = 0;
  Place table_begin_ = 0;
  Place last_vtable_ = 0;
  std::size_t vtable_bytes_ = 0;
  std::size_t fields_ = 0;
  std::array<Noted, fields_most> noted_;
};

}  // namespace coterie::wire
