#pragma once

#include <string>

#include "base/address.h"
#include "base/ids.h"
#include "base/log.h"
#include "gossip/gossip.h"
#include "node/control/epochs/epoch_fetcher.h"
#include "node/control/members/unheard_nodes.h"

namespace coterie {

/// Logs what gossip finds out about other nodes. Also starts fetching epochs that this node has
/// missed, and reports other processes that use this node's id.
class GossipNews {
 public:
  struct Seams {
    Log& log;
    UnheardNodes& unheard_nodes;
    EpochFetcher& fetcher;
  };
  GossipNews(Seams seams, NodeId self) : seams_(seams), self_(self) {}

  void take(const gossip::Event& event);

 private:
  void report_conflict(const gossip::Member& member, const std::string& who);
  void report_stranger(const Address& address) const;

  Seams seams_;
  NodeId self_;
};

}  // namespace coterie
