#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "base/bytes.h"
#include "node/registers/draft.h"

/// A Redis string lies in its head, or in chunks if it is long (redis_formats/string_records.h).
/// These classes read and change both forms, and touch only the chunks that they need.
namespace coterie::redis {

/// The string under a key. It is valid until that key changes. If the draft gets stuck, reads
/// return too little.
class StoredString {
 public:
  /// A part of the string that is stored in one record.
  struct Piece {
    std::size_t offset = 0;
    BytesView bytes;
  };
  /// Walks over the stored pieces of a range, in order. The bytes between them are zeros.
  class Pieces {
   public:
    /// Says that the walk will not end early, so that all its pages are fetched together.
    void want_all() const;
    [[nodiscard]] std::optional<Piece> next();

   private:
    friend StoredString;
    Pieces(const StoredString& text, std::size_t first, std::size_t count);

    registers::Draft* draft_;
    BytesView in_head_;
    // The range of the string's bytes.
    std::size_t first_;
    std::size_t end_;
    // The range of the register's records that is left.
    std::size_t record_ = 0;
    std::size_t end_record_ = 0;
  };

  /// Makes a string that lies in its head.
  explicit StoredString(BytesView text) : in_head_(text), size_(text.size()) {}
  StoredString() = default;
  StoredString(registers::Draft& draft, std::uint64_t object, std::size_t size)
      : draft_(&draft), object_(object), size_(size) {}

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool is_chunked() const { return draft_ != nullptr; }
  /// Returns the text if it lies in the head. A string in chunks is too long to be a number.
  [[nodiscard]] std::optional<BytesView> in_head() const {
    return is_chunked() ? std::nullopt : std::optional(in_head_);
  }
  /// Estimates the bytes that are stored. Missing chunks do not count.
  [[nodiscard]] std::size_t stored_bytes() const;

  // The next two functions leave out the part of the range that lies beyond the end.
  [[nodiscard]] Pieces pieces(std::size_t first, std::size_t count) const {
    return {*this, first, count};
  }
  /// Returns a copy of a range. The copy of a string in chunks counts as work of the draft.
  [[nodiscard]] Bytes read(std::size_t first, std::size_t count) const;

  /// Stores a string in chunks under a key that does not exist. Missing chunks stay missing.
  void copy_chunks(registers::Draft& to, BytesView key, std::uint64_t expires_ms) const;

 private:
  friend class StringEdit;

  BytesView in_head_;
  registers::Draft* draft_ = nullptr;  // null unless the string lies in chunks
  std::uint64_t object_ = 0;
  std::size_t size_ = 0;
};

/// Stores `text` in chunks under `key`. The register must have no elements with the id `object`.
void put_chunked(registers::Draft& draft, BytesView key, std::uint64_t object, BytesView text,
                 std::uint64_t expires_ms);

/// Collects changes to parts of a string, and then stores them together.
class StringEdit {
 public:
  /// `old` is the string at `key`, or empty if there is none. It grows by zeros to `least_size`.
  /// `key` must outlive this object.
  StringEdit(registers::Draft& draft, BytesView key, const StoredString& old,
             std::size_t least_size);

  [[nodiscard]] std::size_t size() const { return size_; }
  /// Returns a short range as it is after the changes so far. It ends early at the string's end.
  [[nodiscard]] Bytes read(std::size_t first, std::size_t count) const;
  /// The bytes must fit into size().
  void write(std::size_t offset, BytesView bytes);
  void store(std::uint64_t expires_ms);

 private:
  Bytes& change_chunk(std::size_t index);

  registers::Draft& draft_;
  BytesView key_;
  StoredString old_;
  std::size_t size_;
  bool is_chunked_;
  Bytes head_;                           // the new value of the head, unless is_chunked_
  std::map<std::size_t, Bytes> chunks_;  // the changed chunks by their indexes
};

}  // namespace coterie::redis
