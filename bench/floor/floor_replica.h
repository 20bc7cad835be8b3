#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.h"
#include "bench/floor/floor_table.h"

namespace coterie::bench {

/// Decides what one node of the floor answers, sends and logs. It does no I/O.
///
/// All messages have the form of Redis commands. Clients send GET and SET. A node sends COPY to
/// both other nodes for a SET, and gets COPIED. It sends CHECK to one of them for a GET, and gets
/// CHECKED. Replies of one kind arrive in order, so they need no ids.
class FloorReplica {
 public:
  /// Connections are numbered from 0. The first two are those that this node has opened to the
  /// other nodes.
  using Link = std::size_t;
  static constexpr std::size_t other_nodes = 2;

  /// Adds a connection that a client or another node has opened.
  [[nodiscard]] Link add_link();
  /// Handles the bytes that have arrived. Returns an error if they are no message of the floor.
  [[nodiscard]] Result<void> receive(Link from, std::string_view bytes);

  /// Returns the records that must be logged next. Call on_synced() before the next call.
  [[nodiscard]] std::string take_batch();
  /// Reports that the last batch is on the disk.
  void on_synced();

  /// Calls `send(link, bytes)` for each connection that has bytes to send. `send` returns how many
  /// it has taken. Returns true if bytes are left for a later call.
  template <class Send>
  bool flush(Send send) {
    std::erase_if(sending_, [&](Link link) {
      std::string& out = links_[link].out;
      out.erase(0, send(link, std::string_view(out)));
      return out.empty();
    });
    return !sending_.empty();
  }

 private:
  struct Reply {
    std::string bytes = {};
    bool has_quorum = false;
  };
  struct LinkState {
    std::string in = {};  // the first part of an incomplete message
    std::string out = {};
    std::deque<Reply> replies = {};  // in the order of the client's requests
  };
  /// A client's request that waits for its quorum.
  struct Waiting {
    Link client = 0;
    Reply* reply = nullptr;
  };
  struct Message;

  Result<void> handle(Link from, const Message& message);
  void get(Link client, std::string_view key);
  void set(Link client, const Message& message);
  void store(Link from, const Message& message);
  void count_copy(std::size_t node);
  Waiting add_reply(Link client, std::string bytes);
  void answer_oldest(std::deque<Waiting>& requests);
  std::string& out(Link link);

  FloorTable table_;
  std::deque<LinkState> links_ = std::deque<LinkState>(other_nodes);
  std::vector<Link> sending_;
  std::deque<Waiting> gets_;
  std::deque<Waiting> sets_;
  // How many SETs of this node's clients each node has synced. This node comes last.
  std::array<std::uint64_t, other_nodes + 1> copied_{};
  std::uint64_t sets_answered_ = 0;
  std::string batch_;
  // For each record, the connection that gets COPIED, or `own` for a SET of this node's clients.
  static constexpr Link own = ~Link{0};
  std::vector<Link> batch_senders_;
  std::vector<Link> syncing_senders_;
};

}  // namespace coterie::bench
