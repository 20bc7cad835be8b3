#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <vector>

#include "base/bytes.h"

namespace coterie::redis {

/// Cuts the bytes of a client into commands: arrays of bulk strings, or lines of words (inline
/// commands). Its memory grows only with the bytes that have arrived, never with a length that the
/// client has announced.
class Reader {
 public:
  void feed(BytesView bytes);
  /// Returns the words of the next command, or none if it is incomplete. They are valid until the
  /// next feed() or peek(). After an error, all further calls return that error.
  [[nodiscard]] std::expected<std::span<const BytesView>, Bytes> peek();
  /// Removes the command that peek() has returned.
  void pop();

  [[nodiscard]] std::size_t waiting_bytes() const { return buffer_.size() - begin_; }
  [[nodiscard]] std::size_t held_bytes() const {
    return buffer_.size() + places_.size() * sizeof(Place);
  }

 private:
  /// The position of a word, in bytes from the beginning of its command.
  struct Place {
    std::size_t at = 0;
    std::size_t size = 0;
  };
  /// True if the command is complete.
  using Progress = std::expected<bool, Bytes>;

  [[nodiscard]] Progress read_array();
  [[nodiscard]] Progress read_inline();
  [[nodiscard]] BytesView unread() const { return BytesView(buffer_).substr(begin_ + read_); }
  void release_memory();

  Bytes buffer_;
  std::size_t begin_ = 0;  // where the next command begins in buffer_
  std::size_t read_ = 0;   // how many bytes of this command have been read
  std::size_t count_ = 0;  // the number of words that the command has announced
  Progress progress_ = false;
  std::vector<Place> places_;
  std::vector<BytesView> words_;
};

}  // namespace coterie::redis
