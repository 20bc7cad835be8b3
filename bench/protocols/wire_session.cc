#include "bench/protocols/wire_session.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/env/uv/uv_loop.h"

namespace coterie::bench {
namespace {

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

constexpr std::size_t receive_bytes = 1U << 16;

Error broken(const std::string& what, int number) {
  return {.code = ErrorCode::unavailable, .message = what + ": " + std::strerror(number)};
}

Result<int> connect_to(const Address& server) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(server.port);
  if (::inet_pton(AF_INET, server.host.c_str(), &address.sin_addr) != 1) {
    return fail(
        ErrorCode::unavailable,
        "this protocol needs an IPv4 address, such as 127.0.0.1, and not \"" + server.host + "\"");
  }
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (socket < 0) return std::unexpected(broken("connecting", errno));
  const int on = 1;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 ||
      errno == EINPROGRESS) {
    return socket;
  }
  const int number = errno;
  ::close(socket);
  return std::unexpected(broken("connecting", number));
}

WireChannel::WireChannel(UvLoop& loop, const Address& server, std::unique_ptr<Protocol> protocol,
                         Events events)
    : loop_(loop), protocol_(std::move(protocol)), events_(std::move(events)) {
  const auto socket = connect_to(server);
  if (!socket) {
    // Callbacks must not run inside the constructor, so report the error in the event loop's next
    // turn.
    loop_.timers().start(Duration::zero(), [this, error = socket.error()] { break_off(error); });
    return;
  }
  socket_ = *socket;
  poll_ = new uv_poll_t{};
  uv_poll_init(loop_.raw(), poll_, socket_);
  poll_->data = this;
  poll(true);
}

WireChannel::~WireChannel() {
  if (poll_ != nullptr) {
    uv_poll_stop(poll_);
    uv_close(reinterpret_cast<uv_handle_t*>(poll_),
             [](uv_handle_t* handle) { delete reinterpret_cast<uv_poll_t*>(handle); });
  }
  if (socket_ >= 0) ::close(socket_);
}

void WireChannel::poll(bool for_writing) {
  is_writing_ = for_writing;
  uv_poll_start(poll_, for_writing ? UV_READABLE | UV_WRITABLE : UV_READABLE,
                [](uv_poll_t* handle, int status, int happened) {
                  static_cast<WireChannel*>(handle->data)->on_ready(status, happened);
                });
}

void WireChannel::on_ready(int status, int happened) {
  if (is_broken_) return;
  int number = 0;
  socklen_t size = sizeof number;
  // libuv reports every error of a socket as EBADF. The socket knows the cause.
  if (is_connecting_ || status < 0) ::getsockopt(socket_, SOL_SOCKET, SO_ERROR, &number, &size);
  if (number == 0 && status < 0) number = -status;
  if (number != 0) return break_off(broken("the connection", number));
  if (is_connecting_) {
    is_connecting_ = false;
    poll(false);
    events_.on_connected({});
    return;
  }
  if ((happened & UV_WRITABLE) != 0) send();
  if ((happened & UV_READABLE) != 0 && !is_broken_) receive();
}

void WireChannel::receive() {
  std::array<char, receive_bytes> buffer;
  const ssize_t got = ::recv(socket_, buffer.data(), buffer.size(), 0);
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (got < 0) return break_off(broken("reading", errno));
  if (got == 0) {
    return break_off({.code = ErrorCode::unavailable, .message = "the server has closed"});
  }
  protocol_->feed({buffer.data(), static_cast<std::size_t>(got)});
  protocol_->resume(out_);
  events_.on_batch(true);
  hand_out();
  events_.on_batch(false);
}

void WireChannel::hand_out() {
  while (!is_broken_) {
    const auto answer = protocol_->next();
    if (!answer) return break_off(answer.error());
    if (!*answer) return;
    if (waiting_.empty()) {
      return break_off({.code = ErrorCode::corrupt, .message = "an answer nobody asked for"});
    }
    const Flight flight = waiting_.front();
    waiting_.pop_front();
    events_.on_answer(flight, **answer);
  }
}

void WireChannel::flush() {
  if (!is_writing_ && !is_connecting_ && !is_broken_) send();
}

void WireChannel::send() {
  while (sent_ < out_.size()) {
    const ssize_t sent = ::send(socket_, out_.data() + sent_, out_.size() - sent_, MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) continue;
    if (sent < 0 && errno == EAGAIN) {
      if (!is_writing_) poll(true);
      return;
    }
    if (sent < 0) return break_off(broken("writing", errno));
    sent_ += static_cast<std::size_t>(sent);
  }
  out_.clear();
  sent_ = 0;
  if (is_writing_) poll(false);
}

void WireChannel::break_off(const Error& error) {
  if (std::exchange(is_broken_, true)) return;
  if (poll_ != nullptr) uv_poll_stop(poll_);
  if (std::exchange(is_connecting_, false)) {
    events_.on_connected(std::unexpected(error));
  } else {
    events_.on_broken(error);
  }
}

class WireSession final : public Session {
 public:
  WireSession(UvLoop& loop, SessionListener& listener, const WireTarget& target, KeySpace& space,
              std::size_t number)
      : listener_(listener), space_(space), target_(target) {
    if (target.route) {
      for (const Address& server : target.servers) add_channel(loop, server);
      return;
    }
    const Address& own = target.servers[number % target.servers.size()];
    while (channels_.size() < target.pool) add_channel(loop, own);
  }

  void when_ready(std::function<void(const Result<void>&)> done) override {
    ready_ = std::move(done);
    tell_if_ready();
  }

  void perform(const Flight& flight) override {
    const std::string key = space_.key(flight.operation.record).partition_key;
    WireChannel& channel = target_.route ? *channels_[target_.route(key)] : least_busy();
    const Kind kind = flight.operation.kind;
    if (kind == Kind::update || kind == Kind::insert) {
      const client::Context revision =
          target_.has_revisions ? space_.context(flight.operation.record) : client::Context();
      channel.protocol().replace(key, listener_.next_value(), revision.bytes(), channel.out());
    } else {
      channel.protocol().read(key, channel.out());
    }
    channel.expect(flight);
  }

  void flush() override {
    // Do not send while the answers from one socket read are being handled. Each answer may cause a
    // new request, and all of these are sent together after the last answer.
    if (is_in_batch_) return;
    for (const auto& channel : channels_) channel->flush();
  }

  void expire(Instant now) override {
    for (const auto& channel : channels_) {
      if (is_alive_ && !channel->waiting().empty() &&
          channel->waiting().front().begun + target_.deadline < now) {
        channel->break_off({.code = ErrorCode::expired, .message = "no answer in time"});
      }
    }
  }

  [[nodiscard]] bool is_alive() const override { return is_alive_; }

 private:
  WireChannel& least_busy() {
    return **std::ranges::min_element(
        channels_, {}, [](const auto& channel) { return channel->waiting().size(); });
  }

  void add_channel(UvLoop& loop, const Address& server) {
    ++connecting_;
    channels_.push_back(std::make_unique<WireChannel>(
        loop, server, target_.make_protocol(),
        WireChannel::Events{
            .on_connected = [this](const Result<void>& result) { on_connected(result); },
            .on_answer = [this](const Flight& flight,
                                const Answer& answer) { on_answer(flight, answer); },
            .on_batch =
                [this](bool is_begin) {
                  is_in_batch_ = is_begin;
                  flush();
                },
            .on_broken = [this](const Error& error) { on_broken(error); }}));
  }

  void on_connected(const Result<void>& result) {
    --connecting_;
    if (!result && connected_) connected_ = result;
    tell_if_ready();
  }

  void tell_if_ready() {
    if (connecting_ == 0 && ready_) std::exchange(ready_, nullptr)(connected_);
  }

  void on_answer(const Flight& flight, const Answer& answer) {
    note_end(flight);
    // A plain read leaves the revision alone, because a newer write may have overtaken it.
    if (!answer.revision.empty() && flight.operation.kind != Kind::read) {
      space_.set_context(flight.operation.record, client::Context::from_bytes(answer.revision));
    }
    if (!answer.refusal) return listener_.on_answered(flight, answer.is_missing);
    // Read the current revision, so that the next write of the record can succeed.
    if (answer.is_conflict) listener_.follow_up(flight, Kind::resolve);
    const ErrorCode code = answer.is_conflict ? ErrorCode::condition_failed : ErrorCode::refused;
    listener_.on_failed(flight, {.code = code, .message = *answer.refusal});
  }

  void note_end(const Flight& flight) {
    if (flight.operation.kind == Kind::insert) space_.on_inserted(flight.operation.record);
  }

  void on_broken(const Error& error) {
    is_alive_ = false;
    for (const auto& channel : channels_) {
      for (const Flight& flight : std::exchange(channel->waiting(), {})) {
        note_end(flight);
        listener_.on_failed(flight, error);
      }
    }
  }

  SessionListener& listener_;
  KeySpace& space_;
  const WireTarget target_;
  std::vector<std::unique_ptr<WireChannel>> channels_;
  std::size_t connecting_ = 0;
  Result<void> connected_;
  std::function<void(const Result<void>&)> ready_;
  bool is_in_batch_ = false;
  bool is_alive_ = true;
};

}  // namespace

MakeSession wire_sessions(WireTarget target, KeySpace& space) {
  return [target = std::move(target), &space](UvLoop& loop, SessionListener& listener,
                                              std::size_t number) -> std::unique_ptr<Session> {
    return std::make_unique<WireSession>(loop, listener, target, space, number);
  };
}

}  // namespace coterie::bench
