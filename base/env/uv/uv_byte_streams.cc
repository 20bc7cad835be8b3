#include "base/env/uv/uv_byte_streams.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <fstream>
#include <optional>
#include <string>
#include <utility>

#include "base/env/uv/uv_address.h"
#include "base/env/uv/uv_stream.h"

namespace coterie {
namespace {

constexpr std::size_t bytes_a_read = 64U << 10;
/// How long close() waits for the other side to read the remaining data and close its end.
constexpr auto close_patience = std::chrono::seconds(10);
constexpr auto pulse_pause = std::chrono::milliseconds(200);
constexpr auto shortest_freeze = std::chrono::seconds(1);
/// After such a freeze, a client may have hung up unnoticed: its last packet can be lost, or wait
/// behind its requests. This is half of limits::redis_moving_patience.
constexpr auto long_freeze = std::chrono::seconds(15);
/// A client may have given up a request that has waited this long at a stopped node. It is the
/// default timeout of Jedis.
constexpr auto stale_wait = std::chrono::seconds(2);
/// The time for accepting and reading what has piled up during a freeze.
constexpr auto wary_time = std::chrono::seconds(1);

/// Returns how long the calling thread has run or waited for a core. The time stands still while
/// the process is stopped.
Duration thread_busy_time() {
  timespec ran{};
  (void)::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &ran);
  std::int64_t ignored = 0;
  std::int64_t waited_ns = 0;  // stays 0 if the kernel does not tell
  std::ifstream("/proc/thread-self/schedstat") >> ignored >> waited_ns;
  return std::chrono::duration_cast<Duration>(std::chrono::seconds(ran.tv_sec) +
                                              std::chrono::nanoseconds(ran.tv_nsec + waited_ns));
}

Address end_of(int socket, int (*name)(int, sockaddr*, socklen_t*)) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  if (name(socket, reinterpret_cast<sockaddr*>(&address), &size) != 0) return {};
  return uv::from_socket_address(uv::generic(address));
}

}  // namespace

class UvByteStreams::Socket final : public uv::StreamEvents {
 public:
  Socket(UvByteStreams& owner, ConnectionId id, ByteStreamHandler& handler)
      : owner_(owner), id_(id), handler_(handler) {}

  [[nodiscard]] bool open(uv::Stream* stream, FileDescriptor socket) {
    stream_ = stream;
    descriptor_ = socket.get();
    return stream_->open(std::move(socket), owner_.loop_.sockets()) == 0 &&
           stream_->start_reading() == 0;
  }
  [[nodiscard]] bool is_open() const { return stream_ != nullptr; }
  [[nodiscard]] std::size_t queued_bytes() const { return queue_bytes_ + writing_bytes_; }
  /// Returns true if the other side has hung up, and the handler does not know that yet.
  [[nodiscard]] bool is_deserted() const {
    pollfd state{.fd = descriptor_, .events = POLLRDHUP, .revents = 0};
    return is_open() && !has_input_ended_ && !is_closing_ && ::poll(&state, 1, 0) > 0;
  }

  [[nodiscard]] bool has_unread_input() const {
    char byte = 0;
    return is_open() && ::recv(descriptor_, &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
  }
  /// Returns true if even the newest input has waited too long while the loop was stopped.
  [[nodiscard]] bool is_input_stale() const {
    tcp_info info{};
    socklen_t size = sizeof info;
    if (owner_.stopped_for_ < stale_wait || !is_open() || is_closing_ ||
        ::getsockopt(descriptor_, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) {
      return false;
    }
    const Instant arrived = owner_.awake_at_ - std::chrono::milliseconds(info.tcpi_last_data_recv);
    const Instant thawed = owner_.wary_until_ - wary_time;
    return thawed - arrived >= stale_wait;
  }
  /// Returns true if a request has waited too long in a freeze that began at `frozen_at`: either in
  /// the socket, or half done. An older request waits on purpose, as BLPOP does.
  [[nodiscard]] bool has_stale_request(Instant frozen_at) const {
    const bool was_under_way = asked_at_ && frozen_at - *asked_at_ < shortest_freeze;
    if (was_under_way && owner_.stopped_for_ >= stale_wait) return is_open() && !is_closing_;
    return is_input_stale() && has_unread_input();
  }

  void send(Bytes bytes) {
    if (is_closing_ || bytes.empty()) return;
    asked_at_.reset();
    queue_bytes_ += bytes.size();
    if (!queue_.empty() && queue_.back().size() + bytes.size() <= bytes_a_read) {
      queue_.back() += bytes;
    } else {
      queue_.push_back(std::move(bytes));
    }
    write();
  }

  void limit_unsent(std::size_t bytes) const {
    const int most = static_cast<int>(bytes);
    (void)::setsockopt(descriptor_, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &most, sizeof most);
  }

  void set_reading(bool is_reading) {
    if (has_input_ended_ || std::exchange(is_reading_, is_reading) == is_reading) return;
    if (!is_reading) return stream_->stop_reading();
    if (stream_->start_reading() != 0) abort();
  }

  /// Closes gracefully: keeps reading until the other side closes too. Closing with unread data
  /// would send a TCP reset, and the other side could lose the last answers.
  void close() {
    if (std::exchange(is_closing_, true)) return;
    timer_ = owner_.loop_.timers().start(close_patience, [this] { abort(); });
    set_reading(true);
    write();
  }

  void abort() {
    release();
    timer_ = owner_.loop_.timers().start({}, [&owner = owner_, id = id_, &handler = handler_] {
      owner.sockets_.erase(id);
      handler.on_closed(id);
    });
  }

  void release() {
    owner_.loop_.timers().cancel(timer_);
    queue_.clear();
    if (is_open()) std::exchange(stream_, nullptr)->close();
  }

  void hand_out(BytesView bytes) {
    if (!is_open() || is_closing_ || bytes.empty()) return;
    asked_at_ = owner_.awake_at_;
    handler_.on_bytes(id_, bytes);
  }

  void on_connected(int /*status*/) override {}
  std::span<char> read_space() override { return owner_.read_space_; }

  void on_read(std::ptrdiff_t size) override {
    owner_.loop_.note_event();
    if (owner_.look_for_freeze() && size > 0 && (is_deserted() || is_input_stale())) {
      owner_.drop_after_freeze(*this);
    }
    if (!is_open()) return;
    if (size < 0 && size != UV_EOF) return abort();
    has_input_ended_ = size == UV_EOF;
    if (is_closing_) return write();
    if (has_input_ended_) return handler_.on_input_end(id_);
    hand_out({owner_.read_space_.data(), static_cast<std::size_t>(size)});
  }

  void on_written(int status) override {
    owner_.loop_.note_event();
    if (status != 0) return abort();
    writing_bytes_ = 0;
    write();
    handler_.on_sent(id_);
  }

 private:
  void write() {
    if (!is_open() || !stream_->can_write()) return;
    std::uint64_t calls = 0;
    if (stream_->write(queue_, calls) != 0) return abort();
    queue_.clear();
    writing_bytes_ = stream_->can_write() ? 0 : queue_bytes_;
    queue_bytes_ = 0;
    if (!is_closing_ || writing_bytes_ > 0) return;
    if (has_input_ended_) return abort();
    stream_->end_tls();
    ::shutdown(descriptor_, SHUT_WR);
  }

  UvByteStreams& owner_;
  ConnectionId id_;
  ByteStreamHandler& handler_;
  uv::Stream* stream_ = nullptr;
  int descriptor_ = -1;
  std::vector<Bytes> queue_;
  std::size_t queue_bytes_ = 0;
  std::size_t writing_bytes_ = 0;  // the size of the write in flight, until on_written() is called
  TimerId timer_;
  std::optional<Instant> asked_at_;  // when the last input came, unless output has followed it
  bool is_reading_ = true;
  bool has_input_ended_ = false;
  bool is_closing_ = false;
};

UvByteStreams::UvByteStreams(UvLoop& loop, Log& log)
    : loop_(loop),
      log_(log),
      awake_at_(loop.clock().now()),
      busy_time_(thread_busy_time()),
      read_space_(bytes_a_read) {
  pulse();
}

UvByteStreams::~UvByteStreams() {
  loop_.timers().cancel(pulse_);
  for (const auto& [id, socket] : sockets_) socket->release();
}

void UvByteStreams::pulse() {
  look_for_freeze();
  busy_time_ = thread_busy_time();
  pulse_ = loop_.timers().start(pulse_pause, [this] { pulse(); });
}

bool UvByteStreams::look_for_freeze() {
  const Instant now = loop_.clock().now();
  const Duration gap = now - std::exchange(awake_at_, now);
  if (gap < shortest_freeze) return now < wary_until_;
  wary_until_ = now + wary_time;
  untold_freeze_ = gap;
  const Duration busy_before = std::exchange(busy_time_, thread_busy_time());
  stopped_for_ = gap - std::max(busy_time_ - busy_before, Duration());
  for (const auto& [id, socket] : sockets_) {
    const bool is_given_up = socket->is_deserted() || socket->has_stale_request(now - gap);
    if (gap >= long_freeze ? socket->is_open() : is_given_up) drop_after_freeze(*socket);
  }
  return true;
}

void UvByteStreams::drop_after_freeze(Socket& socket) {
  socket.abort();
  const auto freeze = std::chrono::round<std::chrono::seconds>(std::exchange(untold_freeze_, {}));
  if (freeze.count() == 0) return;
  log_.warn("shard", "this shard has not run for " + std::to_string(freeze.count()) +
                         " s; it drops the requests of Redis, S3 and HTTP clients that may have "
                         "repeated them at another node");
}

void UvByteStreams::adopt(GreetedSocket socket, ByteStreamHandler& handler) {
  const Remote remote = socket.tls == nullptr ? Remote{} : socket.tls->remote({});
  const StreamEnds ends{.theirs = remote_address(socket.socket.get()),
                        .ours = end_of(socket.socket.get(), ::getsockname),
                        .is_encrypted = remote.is_encrypted,
                        .certificate_user = remote.certificate_user};
  const bool is_wary = look_for_freeze();
  const ConnectionId id{++last_id_};
  const auto made = std::make_shared<Socket>(*this, id, handler);
  uv::Stream* stream = uv::Stream::make(loop_.raw(), made);
  stream->use_tls(std::move(socket.tls));
  if (!made->open(stream, std::move(socket.socket))) return made->release();
  sockets_.emplace(id, made);
  handler.on_open(id, ends);
  const bool has_input = !socket.leftover.empty();
  if ((is_wary && made->is_deserted()) || (has_input && made->is_input_stale())) {
    drop_after_freeze(*made);
  }
  made->hand_out(socket.leftover);
}

UvByteStreams::Socket* UvByteStreams::find(ConnectionId connection) const {
  const auto found = sockets_.find(connection);
  return found != sockets_.end() && found->second->is_open() ? found->second.get() : nullptr;
}

void UvByteStreams::send(ConnectionId connection, Bytes bytes) {
  if (auto* socket = find(connection)) socket->send(std::move(bytes));
}

std::size_t UvByteStreams::queued_bytes(ConnectionId connection) const {
  const auto* socket = find(connection);
  return socket == nullptr ? 0 : socket->queued_bytes();
}

void UvByteStreams::limit_unsent(ConnectionId connection, std::size_t bytes) {
  if (const Socket* socket = find(connection)) socket->limit_unsent(bytes);
}

void UvByteStreams::set_reading(ConnectionId connection, bool is_reading) {
  if (auto* socket = find(connection)) socket->set_reading(is_reading);
}

void UvByteStreams::close(ConnectionId connection) {
  if (auto* socket = find(connection)) socket->close();
}

void UvByteStreams::abort(ConnectionId connection) {
  if (auto* socket = find(connection)) socket->abort();
}

Address local_address(int socket) {
  return end_of(socket, ::getsockname);
}

Address remote_address(int socket) {
  return end_of(socket, ::getpeername);
}

void close_with(GreetedSocket socket, BytesView last_words) {
  if (socket.tls == nullptr) return close_with(std::move(socket.socket), last_words);
  socket.tls->encrypt(last_words);
  socket.tls->end_output();
  close_with(std::move(socket.socket), socket.tls->take_output());
}

void close_with(FileDescriptor socket, BytesView last_words) {
  // Almost nothing has been written to this socket, so its buffer has room for a short message. If
  // sending fails anyway, the other side just sees the connection close.
  static_cast<void>(
      ::send(socket.get(), last_words.data(), last_words.size(), MSG_DONTWAIT | MSG_NOSIGNAL));
  // Discard any pending input. Closing with unread data would send a TCP reset, and the other side
  // could lose the final message that was just sent.
  std::array<char, 4096> rest{};
  for (int reads = 0; reads < 1024; ++reads) {
    if (::recv(socket.get(), rest.data(), rest.size(), MSG_DONTWAIT) <= 0) break;
  }
  ::shutdown(socket.get(), SHUT_WR);
}

}  // namespace coterie
