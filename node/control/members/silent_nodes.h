#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/address.h"
#include "base/env/alarm.h"
#include "base/env/timers.h"
#include "base/ids.h"
#include "base/log.h"
#include "node/control/members/calls.h"
#include "node/control/members/silence.h"

namespace coterie {

/// Finds out why no gossip packets arrive from some nodes. Once a second, it asks one of them over
/// TCP whether that node would accept this node's packets.
class SilentNodes {
 public:
  struct Door {
    Address address;
    NodeId node;  ///< the node that should be at this address; zero if it may be any node
  };
  struct Seams {
    Timers& timers;
    Log& log;
    Calls& calls;
    /// Returns the nodes from which no gossip packets arrive, sorted by address.
    std::function<std::vector<Door>()> silent;
    /// Makes the frame that asks another node whether it would accept this node's gossip packets.
    Calls::MakeFrame question;
    /// Called each time a silent node has answered. `why` is empty if it would accept the gossip.
    std::function<void(const Address&, std::optional<Silence> why)> on_answer;
  };

  explicit SilentNodes(Seams seams) : seams_(std::move(seams)) {}

  void start();
  /// Returns the nodes that are running but whose gossip does not arrive, each with the reason. A
  /// new reason is also logged as soon as it is found.
  [[nodiscard]] const std::map<Address, Silence>& known() const { return known_; }

 private:
  void ask_next();
  void note(const Address& door, std::optional<Silence> why);

  Seams seams_;
  Alarm alarm_{seams_.timers, [this] {
                 ask_next();
                 start();
               }};
  Address last_asked_;
  std::map<Address, Silence> known_;
  /// How many times in a row each node has answered that it would accept this node's gossip. If the
  /// count is high and still no gossip arrives from that node, something is blocking UDP.
  std::map<Address, unsigned> well_;
};

/// Works out why a node ignores our gossip: it has another gossip key, or it belongs to another
/// cluster. `answer` is the error that came back when we asked the node over TCP. Returns nullopt
/// if the error shows neither cause.
[[nodiscard]] std::optional<Silence> silence_in(const Error& answer);

}  // namespace coterie
