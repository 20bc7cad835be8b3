#include "bench/floor/floor_node.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <span>
#include <stop_token>
#include <thread>
#include <utility>
#include <vector>

#include "base/env/posix/file_descriptor.h"
#include "bench/floor/floor_replica.h"
#include "bench/machine/probe.h"
#include "bench/machine/socket_pairs.h"
#include "bench/machine/synced_file.h"

namespace coterie::bench {
namespace {

/// Writes and syncs one batch at a time, on a thread of its own.
class FloorLog {
 public:
  explicit FloorLog(SyncedFile file);

  /// Returns a descriptor that becomes readable when the batch is done.
  [[nodiscard]] int descriptor() const { return done_.get(); }
  [[nodiscard]] bool is_busy() const { return is_busy_; }
  /// Starts to write a batch, which must not be empty. The log must not be busy.
  void start(std::string batch);
  /// Returns the outcome of the batch. Call it when descriptor() is readable.
  [[nodiscard]] Result<void> finish();

 private:
  void work(const std::stop_token& stop);

  SyncedFile file_;
  FileDescriptor done_;
  bool is_busy_ = false;
  std::mutex mutex_;  // guards batch_ and outcome_
  std::condition_variable_any has_batch_;
  std::string batch_;
  Result<void> outcome_;
  std::jthread thread_;
};

FloorLog::FloorLog(SyncedFile file)
    : file_(std::move(file)),
      done_(::eventfd(0, EFD_CLOEXEC)),
      thread_([this](const std::stop_token& stop) { work(stop); }) {}

void FloorLog::start(std::string batch) {
  is_busy_ = true;
  {
    const std::scoped_lock lock(mutex_);
    batch_ = std::move(batch);
  }
  has_batch_.notify_one();
}

Result<void> FloorLog::finish() {
  eventfd_t count = 0;
  ::eventfd_read(done_.get(), &count);
  is_busy_ = false;
  const std::scoped_lock lock(mutex_);
  return outcome_;
}

void FloorLog::work(const std::stop_token& stop) {
  while (true) {
    {
      std::unique_lock lock(mutex_);
      if (!has_batch_.wait(lock, stop, [this] { return !batch_.empty(); })) return;
      outcome_ = file_.append(std::exchange(batch_, {}));
    }
    ::eventfd_write(done_.get(), 1);
  }
}

class FloorNode {
 public:
  explicit FloorNode(const std::atomic<bool>& stopped) : stopped_(stopped) {}

  Result<void> open(const FloorNodeOptions& options) {
    if (!options.directory.empty()) {
      auto file = SyncedFile::make(options.directory);
      if (!file) return std::unexpected(file.error());
      watch(log_.emplace(std::move(*file)).descriptor(), log_event);
    }
    listener_ = bound_on_loopback(SOCK_STREAM, options.ports.front());
    if (!listener_.is_open() || ::listen(listener_.get(), SOMAXCONN) != 0) return io("listen");
    watch(listener_.get(), listener_event);
    while (sockets_.size() < FloorReplica::other_nodes && !stopped_) {
      FileDescriptor socket = connected_on_loopback(options.ports[sockets_.size() + 1]);
      if (socket.is_open()) {
        add(std::move(socket), sockets_.size());
      } else {
        std::this_thread::sleep_for(connect_every);
      }
    }
    return {};
  }

  /// In each turn, the node reads once from every connection that has data. Then it sends all new
  /// messages of a connection with one write.
  Result<void> serve() {
    std::array<epoll_event, 256> events;
    for (bool has_unsent = false; !stopped_;) {
      const int ready =
          ::epoll_wait(poll_.get(), events.data(), events.size(), has_unsent ? resend_ms : idle_ms);
      if (ready < 0) continue;  // a signal has arrived
      for (const epoll_event& event : std::span(events).first(static_cast<std::size_t>(ready))) {
        if (auto handled = on_event(event.data.u64); !handled) return handled;
      }
      write_log();
      has_unsent = replica_.flush(
          [this](FloorReplica::Link link, std::string_view bytes) { return send(link, bytes); });
    }
    return {};
  }

 private:
  // The data of all other events is the number of a connection.
  static constexpr std::uint64_t listener_event = ~std::uint64_t{0};
  static constexpr std::uint64_t log_event = listener_event - 1;
  static constexpr std::chrono::milliseconds connect_every{10};
  static constexpr int resend_ms = 1;
  static constexpr int idle_ms = 100;

  void watch(int descriptor, std::uint64_t data) {
    epoll_event event{.events = EPOLLIN, .data = {.u64 = data}};
    ::epoll_ctl(poll_.get(), EPOLL_CTL_ADD, descriptor, &event);
  }

  void add(FileDescriptor socket, FloorReplica::Link link) {
    const int on = 1;
    ::setsockopt(socket.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    watch(socket.get(), link);
    sockets_.push_back(std::move(socket));
  }

  Result<void> on_event(std::uint64_t data) {
    if (data == listener_event) {
      FileDescriptor socket(::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
      if (!socket.is_open()) return io("accept");
      add(std::move(socket), replica_.add_link());
    } else if (data == log_event) {
      if (auto synced = log_->finish(); !synced) return synced;
      replica_.on_synced();
    } else {
      const ssize_t got = ::recv(sockets_[data].get(), buffer_.data(), buffer_.size(), 0);
      if (got <= 0 || !replica_.receive(data, {buffer_.data(), static_cast<std::size_t>(got)})) {
        sockets_[data] = {};
      }
    }
    return {};
  }

  void write_log() {
    if (log_ && log_->is_busy()) return;
    std::string batch = replica_.take_batch();
    if (!log_) return replica_.on_synced();
    if (!batch.empty()) log_->start(std::move(batch));
  }

  /// Returns how many bytes are done with. The bytes for a broken connection are dropped.
  std::size_t send(FloorReplica::Link link, std::string_view bytes) {
    const ssize_t sent =
        ::send(sockets_[link].get(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent >= 0) return static_cast<std::size_t>(sent);
    return errno == EAGAIN ? 0 : bytes.size();
  }

  const std::atomic<bool>& stopped_;
  const FileDescriptor poll_{::epoll_create1(EPOLL_CLOEXEC)};
  FileDescriptor listener_;
  std::vector<FileDescriptor> sockets_;  // by the number of the connection
  std::vector<char> buffer_ = std::vector<char>(1U << 18);
  FloorReplica replica_;
  std::optional<FloorLog> log_;
};

}  // namespace

Result<void> run_floor_node(const FloorNodeOptions& options, const std::atomic<bool>& stopped) {
  FloorNode node(stopped);
  if (auto opened = node.open(options); !opened) return opened;
  return node.serve();
}

}  // namespace coterie::bench
