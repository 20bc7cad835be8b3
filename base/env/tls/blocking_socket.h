#pragma once

#include <cstddef>
#include <limits>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>

#include "base/bytes.h"
#include "base/env/tls/tls_session.h"
#include "base/instant.h"

namespace coterie {

/// Sends a TCP ACK for the received bytes immediately. Call this after a TLS handshake, because the
/// last handshake message has no reply that could carry the ACK. A client without TCP_NODELAY would
/// wait 40 ms for the delayed ACK before sending its request.
void acknowledge_now(int socket);

/// Blocking I/O on a connected socket, with or without TLS. The caller owns the file descriptor.
class BlockingSocket {
 public:
  /// `patience` is the timeout for each read or write.
  BlockingSocket(int socket, Duration patience) : socket_(socket), patience_(patience) {}

  /// Sets a deadline: all further input must arrive within `time` from now.
  void limit_time(Duration time);
  /// Limits how many more bytes may be read from the socket.
  void limit_bytes(std::size_t bytes) { bytes_left_ = bytes; }

  /// Waits for the first byte and leaves it unread. Returns nullopt if none comes in time.
  [[nodiscard]] std::optional<char> peek(Duration at_most) const;
  /// Performs the TLS handshake, and returns true if it succeeds. All further data is encrypted. If
  /// the mutex `turn` is given, it is held during TLS computations, but not while waiting for
  /// input.
  [[nodiscard]] bool start_tls(std::shared_ptr<TlsSession> session, std::mutex* turn = nullptr);

  /// Returns the number of bytes read, 0 at the end of the input, or -1 after an error.
  [[nodiscard]] std::ptrdiff_t read(std::span<char> into);
  [[nodiscard]] bool write(BytesView bytes);
  /// Sends the TLS message that says no more data follows (close_notify). Does nothing without TLS.
  void end_output();

  [[nodiscard]] int descriptor() const { return socket_; }

 private:
  [[nodiscard]] bool wait_for(short events, Duration at_most) const;
  /// Reads from the socket once, and adds the data to input_. Returns what recv() has returned.
  [[nodiscard]] std::ptrdiff_t receive(std::mutex* turn);
  [[nodiscard]] bool send_all(BytesView bytes) const;

  int socket_;
  Duration patience_;
  Instant deadline_ = Instant::max();
  std::size_t bytes_left_ = std::numeric_limits<std::size_t>::max();
  std::shared_ptr<TlsSession> tls_;
  Bytes input_;
  std::size_t used_ = 0;  // read() has already returned this many bytes of input_
};

/// Lets cpp-httplib use a BlockingSocket. `Stream` is httplib::Stream. It is a parameter so that
/// base/ does not depend on that library.
template <class Stream>
class HttpStream final : public Stream {
 public:
  explicit HttpStream(BlockingSocket& socket) : socket_(socket) {}

  using Stream::write;
  [[nodiscard]] bool is_readable() const override { return true; }
  [[nodiscard]] bool is_writable() const override { return true; }
  std::ptrdiff_t read(char* into, std::size_t size) override { return socket_.read({into, size}); }
  std::ptrdiff_t write(const char* bytes, std::size_t size) override {
    return socket_.write({bytes, size}) ? static_cast<std::ptrdiff_t>(size) : -1;
  }
  void get_remote_ip_and_port(std::string& /*host*/, int& /*port*/) const override {}
  void get_local_ip_and_port(std::string& /*host*/, int& /*port*/) const override {}
  [[nodiscard]] int socket() const override { return socket_.descriptor(); }

 private:
  BlockingSocket& socket_;
};

}  // namespace coterie
