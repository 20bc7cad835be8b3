#pragma once

#include <uv.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/env/posix/file_descriptor.h"
#include "base/env/posix/open_sockets.h"
#include "base/env/tls/tls_session.h"

// A TCP socket on a libuv loop. Only the implementations of UvTransport and UvByteStreams use this
// header.
namespace coterie::uv {

/// Receives the events of a Stream. All calls come from libuv's callbacks. Each `status` argument
/// is 0 or a negative libuv error code.
class StreamEvents {
 public:
  virtual ~StreamEvents() = default;
  virtual void on_connected(int status) = 0;
  /// Returns the buffer for the next read.
  virtual std::span<char> read_space() = 0;
  /// Called after `size` bytes have been read into read_space(). A negative `size` is a libuv error
  /// code, and means that nothing more will be read.
  virtual void on_read(std::ptrdiff_t size) = 0;
  /// Called when the frames that write() could not send at once have been sent, or when that has
  /// failed.
  virtual void on_written(int status) = 0;
};

/// One TCP socket on a libuv loop. It keeps the StreamEvents object alive until close(). After
/// close() the stream deletes itself, once libuv allows it.
class Stream {
 public:
  [[nodiscard]] static Stream* make(uv_loop_t* loop, std::shared_ptr<StreamEvents> events) {
    return new Stream(loop, std::move(events));
  }
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  /// connect(), open() and start_reading() return 0 or a negative libuv error code.
  [[nodiscard]] int connect(const sockaddr* to);
  /// Takes over an accepted socket, and lists it in `sockets` until close().
  [[nodiscard]] int open(FileDescriptor socket, OpenSockets& sockets);
  [[nodiscard]] int start_reading();
  /// Stops reading from the socket. With TLS, on_read() may still report what was already received:
  /// the end of the input, or data that did not fit into read_space(). All data fits if that space
  /// has at least 64 KiB.
  void stop_reading();

  /// Makes the stream encrypt and decrypt all further data with `session`; null means no TLS. If
  /// the session fails, the stream reports an error, and the reason is available through tls().
  void use_tls(std::shared_ptr<TlsSession> session) { tls_ = std::move(session); }
  [[nodiscard]] const TlsSession* tls() const { return tls_.get(); }
  /// Sends the TLS closing message, if the stream uses TLS and the socket accepts it immediately.
  void end_tls();

  /// True if no write is under way.
  [[nodiscard]] bool can_write() const { return in_flight_.empty(); }
  /// Sends frames in order. Call it only if can_write() is true. If the socket accepts all bytes at
  /// once, `frames` is unchanged. Otherwise the stream may move from `frames`, sends the remaining
  /// bytes later, and then calls on_written(). Returns 0 or a negative libuv error code. Adds the
  /// number of system calls made to `calls`.
  [[nodiscard]] int write(std::vector<Bytes>& frames, std::uint64_t& calls);
  /// Bytes given to write() that have not been sent.
  [[nodiscard]] std::size_t unsent_bytes() const {
    return uv_stream_get_write_queue_size(reinterpret_cast<const uv_stream_t*>(&tcp_));
  }

  /// Closes the socket. No events follow.
  void close();

 private:
  Stream(uv_loop_t* loop, std::shared_ptr<StreamEvents> events);
  ~Stream() = default;

  [[nodiscard]] int write_raw(std::vector<Bytes>& frames, std::uint64_t& calls);
  /// Sends the encrypted bytes that the TLS session has produced, unless an earlier write to the
  /// socket is still in progress.
  [[nodiscard]] int write_encrypted(std::uint64_t& calls);
  void on_raw_written(int status);
  void on_encrypted_read(StreamEvents& events, std::ptrdiff_t size);

  uv_tcp_t tcp_{};
  uv_connect_t connect_{};
  uv_write_t write_{};
  OpenSockets* listed_in_ = nullptr;
  std::shared_ptr<StreamEvents> events_;
  std::vector<Bytes> in_flight_;
  std::shared_ptr<TlsSession> tls_;
  // A scratch list for the encrypted bytes of one write. It is a member to save allocations.
  std::vector<Bytes> encrypted_;
};

}  // namespace coterie::uv
