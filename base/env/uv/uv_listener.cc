#include "base/env/uv/uv_listener.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include <array>
#include <cerrno>
#include <map>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/env/frame_reader.h"
#include "base/env/tls/blocking_socket.h"
#include "base/env/tls/tls.h"
#include "base/env/uv/uv_address.h"
#include "base/env/uv/uv_byte_streams.h"
#include "base/env/uv/uv_worker.h"
#include "base/wire/codec.h"

namespace coterie {

void refuse(GreetedSocket socket, const Error& why) {
  close_with(std::move(socket), wire::encode(wire::to_reply(why), wire::Envelope{}));
}

namespace {

/// A listener accepts at most this many connections before the loop does its other work.
constexpr int accepts_a_turn = 64;

int accept_one(int socket) {
  return ::accept4(socket, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

/// Duplicates a descriptor to the lowest free number. That number is a rough count of the open
/// descriptors.
FileDescriptor lowest(const FileDescriptor& of) {
  return FileDescriptor(::fcntl(of.get(), F_DUPFD_CLOEXEC, 0));
}

/// Binds the socket to `where` and listens there. Returns 0 or errno. With the IPv6 wildcard
/// address (::), the socket also accepts IPv4 connections.
int bind_and_listen(int socket, const sockaddr_storage& where, int backlog) {
  const int on = 1;
  const int off = 0;
  const bool is_ipv6 = where.ss_family == AF_INET6;
  const socklen_t size = is_ipv6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
  const bool is_listening =
      ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
      (!is_ipv6 || ::setsockopt(socket, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) == 0) &&
      ::bind(socket, uv::generic(where), size) == 0 && ::listen(socket, backlog) == 0;
  return is_listening ? 0 : errno;
}

}  // namespace

/// Accepts connections. Calls accept() directly, because libuv copes badly with running out of file
/// descriptors: it silently closes new connections, or even loops forever.
class UvListener::Impl {
 public:
  Impl(UvLoop& loop, OnHello on_hello, const Options& options)
      : loop_(loop), on_hello_(std::move(on_hello)), options_(options) {
    if (options_.accept == nullptr) options_.accept = accept_one;
    if (options_.tls != nullptr) handshakes_.emplace(loop, "handshakes");
  }

  ~Impl() {
    while (!half_open_.empty()) drop(half_open_.begin()->second);
    close_poll();
  }

  void stop_listening() {
    if (poll_ == nullptr) return;
    close_poll();
    for (int i = 0; i <= options_.backlog; ++i) {
      FileDescriptor socket(options_.accept(door_.get()));
      if (!socket.is_open()) break;
      let_in(std::move(socket));
    }
    door_ = FileDescriptor();
  }

  void close_poll() {
    if (pause_) loop_.timers().cancel(*std::exchange(pause_, std::nullopt));
    // This closes only libuv's poll handle, not the listening socket that it polls.
    if (poll_ != nullptr)
      uv_close(uv::handle(std::exchange(poll_, nullptr)),
               [](uv_handle_t* closed) { delete reinterpret_cast<uv_poll_t*>(closed); });
  }

  Result<void> listen(const Address& address) {
    const auto where = uv::to_socket_address(address);
    if (!where) {
      return fail(ErrorCode::invalid_argument,
                  "cannot listen on " + address.text() +
                      ": this is not an IP address; use one of this machine, as in 127.0.0.1");
    }
    door_ =
        FileDescriptor(::socket(where->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const int why =
        door_.is_open() ? bind_and_listen(door_.get(), *where, options_.backlog) : errno;
    if (why != 0) {
      std::string what = "cannot listen on " + address.text();
      if (why == EADDRINUSE)
        what += " (another process uses this port; stop it, or choose another port)";
      if (why == EADDRNOTAVAIL)
        what += " (this machine does not have this address; choose one that it has)";
      if (why == EACCES) what += " (only root may use ports below 1024; choose another port)";
      return std::unexpected(uv::error(ErrorCode::io, uv_translate_sys_error(why), what));
    }
    address_ = local_address(door_.get());
    poll_ = new uv_poll_t{};
    poll_->data = this;
    check(uv_poll_init(loop_.raw(), poll_, door_.get()) == 0, "a listening socket can be polled");
    attend();
    return {};
  }

  Address address_;
  ListenerCounters counters_;

 private:
  /// A TLS handshake in progress. The event loop must not touch it while the handshake thread is
  /// working on it.
  struct Handshake {
    std::shared_ptr<TlsSession> session;
    Bytes bytes{};  // received bytes, which the handshake thread replaces with the decrypted data
  };

  struct Guest {
    uv_tcp_t tcp{};
    Impl* owner = nullptr;
    std::uint64_t number = 0;
    TimerId timer;
    FrameReader reader;
    bool has_spoken = false;
    std::shared_ptr<Handshake> handshake = {};  // the state of the TLS handshake; null without TLS
  };

  void attend() {
    uv_poll_start(poll_, UV_READABLE,
                  [](uv_poll_t* poll, int, int) { static_cast<Impl*>(poll->data)->let_in_all(); });
  }

  void let_in_all() {
    for (int i = 0; i < accepts_a_turn; ++i) {
      FileDescriptor socket(options_.accept(door_.get()));
      const int why = socket.is_open() ? 0 : errno;
      if (why == 0) {
        let_in(std::move(socket));
      } else if (why == EAGAIN) {
        return;
      } else if (why != EINTR && why != ECONNABORTED) {
        counters_.last_failure = why;
        return rest();
      }
    }
  }

  /// Pauses accepting connections. Meanwhile, new ones wait in the kernel's listen backlog.
  void rest() {
    ++counters_.failed;
    uv_poll_stop(poll_);
    pause_ = loop_.timers().start(options_.accept_pause, [this] {
      pause_.reset();
      attend();
    });
  }

  void let_in(FileDescriptor socket) {
    if (socket.get() >= options_.descriptors) {
      if (half_open_.empty()) return turn_away(std::move(socket));
      ++counters_.crowded_out;
      drop(half_open_.begin()->second);
      socket = lowest(socket);
    }
    if (options_.foreign_refusal && options_.tls == nullptr) {
      ++counters_.accepted;
      GreetedSocket plain;
      plain.socket = std::move(socket);
      return on_hello_(std::move(plain));
    }
    auto* guest = new Guest{.owner = this,
                            .number = ++last_number_,
                            .timer = {},
                            .reader = FrameReader(options_.hello_bytes)};
    guest->tcp.data = guest;
    uv_tcp_init(loop_.raw(), &guest->tcp);
    half_open_.emplace(guest->number, guest);
    guest->timer = loop_.timers().start(options_.hello_timeout,
                                        [this, guest] { give_up(guest, counters_.silent); });
    if (uv_tcp_open(&guest->tcp, socket.get()) != 0) return drop(guest);
    (void)socket.release();
    if (uv_read_start(uv::stream(&guest->tcp), &on_space, &on_read) != 0) return drop(guest);
    ++counters_.accepted;
    if (half_open_.size() > options_.half_open) {
      give_up(half_open_.begin()->second, counters_.crowded_out);
    }
  }

  /// Stops waiting for a new connection's hello or TLS handshake, and closes the connection. The
  /// exception is a protocol without a hello, such as Redis, where clients may connect and stay
  /// idle. If such a client has sent nothing and TLS is optional, it is served without TLS.
  void give_up(Guest* guest, std::uint64_t& counter) {
    if (options_.foreign_refusal && !guest->has_spoken && options_.tls->takes_plain()) {
      return receive(guest, {});
    }
    ++counter;
    drop(guest);
  }

  void turn_away(FileDescriptor socket) {
    ++counters_.refused;
    const Error why{.code = ErrorCode::overloaded,
                    .message =
                        "this node cannot accept more connections, because its limit of file "
                        "descriptors is reached; try again later, or use another node",
                    .retry_after_ms = 1000};
    GreetedSocket guest;
    guest.socket = std::move(socket);
    send_refusal(std::move(guest), why);
  }

  void send_refusal(GreetedSocket socket, const Error& why) const {
    if (!options_.foreign_refusal) return refuse(std::move(socket), why);
    close_with(std::move(socket), options_.foreign_refusal(why));
  }

  static void on_space(uv_handle_t* handle, std::size_t, uv_buf_t* buffer) {
    auto* guest = static_cast<Guest*>(handle->data);
    auto& space = guest->owner->scratch_;
    *buffer = uv_buf_init(space.data(), static_cast<unsigned>(space.size()));
  }

  static void on_read(uv_stream_t* stream, ssize_t size, const uv_buf_t*) {
    auto* guest = static_cast<Guest*>(stream->data);
    if (size == 0) return;
    if (size < 0) {
      ++guest->owner->counters_.gone;
      guest->owner->drop(guest);
      return;
    }
    guest->owner->receive(guest, {guest->owner->scratch_.data(), static_cast<std::size_t>(size)});
  }

  void receive(Guest* guest, BytesView bytes) {
    if (!std::exchange(guest->has_spoken, true) && options_.tls != nullptr) {
      const Address from = remote_address(descriptor_of(guest));
      if (!bytes.empty() && begins_tls(bytes.front())) {
        guest->handshake = std::make_shared<Handshake>(
            options_.tls->accept(from, options_.is_for_nodes, options_.port));
      } else if (auto admitted = options_.tls->admit_plain(from, options_.is_for_nodes);
                 !admitted) {
        return send_refusal(release(guest, {}), admitted.error());
      }
    }
    if (guest->handshake == nullptr) return hear(guest, bytes);
    uv_read_stop(uv::stream(&guest->tcp));
    guest->handshake->bytes = bytes;
    // Capture a weak pointer, so that the handshake thread skips the connection if it has been
    // closed in the meantime.
    handshakes_->submit(
        [weak = std::weak_ptr(guest->handshake)] {
          if (const auto step = weak.lock()) step->bytes = step->session->decrypt(step->bytes);
        },
        [this, number = guest->number] {
          const auto found = half_open_.find(number);
          if (found != half_open_.end()) on_decrypted(found->second);
        });
  }

  void on_decrypted(Guest* guest) {
    const auto step = guest->handshake;
    TlsSession& session = *step->session;
    if (session.has_input_ended() && step->bytes.empty()) {
      ++counters_.gone;
      return close_with(release(guest, {}), {});
    }
    // Sending cannot block here, because a new socket's send buffer has room for a whole TLS
    // handshake.
    const Bytes answer = session.take_output();
    const auto sent =
        ::send(descriptor_of(guest), answer.data(), answer.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent != std::ssize(answer) ||
        uv_read_start(uv::stream(&guest->tcp), &on_space, &on_read) != 0) {
      ++counters_.gone;
      return drop(guest);
    }
    if (!session.is_established()) return;
    acknowledge_now(descriptor_of(guest));
    hear(guest, step->bytes);
  }

  void hear(Guest* guest, BytesView bytes) {
    if (options_.foreign_refusal) {
      if (auto ready = release(guest, bytes); ready.socket.is_open()) on_hello_(std::move(ready));
      return;
    }
    guest->reader.feed(bytes);
    const auto frame = guest->reader.next();
    if (frame && !frame->has_value()) {
      guest->reader.settle();
      return;
    }
    if (!frame || (*frame)->header.kind != wire::Kind::hello) {
      ++counters_.malformed;
      drop(guest);
      return;
    }
    const auto hello = wire::decode<wire::Hello>((*frame)->body);
    OwnedHello theirs(hello ? *hello : wire::Hello{});
    GreetedSocket greeted = release(guest, guest->reader.pending());
    if (!greeted.socket.is_open()) return;
    greeted.theirs = std::move(theirs);
    if (!hello) {
      ++counters_.malformed;
      // The sender may run a newer version, so tell it why its hello was rejected.
      refuse(std::move(greeted), hello.error());
      return;
    }
    ++counters_.greeted;
    on_hello_(std::move(greeted));
  }

  /// Takes a connection off this loop and returns its socket. The descriptor is duplicated, because
  /// libuv closes the original. If no descriptor is free, the returned socket is not open.
  GreetedSocket release(Guest* guest, BytesView leftover) {
    uv_read_stop(uv::stream(&guest->tcp));
    GreetedSocket out{.socket = FileDescriptor(::fcntl(descriptor_of(guest), F_DUPFD_CLOEXEC, 0)),
                      .theirs = {},
                      .leftover = Bytes(leftover),
                      .from = remote_address(descriptor_of(guest)),
                      .tls = guest->handshake == nullptr ? nullptr : guest->handshake->session};
    drop(guest);
    leave_reserve(out.socket);
    return out;
  }

  /// Descriptors from Options::descriptors upwards are reserved for files and other listeners. If
  /// release() has given `socket` such a descriptor, this tries to replace it by a lower one.
  void leave_reserve(FileDescriptor& socket) const {
    if (socket.get() < options_.descriptors) return;
    FileDescriptor low = lowest(socket);
    if (low.is_open() && low.get() < socket.get()) socket = std::move(low);
  }

  static int descriptor_of(Guest* guest) {
    uv_os_fd_t fd = -1;
    return uv_fileno(uv::handle(&guest->tcp), &fd) == 0 ? fd : -1;
  }

  void drop(Guest* guest) {
    loop_.timers().cancel(guest->timer);
    half_open_.erase(guest->number);
    guest->handshake.reset();
    uv::close_and_delete<Guest>(&guest->tcp);
  }

  UvLoop& loop_;
  OnHello on_hello_;
  Options options_;
  FileDescriptor door_;
  uv_poll_t* poll_ = nullptr;  // watches the listening socket; deleted by its close callback
  std::optional<TimerId> pause_;
  // Connections that have not sent a hello yet, oldest first. Each is freed by its close callback.
  std::map<std::uint64_t, Guest*> half_open_;
  std::uint64_t last_number_ = 0;
  std::array<char, 8192> scratch_;
  std::optional<UvWorker> handshakes_;
};

UvListener::UvListener(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
UvListener::~UvListener() = default;

Result<std::unique_ptr<UvListener>> UvListener::listen(UvLoop& loop, const Address& address,
                                                       OnHello on_hello, const Options& options) {
  auto impl = std::make_unique<Impl>(loop, std::move(on_hello), options);
  if (auto listening = impl->listen(address); !listening) {
    return std::unexpected(listening.error());
  }
  return std::unique_ptr<UvListener>(new UvListener(std::move(impl)));
}

void UvListener::stop_listening() {
  impl_->stop_listening();
}

const Address& UvListener::address() const {
  return impl_->address_;
}
const ListenerCounters& UvListener::counters() const {
  return impl_->counters_;
}

}  // namespace coterie
