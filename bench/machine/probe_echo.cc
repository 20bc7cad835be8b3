#include <sys/epoll.h>
#include <sys/socket.h>

#include <array>
#include <deque>
#include <thread>
#include <vector>

#include "base/env/posix/file_descriptor.h"
#include "base/env/posix/system.h"
#include "bench/machine/probe.h"
#include "bench/machine/process_usage.h"
#include "bench/machine/socket_pairs.h"

namespace coterie::bench {
namespace {

FileDescriptor poll_of(const std::vector<SocketPair>& pairs, FileDescriptor SocketPair::*side) {
  FileDescriptor poll(::epoll_create1(EPOLL_CLOEXEC));
  for (std::size_t i = 0; i < pairs.size(); ++i) {
    epoll_event event{.events = EPOLLIN, .data = {.u64 = i}};
    ::epoll_ctl(poll.get(), EPOLL_CTL_ADD, (pairs[i].*side).get(), &event);
  }
  return poll;
}

/// Reads from the connections that have data, and calls `on_bytes(connection, bytes read)` for
/// each. Returns false if a connection has ended.
template <class OnBytes>
bool serve_once(const FileDescriptor& poll, const std::vector<SocketPair>& pairs,
                FileDescriptor SocketPair::*side, std::vector<char>& buffer, OnBytes on_bytes) {
  std::array<epoll_event, 64> events;
  const int ready = ::epoll_wait(poll.get(), events.data(), events.size(), 1000);
  for (int i = 0; i < ready; ++i) {
    const auto index = static_cast<std::size_t>(events[static_cast<std::size_t>(i)].data.u64);
    const ssize_t got = ::recv((pairs[index].*side).get(), buffer.data(), buffer.size(), 0);
    if (got <= 0 || !on_bytes(index, static_cast<std::size_t>(got))) return false;
  }
  return true;
}

/// Sends all messages back until a connection ends. Returns the CPU seconds that the thread used.
double echo(const std::vector<SocketPair>& pairs) {
  const FileDescriptor poll = poll_of(pairs, &SocketPair::server);
  std::vector<char> buffer(1U << 16);
  while (serve_once(poll, pairs, &SocketPair::server, buffer,
                    [&](std::size_t index, std::size_t size) {
                      return write_all(pairs[index].server.get(), buffer.data(), size);
                    })) {
  }
  return thread_cpu_seconds();
}

/// Keeps `options.pipeline` messages in flight on each connection.
Result<ProbeResult> drive(const std::vector<SocketPair>& pairs, const EchoOptions& options) {
  struct Connection {
    std::deque<Instant> sent;
    // How many bytes of the oldest message in progress have come back.
    std::size_t received_bytes = 0;
  };
  const SystemClock clock;
  const std::string messages(options.message_bytes * options.pipeline, 'e');
  const FileDescriptor poll = poll_of(pairs, &SocketPair::client);
  std::vector<Connection> connections(pairs.size());
  std::vector<char> buffer(1U << 16);
  ProbeResult result;
  const Instant begun = clock.now();
  const auto send = [&](std::size_t index, std::size_t count) {
    connections[index].sent.insert(connections[index].sent.end(), count, clock.now());
    return write_all(pairs[index].client.get(), messages.data(), count * options.message_bytes);
  };
  for (std::size_t i = 0; i < pairs.size(); ++i) {
    if (!send(i, options.pipeline)) return io("send");
  }
  while (clock.now() - begun < options.duration) {
    const bool is_good = serve_once(
        poll, pairs, &SocketPair::client, buffer, [&](std::size_t index, std::size_t size) {
          Connection& connection = connections[index];
          connection.received_bytes += size;
          const std::size_t whole = connection.received_bytes / options.message_bytes;
          connection.received_bytes %= options.message_bytes;
          const Instant now = clock.now();
          for (std::size_t i = 0; i < whole; ++i) {
            result.latency.add(now - connection.sent.front());
            connection.sent.pop_front();
          }
          result.operations += whole;
          return whole == 0 || send(index, whole);
        });
    if (!is_good) return io("echo");
  }
  result.seconds = std::chrono::duration<double>(clock.now() - begun).count();
  return result;
}

}  // namespace

Result<ProbeResult> probe_echo(const EchoOptions& options) {
  // The maximum number of bytes in flight per connection. This many fit into the socket's buffers,
  // so send() never blocks.
  constexpr std::size_t in_progress_most = 64U << 10;
  if (options.message_bytes == 0 || options.pipeline == 0 || options.connections == 0 ||
      options.message_bytes * options.pipeline > in_progress_most) {
    return fail(ErrorCode::invalid_argument,
                "the messages in progress of a connection may have 1 to 65,536 bytes together");
  }
  const auto pairs = connect_pairs(options.connections);
  if (!pairs) return std::unexpected(pairs.error());
  double cpu_seconds = 0;
  std::jthread server([&] { cpu_seconds = echo(*pairs); });
  auto result = drive(*pairs, options);
  for (const SocketPair& pair : *pairs) ::shutdown(pair.client.get(), SHUT_RDWR);
  server.join();
  if (result) result->server_cpu_seconds = cpu_seconds;
  return result;
}

}  // namespace coterie::bench
