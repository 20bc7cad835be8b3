#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <list>
#include <span>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/limits/redis_limits.h"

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

  [[nodiscard]] std::uint64_t received_bytes() const { return received_bytes_; }
  /// Returns how many of the received bytes lie before the next command.
  [[nodiscard]] std::uint64_t position() const { return received_bytes_ - waiting_bytes(); }
  [[nodiscard]] std::size_t waiting_bytes() const { return buffered_bytes() + later_bytes_; }
  [[nodiscard]] std::size_t held_bytes() const {
    return buffer_.size() + later_bytes_ + places_.size() * sizeof(Place);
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
  [[nodiscard]] std::size_t buffered_bytes() const { return buffer_.size() - begin_; }
  void add_to_buffer(BytesView bytes);
  void release_memory();

  Bytes buffer_;
  // Once redis_window_bytes wait in buffer_, further input goes here, in pieces. A client may send
  // hundreds of megabytes before it reads a reply. Growing one buffer to that size would stop the
  // shard for each copy.
  std::list<Bytes> later_;
  std::size_t later_bytes_ = 0;
  std::uint64_t received_bytes_ = 0;
  std::size_t begin_ = 0;  // where the next command begins in buffer_
  std::size_t read_ = 0;   // how many bytes of the next command have been parsed
  std::size_t count_ = 0;  // the number of words declared in the command's array header
  Progress progress_ = false;
  std::vector<Place> places_;
  std::vector<BytesView> words_;
};

/// Holds back the commands that a client has sent behind a failed write.
///
/// The protocol does not mark the end of a pipeline. But a client cannot react to an error that it
/// has not got. So the pipeline is all input that arrives before the error leaves. If the input is
/// still streaming in, the error waits for a pause. Positions count the bytes of the whole input.
class PipelineStop {
 public:
  /// The input has paused if less than `piece_bytes` arrive in `pause_time`. Libraries write long
  /// pipelines in pieces of at least 4 KiB.
  static constexpr std::uint64_t piece_bytes = 1024;
  static constexpr auto pause_time = std::chrono::milliseconds(100);
  static constexpr unsigned most_waits = 20;

  /// Says that all input up to `received` is answered.
  void note_idle(std::uint64_t received) { seen_ = received; }
  void begin_command(std::uint64_t position) { is_held_ = position < end_; }
  /// Returns true if the current command lies behind a failed write.
  [[nodiscard]] bool is_held() const { return is_held_; }
  /// Returns the error text for the commands that follow a failed write.
  [[nodiscard]] BytesView error() const { return error_; }

  /// Says that the current command has failed to write. The commands behind it get `error`.
  void note_failure(Bytes error) {
    if (is_collecting_ || is_held_) return;
    is_collecting_ = true;
    error_ = std::move(error);
  }
  /// Returns true while the end of the pipeline is unknown. No reply may leave then.
  [[nodiscard]] bool is_collecting() const { return is_collecting_; }
  /// Call this while is_collecting(). If it returns true, call it again after `pause_time`.
  [[nodiscard]] bool must_wait(std::uint64_t received, std::uint64_t waiting_bytes) {
    const bool streams = received - std::exchange(seen_, received) >= piece_bytes;
    if (streams && ++waits_ <= most_waits && waiting_bytes < limits::redis_command_bytes)
      return true;
    is_collecting_ = false;
    is_endless_ = streams;
    waits_ = 0;
    end_ = received;
    return false;
  }
  /// Returns true if the connection must end at this position, because the input has not paused.
  [[nodiscard]] bool ends_connection(std::uint64_t position) const {
    return is_endless_ && position >= end_;
  }

 private:
  Bytes error_;
  std::uint64_t seen_ = 0;
  std::uint64_t end_ = 0;
  unsigned waits_ = 0;
  bool is_held_ = false;
  bool is_collecting_ = false;
  bool is_endless_ = false;
};

}  // namespace coterie::redis
