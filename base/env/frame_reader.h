#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "base/error.h"
#include "base/wire/frame.h"

namespace coterie {

/// Splits the bytes of one connection into frames. All connections of a loop read into the same
/// scratch space, and frame bodies are used in place, without copying. Only an incomplete frame is
/// moved to a private buffer. That buffer grows only as bytes actually arrive, and is freed once
/// the frame has been consumed.
///
/// For each read of the socket, call space(), then filled(), then next() until it returns nullopt,
/// and finally settle(). If the socket had no data, skip the calls after space().
class FrameReader {
 public:
  struct Frame {
    wire::FrameHeader header;
    /// The frame without its header, aligned to 8 bytes. Valid until settle().
    BytesView body;
    /// The header and the body together. Valid until settle().
    BytesView whole;
  };

  /// A frame longer than `frame_bytes_most`, including the header, is rejected as soon as its
  /// header arrives.
  explicit FrameReader(std::size_t frame_bytes_most) : frame_bytes_most_(frame_bytes_most) {}
  void set_limit(std::size_t frame_bytes_most) { frame_bytes_most_ = frame_bytes_most; }

  /// Returns a non-empty buffer for the next read. `scratch` must be 8-byte aligned and longer than
  /// a frame header, and nothing else may modify it until settle() is called.
  [[nodiscard]] std::span<char> space(std::span<char> scratch);
  /// Tells the reader that `count` bytes were read into the buffer that space() returned.
  void filled(std::size_t count);
  /// Adds bytes that the caller has already read into a separate buffer. Use this instead of
  /// space() and filled().
  void feed(BytesView bytes);

  /// Returns the next complete frame, or nullopt if more must be read first. After an error (see
  /// decode_header()) the rest of the stream cannot be read.
  [[nodiscard]] Result<std::optional<Frame>> next();
  /// Saves the bytes that next() has not returned yet, so that other connections may use the shared
  /// scratch space. These bytes may contain complete frames.
  void settle();

  /// Bytes that were read and not yet returned as a frame.
  [[nodiscard]] BytesView pending() const { return {data_ + begin_, end_ - begin_}; }
  /// The size of the reader's private buffer, for tests.
  [[nodiscard]] std::size_t own_bytes() const { return own_bytes_; }

 private:
  /// Moves the pending bytes to a new private buffer of size `bytes`.
  void hold(std::size_t bytes);

  std::size_t frame_bytes_most_;
  std::unique_ptr<char[]> own_;
  std::size_t own_bytes_ = 0;
  // True if the private buffer holds only a few bytes, typically the start of a frame, and has no
  // room for more. Instead of growing that buffer, space() then copies the bytes to the shared
  // scratch space, where the next read appends to them.
  bool is_beginning_ = false;
  char* data_ = nullptr;  // points to the received bytes, in own_ or in the shared scratch space
  // Points to the shared scratch space if the private buffer's bytes were copied there, so that the
  // next read can append to them. Otherwise null.
  char* lent_ = nullptr;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
};

}  // namespace coterie
