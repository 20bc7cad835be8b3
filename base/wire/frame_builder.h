#pragma once

#include <control_messages_generated.h>
#include <messages_generated.h>
#include <peer_messages_generated.h>

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <span>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/wire/codec.h"

namespace coterie::wire {

/// The position of a vector or table in a frame that is being built, measured from the end of the
/// buffer. 0 means that the item is absent.
using Place = flatbuffers::uoffset_t;
/// Names a field of a table, such as fb::Put::VT_VALUE.
using Field = flatbuffers::voffset_t;

/// Returns a whole frame: the header, `built` and `bulk`, in this order. `built` is the encoded
/// FlatBuffers table. `bulk` is the message's large value, and may be empty.
[[nodiscard]] Bytes seal_frame(Kind kind, const Envelope& envelope, BytesView built,
                               BytesView bulk);

/// Builds a frame that contains a FlatBuffers table. It writes the same bytes as FlatBuffers' own
/// builder, with far fewer instructions. Like that builder, it writes from the end to the start:
///
///     offset of the root | vtable | table | vectors and nested tables | length of the large value
///
/// Only the codec uses this class. A thread may have only one FrameBuilder at a time, because they
/// share the thread's Workspace.
class FrameBuilder {
 public:
  /// `bulk` is the message's large value. To avoid copying it, the builder writes only its length,
  /// at the end of the FlatBuffers data. seal_frame() appends the actual bytes.
  explicit FrameBuilder(std::optional<BytesView> bulk)
      : space_(Workspace::cleared()), end_(space_.end()) {
    if (!bulk) return;
    bulk_ = *bulk;
    bulk_place_ = put(static_cast<std::uint32_t>(bulk_.size()));
  }

  /// Adds a vector of bytes. Writes nothing if `bytes` is empty.
  Place bytes(BytesView bytes) { return bytes.empty() ? 0 : required(bytes); }
  /// Like bytes(), but writes the vector even if it is empty. Use this for required fields.
  Place required(BytesView bytes) { return list(std::span(bytes.data(), bytes.size())); }
  /// If the frame has a large value, the first call must pass it, and gets its place. All other
  /// calls act like bytes().
  Place bulk(BytesView value) {
    return bulk_place_ != 0 ? std::exchange(bulk_place_, 0) : bytes(value);
  }
  /// Adds a vector of numbers or structs.
  template <class T>
  Place list(std::span<const T> entries) {
    const std::size_t bytes = entries.size_bytes();
    make_room(bytes);
    pad(bytes == 0 ? sizeof(Place) : std::max(alignof(T), sizeof(Place)), bytes);
    if (bytes > 0) std::memcpy(take(bytes), entries.data(), bytes);
    return put(static_cast<std::uint32_t>(entries.size()));
  }
  /// Adds a vector of tables that were added before.
  Place list_of_tables(std::span<const Place> tables) {
    make_room(tables.size_bytes());
    pad(sizeof(Place), 0);
    for (std::size_t i = tables.size(); i > 0; --i) put_offset(tables[i - 1]);
    return put(static_cast<std::uint32_t>(tables.size()));
  }

  /// Until end_table(), only the add_ functions may be called.
  void begin_table() {
    make_room(table_bytes_most);
    table_begin_ = size_;
    vtable_entries_ = vtable_head;
    space_.field_ends = {};
  }
  /// Adds a number to the table, unless it is zero.
  template <class T>
  void add_number(Field field, T value) {
    if (value != T{}) note(field, push(value));
  }
  void add_number(Field field, bool value) { add_number(field, static_cast<std::uint8_t>(value)); }
  void add_place(Field field, Place place) {
    if (place == 0) return;
    pad(sizeof place, 0);
    note(field, put_offset(place));
  }
  template <class Struct>
  void add_struct(Field field, const Struct& value) {
    note(field, push(value));
  }
  Place end_table() {
    const Place table = push(std::int32_t{0});
    const std::size_t table_bytes = table - table_begin_;
    const std::size_t vtable_bytes = vtable_entries_ * sizeof(Field);
    char* vtable = take(vtable_bytes);
    write(vtable, static_cast<Field>(vtable_bytes));
    write(vtable + sizeof(Field), static_cast<Field>(table_bytes));
    for (std::size_t i = vtable_head; i < vtable_entries_; ++i) {
      const Field end = space_.field_ends[i];
      write(vtable + i * sizeof(Field), static_cast<Field>(end == 0 ? 0 : table_bytes - end));
    }
    const Place shared = share_vtable(vtable_bytes);
    write(end_ - table, static_cast<std::int32_t>(shared) - static_cast<std::int32_t>(table));
    return table;
  }

  Bytes finish(Kind kind, const Envelope& envelope, Place root) {
    make_room(sizeof root);
    // The data gets a multiple of 8 bytes, so that the large value after it is aligned.
    pad(8, sizeof root);
    put_offset(root);
    Bytes frame = seal_frame(kind, envelope, {end_ - size_, size_}, bulk_);
    if (space_.capacity > kept_bytes_most) space_.resize(first_bytes, 0);
    return frame;
  }

 private:
  /// A vtable has its own size and that of its table, and then the offset of each field.
  static constexpr std::size_t vtable_head = 2;
  static constexpr std::size_t vtable_entries_most = 32;
  static constexpr std::size_t field_bytes_most = 24;
  static constexpr std::size_t padding_most = 8;
  static constexpr std::size_t table_bytes_most =
      vtable_entries_most * (field_bytes_most + padding_most + sizeof(Field));
  /// A workspace begins with `first_bytes`, and shrinks to that size after a large frame.
  static constexpr std::size_t first_bytes = 4096;
  static constexpr std::size_t kept_bytes_most = std::size_t{64} << 10;

  /// The memory that the builders of a thread use, one after the other.
  struct Workspace {
    /// Returns the workspace of this thread, ready for a new frame.
    [[gnu::noinline]] static Workspace& cleared();
    /// Replaces the buffer with one of `bytes`, and keeps the last `used` bytes at its end.
    [[gnu::noinline]] void resize(std::size_t bytes, std::size_t used);
    [[nodiscard]] char* end() const { return buffer.get() + capacity; }

    std::size_t capacity = first_bytes;
    std::unique_ptr<char[]> buffer = std::make_unique_for_overwrite<char[]>(first_bytes);
    std::vector<Place> vtables;  // the different vtables of the frame
    /// For each entry of the current vtable: the size of the table just after the field was added,
    /// or 0 if the field is absent.
    std::array<Field, vtable_entries_most> field_ends{};
  };

  /// Makes room for `bytes`, their padding and a length.
  void make_room(std::size_t bytes) {
    const std::size_t needed = size_ + bytes + 4 * padding_most;
    if (needed <= space_.capacity) [[likely]]
      return;
    space_.resize(needed + needed / 2, size_);
    end_ = space_.end();
  }
  /// Extends the data by `bytes`, and returns its new start.
  char* take(std::size_t bytes) {
    size_ += bytes;
    return end_ - size_;
  }
  /// Adds zeros, so that the size is a multiple of `alignment` once `more` bytes have been added.
  void pad(std::size_t alignment, std::size_t more) {
    if (alignment == 1) return;
    std::memset(end_ - size_ - padding_most, 0, padding_most);
    size_ = ((size_ + more + alignment - 1) & ~(alignment - 1)) - more;
  }
  template <class T>
  static void write(char* at, const T& value) {
    std::memcpy(at, &value, sizeof value);
  }
  /// Adds `value` without padding.
  template <class T>
  Place put(const T& value) {
    write(take(sizeof value), value);
    return static_cast<Place>(size_);
  }
  /// Adds the distance from the added number to `place`, without padding.
  Place put_offset(Place place) { return put(static_cast<Place>(size_ + sizeof place - place)); }
  /// Adds padding and `value`.
  template <class T>
  Place push(const T& value) {
    static_assert(sizeof value <= field_bytes_most && alignof(T) <= padding_most);
    pad(alignof(T), 0);
    return put(value);
  }
  void note(Field field, Place place) {
    const std::size_t entry = field / sizeof(Field);
    check(entry < vtable_entries_most, "a table of the schema has few fields");
    space_.field_ends[entry] = static_cast<Field>(place - table_begin_);
    vtable_entries_ = std::max(vtable_entries_, entry + 1);
  }
  /// Returns the place of the vtable that was just added. If the frame already has an equal one,
  /// removes the new one and returns the place of the old one.
  Place share_vtable(std::size_t bytes) {
    for (const Place earlier : space_.vtables) {
      if (earlier < bytes || std::memcmp(end_ - earlier, end_ - size_, bytes) != 0) continue;
      size_ -= bytes;
      return earlier;
    }
    return space_.vtables.emplace_back(static_cast<Place>(size_));
  }

  Workspace& space_;
  char* end_;
  std::size_t size_ = 0;  // how many bytes before end_ have been written
  BytesView bulk_;
  Place bulk_place_ = 0;
  std::size_t table_begin_ = 0;
  std::size_t vtable_entries_ = 0;
};

// to_fb() converts a member of a message to the type of its field in the schema.

template <std::integral T>
[[nodiscard]] T to_fb(T number) {
  return number;
}

template <class Enum>
requires std::is_enum_v<Enum>
[[nodiscard]] auto to_fb(Enum value) {
  return std::to_underlying(value);
}

template <class Tag, class T>
[[nodiscard]] T to_fb(Id<Tag, T> id) {
  return id.value;
}

[[nodiscard]] inline std::uint8_t to_fb(Quorum quorum) {
  return quorum.count;
}

[[nodiscard]] inline std::uint64_t to_fb(Timestamp timestamp) {
  return timestamp.value;
}

[[nodiscard]] inline BytesView to_fb(BytesView bytes) {
  return bytes;
}

[[nodiscard]] inline BytesView to_fb(const std::vector<TreeState>& states) {
  return {reinterpret_cast<const char*>(states.data()), states.size()};
}

template <class Tag>
[[nodiscard]] fb::Id128 to_fb(const Id128<Tag>& id) {
  return {id.high, id.low};
}

[[nodiscard]] inline fb::EpochNumber to_fb(const EpochNumber& epoch) {
  return {epoch.number, epoch.lineage};
}

[[nodiscard]] inline fb::Scope to_fb(const ReplicaScope& scope) {
  return {scope.configuration.value, scope.generation.value, scope.partition.value};
}

[[nodiscard]] inline fb::TreeRoot to_fb(const TreeRoot& root) {
  return {root.configuration.value, root.hash, root.partition.value};
}

[[nodiscard]] inline fb::EpochBallot to_fb(const EpochBallot& ballot) {
  return {ballot.round, to_fb(ballot.proposer)};
}

[[nodiscard]] inline fb::LogMark to_fb(const LogMark& log) {
  return {log.log_id, log.synced};
}

}  // namespace coterie::wire
