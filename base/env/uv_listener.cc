#include "base/env/uv_listener.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include <array>
#include <cerrno>
#include <map>
#include <optional>

#include "base/check.h"
#include "base/env/frame_reader.h"
#include "base/env/uv_address.h"
#include "base/env/uv_byte_streams.h"
#include "base/wire/codec.h"

namespace coterie {

void refuse(GreetedSocket socket, const Error& why) {
  const Bytes frame = wire::encode(
      wire::ErrorReply{
          .code = why.code, .retry_after_ms = why.retry_after_ms, .message = why.message},
      wire::Envelope{});
  close_with(std::move(socket.socket), frame);
}

namespace {

int accept_one(int socket) {
  return ::accept4(socket, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

/// Duplicates a descriptor to the lowest free number. The number shows about how many descriptors
/// are open.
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

/// Accepts connections. It calls accept() itself, because libuv behaves badly when there are no
/// free descriptors: it closes new connections without a message, or even runs in an endless loop.
class UvListener::Impl {
 public:
  Impl(UvLoop& loop, OnHello on_hello, const Options& options)
      : loop_(loop), on_hello_(std::move(on_hello)), options_(options) {
    if (options_.accept == nullptr) options_.accept = accept_one;
  }

  ~Impl() {
    while (!half_open_.empty()) drop(half_open_.begin()->second);
    if (pause_) loop_.timers().cancel(*pause_);
    // Closing a poll handle does not close the file that it polls.
    if (poll_ != nullptr)
      uv_close(uv::handle(poll_),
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
    sockaddr_storage bound{};
    socklen_t size = sizeof bound;
    ::getsockname(door_.get(), reinterpret_cast<sockaddr*>(&bound), &size);
    address_ = uv::from_socket_address(uv::generic(bound));
    poll_ = new uv_poll_t{};
    poll_->data = this;
    check(uv_poll_init(loop_.raw(), poll_, door_.get()) == 0, "a listening socket can be polled");
    attend();
    return {};
  }

  Address address_;
  ListenerCounters counters_;

 private:
  struct Guest {
    uv_tcp_t tcp{};
    Impl* owner = nullptr;
    std::uint64_t number = 0;
    TimerId timer;
    FrameReader reader;
  };

  void attend() {
    uv_poll_start(poll_, UV_READABLE,
                  [](uv_poll_t* poll, int, int) { static_cast<Impl*>(poll->data)->let_in_all(); });
  }

  void let_in_all() {
    while (true) {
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

  /// Stops accepting for a while. New connections wait in the system's queue meanwhile.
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
    if (options_.foreign_refusal) {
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
    guest->timer = loop_.timers().start(options_.hello_timeout, [this, guest] {
      ++counters_.silent;
      drop(guest);
    });
    if (uv_tcp_open(&guest->tcp, socket.get()) != 0) return drop(guest);
    (void)socket.release();
    if (uv_read_start(uv::stream(&guest->tcp), &on_space, &on_read) != 0) return drop(guest);
    ++counters_.accepted;
    if (half_open_.size() > options_.half_open) {
      ++counters_.crowded_out;
      drop(half_open_.begin()->second);
    }
  }

  void turn_away(FileDescriptor socket) {
    ++counters_.refused;
    const Error why{.code = ErrorCode::overloaded,
                    .message =
                        "this node cannot accept more connections, because its limit of file "
                        "descriptors is reached; try again later, or use another node",
                    .retry_after_ms = 1000};
    if (options_.foreign_refusal) {
      return close_with(std::move(socket), options_.foreign_refusal(why));
    }
    GreetedSocket guest;
    guest.socket = std::move(socket);
    refuse(std::move(guest), why);
  }

  static void on_space(uv_handle_t* handle, std::size_t, uv_buf_t* buffer) {
    auto* guest = static_cast<Guest*>(handle->data);
    const auto space = guest->reader.space(guest->owner->scratch_);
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
    guest->reader.filled(static_cast<std::size_t>(size));
    guest->owner->hear(guest);
  }

  void hear(Guest* guest) {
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
    GreetedSocket greeted{.socket = duplicate(guest),
                          .theirs = OwnedHello(hello ? *hello : wire::Hello{}),
                          .leftover = Bytes(guest->reader.pending()),
                          .from = peer_of(guest)};
    drop(guest);
    if (!greeted.socket.is_open()) return;
    leave_reserve(greeted.socket);
    if (!hello) {
      ++counters_.malformed;
      // The hello may come from a newer program, so tell it what is wrong.
      refuse(std::move(greeted), hello.error());
      return;
    }
    ++counters_.greeted;
    on_hello_(std::move(greeted));
  }

  /// Returns a second descriptor for the socket, because libuv closes its own one with the handle.
  static FileDescriptor duplicate(Guest* guest) {
    uv_read_stop(uv::stream(&guest->tcp));
    uv_os_fd_t fd = -1;
    if (uv_fileno(uv::handle(&guest->tcp), &fd) != 0) return {};
    return FileDescriptor(::fcntl(fd, F_DUPFD_CLOEXEC, 0));
  }

  /// Moves `socket` to a lower descriptor if its number is Options::descriptors or above. Those
  /// numbers are reserved for files and other listeners. duplicate() returns such a number while
  /// libuv still holds the last unreserved one for the same connection.
  void leave_reserve(FileDescriptor& socket) const {
    if (socket.get() < options_.descriptors) return;
    FileDescriptor low = lowest(socket);
    if (low.is_open() && low.get() < socket.get()) socket = std::move(low);
  }

  static Address peer_of(Guest* guest) {
    sockaddr_storage peer{};
    int size = sizeof peer;
    if (uv_tcp_getpeername(&guest->tcp, reinterpret_cast<sockaddr*>(&peer), &size) != 0) return {};
    return uv::from_socket_address(uv::generic(peer));
  }

  void drop(Guest* guest) {
    loop_.timers().cancel(guest->timer);
    half_open_.erase(guest->number);
    uv::close_and_delete<Guest>(&guest->tcp);
  }

  UvLoop& loop_;
  OnHello on_hello_;
  Options options_;
  FileDescriptor door_;
  uv_poll_t* poll_ = nullptr;  // deleted by its close callback
  std::optional<TimerId> pause_;
  // Sockets without a hello, oldest first; deleted by close callbacks.
  std::map<std::uint64_t, Guest*> half_open_;
  std::uint64_t last_number_ = 0;
  alignas(8) std::array<char, 8192> scratch_;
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

const Address& UvListener::address() const {
  return impl_->address_;
}
const ListenerCounters& UvListener::counters() const {
  return impl_->counters_;
}

}  // namespace coterie
