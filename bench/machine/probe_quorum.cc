#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <thread>
#include <vector>

#include "base/env/posix/file_descriptor.h"
#include "base/env/posix/system.h"
#include "base/random.h"
#include "bench/machine/probe.h"
#include "bench/machine/process_usage.h"
#include "bench/machine/socket_pairs.h"

namespace coterie::bench {
namespace {

constexpr std::size_t nodes = 3;

enum class Step : std::uint32_t { request, question, vote, answer };

/// The header of each probe message. Padding follows it, to reach the size of a real message.
struct Message {
  Step step = Step::request;
  std::uint32_t asker = 0;    // the number that the coordinator gave to the client's connection
  std::uint64_t request = 0;  // the number that the client gave to the request
};

/// The sizes of the four kinds of message that a real put or get sends, indexed by Step. They
/// assume values of 100 bytes.
using FrameBytes = std::array<std::size_t, 4>;
constexpr FrameBytes put_bytes{248, 128, 328, 72};
constexpr FrameBytes get_bytes{112, 256, 136, 80};

/// The connections of one thread. In each turn, the thread reads once from every connection that
/// has data. At the end of the turn, it sends all new messages of a connection with one write.
class Ends {
 public:
  explicit Ends(const FrameBytes& bytes) : bytes_(bytes), buffer_(1U << 18) {}

  /// Adds a connection and returns its number, counted from 0.
  std::size_t add(FileDescriptor socket) {
    epoll_event event{.events = EPOLLIN, .data = {.u64 = ends_.size()}};
    ::epoll_ctl(poll_.get(), EPOLL_CTL_ADD, socket.get(), &event);
    ends_.push_back({.socket = std::move(socket)});
    return ends_.size() - 1;
  }
  void say(std::size_t end, Message message, Step step) {
    message.step = step;
    auto& out = ends_[end].out;
    if (out.empty()) dirty_.push_back(end);
    out.resize(out.size() + bytes_of(step));
    std::memcpy(out.data() + out.size() - bytes_of(step), &message, sizeof message);
  }
  /// Calls `take` with the connection number and the message, for each message that has arrived.
  /// Returns false if a connection has closed.
  template <class Take>
  bool turn(Take take) {
    std::array<epoll_event, 256> events;
    const int ready =
        ::epoll_wait(poll_.get(), events.data(), events.size(), dirty_.empty() ? 1000 : 0);
    for (int i = 0; i < ready; ++i) {
      if (!read(events[static_cast<std::size_t>(i)].data.u64, take)) return false;
    }
    return flush();
  }
  /// Sends as much as the sockets can take now. The rest is sent in the next turn, so that two
  /// threads never wait for each other. Returns false if a connection has ended.
  bool flush() {
    std::erase_if(dirty_, [this](std::size_t end) {
      auto& [socket, in, out] = ends_[end];
      const ssize_t sent =
          ::send(socket.get(), out.data(), out.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
      if (sent > 0) out.erase(out.begin(), out.begin() + sent);
      has_ended_ = has_ended_ || (sent < 0 && errno != EAGAIN);
      return out.empty();
    });
    return !has_ended_;
  }
  void hang_up() {
    for (const End& end : ends_) ::shutdown(end.socket.get(), SHUT_RDWR);
  }

 private:
  struct End {
    FileDescriptor socket;
    std::vector<char> in = {};  // the received part of an incomplete message
    std::vector<char> out = {};
  };

  [[nodiscard]] std::size_t bytes_of(Step step) const {
    return bytes_[static_cast<std::size_t>(step)];
  }

  template <class Take>
  bool read(std::size_t end, Take& take) {
    auto& in = ends_[end].in;
    std::ranges::copy(in, buffer_.begin());
    const ssize_t got =
        ::recv(ends_[end].socket.get(), buffer_.data() + in.size(), buffer_.size() - in.size(), 0);
    if (got <= 0) return false;
    const char* at = buffer_.data();
    const char* const stop = at + in.size() + got;
    Message message;
    while (stop - at >= static_cast<std::ptrdiff_t>(sizeof message)) {
      std::memcpy(&message, at, sizeof message);
      const auto size = static_cast<std::ptrdiff_t>(bytes_of(message.step));
      if (stop - at < size) break;
      take(end, message);
      at += size;
    }
    in.assign(at, stop);
    return true;
  }

  const FrameBytes bytes_;
  const FileDescriptor poll_{::epoll_create1(EPOLL_CLOEXEC)};
  std::vector<End> ends_;
  std::vector<std::size_t> dirty_;  // connections that have something to send
  bool has_ended_ = false;
  std::vector<char> buffer_;
};

/// Simulates a node. It passes each request to other nodes, and answers the client once the first
/// of them has answered.
struct Node {
  explicit Node(const FrameBytes& bytes) : ends(bytes) {}

  Ends ends;
  std::vector<std::size_t> links;  // connections to the nodes to which this node passes requests
  // Remembers which requests have been answered, so that late votes for them are ignored. Each
  // place in each client connection's pipeline has one entry. Requests at that place are answered
  // if their id is lower than the entry.
  std::vector<std::uint64_t> answered;
  double cpu_seconds = 0;

  void serve(std::size_t pipeline) {
    while (ends.turn([&](std::size_t end, Message message) { take(end, message, pipeline); })) {
    }
    ends.hang_up();
    cpu_seconds = thread_cpu_seconds();
  }
  void take(std::size_t end, Message message, std::size_t pipeline) {
    switch (message.step) {
      case Step::request:
        message.asker = static_cast<std::uint32_t>(end);
        for (const std::size_t link : links) ends.say(link, message, Step::question);
        if (links.empty()) ends.say(end, message, Step::answer);
        return;
      case Step::question:
        return ends.say(end, message, Step::vote);
      default: {
        auto& last = answered[message.asker * pipeline + message.request % pipeline];
        if (message.request < last) return;
        last = message.request + 1;
        return ends.say(message.asker, message, Step::answer);
      }
    }
  }
};

/// The clients. They are connected to all nodes, and send each request to a random node.
class Clients {
 public:
  Clients(const QuorumOptions& options, const FrameBytes& bytes)
      : options_(options), ends_(bytes), sent_(options.connections * options.pipeline) {}

  Result<void> connect(Node& node) {
    auto pairs = connect_pairs(options_.connections);
    if (!pairs) return std::unexpected(pairs.error());
    for (auto& pair : *pairs) {
      ends_.add(std::move(pair.client));
      node.ends.add(std::move(pair.server));
    }
    return {};
  }
  Result<ProbeResult> drive() {
    const Instant begun = clock_.now();
    for (std::size_t client = 0; client < options_.connections; ++client) {
      for (std::size_t i = 0; i < options_.pipeline; ++i) ask(client, i);
    }
    bool is_good = ends_.flush();
    while (is_good && clock_.now() - begun < options_.duration) {
      is_good = ends_.turn([this](std::size_t end, const Message& message) {
        const std::size_t client = end % options_.connections;
        result_.latency.add(clock_.now() - sent_of(client, message.request));
        ++result_.operations;
        ask(client, message.request + options_.pipeline);
      });
    }
    ends_.hang_up();
    if (!is_good) return io("the messages of a quorum");
    result_.seconds = std::chrono::duration<double>(clock_.now() - begun).count();
    return result_;
  }

 private:
  Instant& sent_of(std::size_t client, std::uint64_t request) {
    return sent_[client * options_.pipeline + request % options_.pipeline];
  }
  void ask(std::size_t client, std::uint64_t request) {
    sent_of(client, request) = clock_.now();
    const auto node = static_cast<std::size_t>(random_.below(nodes));
    ends_.say(node * options_.connections + client, {.request = request}, Step::request);
  }

  const QuorumOptions& options_;
  const SystemClock clock_;
  Random random_{1};
  Ends ends_;
  std::vector<Instant> sent_;
  ProbeResult result_;
};

/// Connects each node to the next `asked` nodes, to which it will pass requests. Two nodes that
/// send requests to each other have two connections, as in Coterie.
Result<void> link(std::array<Node, nodes>& all, std::size_t asked) {
  for (std::size_t i = 0; i < nodes; ++i) {
    for (std::size_t next = 1; next <= asked; ++next) {
      auto pair = connect_pairs(1);
      if (!pair) return std::unexpected(pair.error());
      all[i].links.push_back(all[i].ends.add(std::move(pair->front().client)));
      all[(i + next) % nodes].ends.add(std::move(pair->front().server));
    }
  }
  return {};
}

}  // namespace

Result<ProbeResult> probe_quorum(const QuorumOptions& options) {
  if (options.connections == 0 || options.pipeline == 0 || options.asked >= nodes) {
    return fail(ErrorCode::invalid_argument,
                "at least one connection with one request in progress, at most two other nodes");
  }
  const FrameBytes& bytes = options.is_put ? put_bytes : get_bytes;
  std::array<Node, nodes> all{Node(bytes), Node(bytes), Node(bytes)};
  Clients clients(options, bytes);
  for (Node& node : all) {
    node.answered.resize(options.connections * options.pipeline);
    if (auto connected = clients.connect(node); !connected) {
      return std::unexpected(connected.error());
    }
  }
  if (auto linked = link(all, options.asked); !linked) return std::unexpected(linked.error());
  std::vector<std::jthread> threads;
  for (Node& node : all) threads.emplace_back([&] { node.serve(options.pipeline); });
  auto result = clients.drive();
  threads.clear();
  if (result) {
    for (const Node& node : all) result->server_cpu_seconds += node.cpu_seconds;
  }
  return result;
}

}  // namespace coterie::bench
