#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "base/address.h"
#include "base/env/uv/uv_loop.h"
#include "bench/protocols/protocol.h"
#include "bench/protocols/session.h"

struct uv_poll_s;

namespace coterie::bench {

/// A connection to a server. All requests in the buffer are sent together, and answers arrive in
/// the order of the requests. Use it only on the event loop's thread. Destroy it before the event
/// loop, and never from within its callbacks.
class WireChannel {
 public:
  struct Events {
    std::function<void(const Result<void>& connected)> on_connected;
    std::function<void(const Flight& flight, const Answer& answer)> on_answer;
    /// If several answers arrive together, this is called with true before the first one, and with
    /// false after the last one.
    std::function<void(bool is_begin)> on_batch;
    /// Called once, if the connection fails after on_connected() has reported success. The channel
    /// cannot be used after that.
    std::function<void(const Error& error)> on_broken;
  };

  WireChannel(UvLoop& loop, const Address& server, std::unique_ptr<Protocol> protocol,
              Events events);
  WireChannel(const WireChannel&) = delete;
  WireChannel& operator=(const WireChannel&) = delete;
  ~WireChannel();

  [[nodiscard]] Protocol& protocol() { return *protocol_; }
  /// Returns the buffer to which the protocol appends each request.
  [[nodiscard]] std::string& out() { return out_; }
  /// Adds an operation to the queue of those waiting for an answer. Call this after appending its
  /// request to out().
  void expect(const Flight& flight) { waiting_.push_back(flight); }
  /// Sends the requests in the buffer.
  void flush();
  /// Returns the operations in flight, oldest first. If the connection fails, the code that uses
  /// the channel must report them as failed.
  [[nodiscard]] std::deque<Flight>& waiting() { return waiting_; }
  void break_off(const Error& error);

 private:
  void on_ready(int status, int happened);
  void receive();
  void hand_out();
  void send();
  void poll(bool for_writing);

  UvLoop& loop_;
  std::unique_ptr<Protocol> protocol_;
  Events events_;
  int socket_ = -1;
  // The libuv handle that watches the socket. It is freed once libuv has closed it.
  uv_poll_s* poll_ = nullptr;
  std::string out_;
  std::size_t sent_ = 0;
  std::deque<Flight> waiting_;
  bool is_connecting_ = true;
  bool is_writing_ = false;  // true while the socket cannot take more data
  bool is_broken_ = false;
};

}  // namespace coterie::bench
