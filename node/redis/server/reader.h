#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <vector>

#include "base/bytes.h"

namespace coterie::redis {

/// Splits a client's input into commands, which are either arrays of bulk strings or lines of words
/// (inline commands). Memory is allocated only for bytes that have arrived, never for a length that
/// the client merely declares.
class Reader {
 public:
  void feed(BytesView bytes);
  /// Returns the words of the next command, or an empty span if the command is incomplete. The
  /// words are valid until the next feed() or peek(). After an error, every call returns that
  /// error.
  [[nodiscard]] std::expected<std::span<const BytesView>, Bytes> peek();
  /// Removes the command that peek() has returned.
  void pop();

  [[nodiscard]] std::size_t waiting_bytes() const { return buffer_.size() - begin_; }
  [[nodiscard]] std::size_t held_bytes() const {
    return buffer_.size() + places_.size() * sizeof(Place);
  }

 private:
  /// The location of one word of a command, in bytes relative to the start of the command.
  struct Place {
    std::size_t at = 0;
    std::size_t size = 0;
  };
  /// The result of parsing: true if the command is complete, false if more input is needed, or an
  /// error message.
  using Progress = std::expected<bool, Bytes>;

  [[nodiscard]] Progress read_array();
  [[nodiscard]] Progress read_inline();
  [[nodiscard]] BytesView unread() const { return BytesView(buffer_).substr(begin_ + read_); }
  void release_memory();

  Bytes buffer_;
  std::size_t begin_ = 0;  // where the next command begins in buffer_
  std::size_t read_ = 0;   // how many bytes of the next command have been parsed
  std::size_t count_ = 0;  // the number of words declared in the command's array header
  Progress progress_ = false;
  std::vector<Place> places_;
  std::vector<BytesView> words_;
};

}  // namespace coterie::redis
