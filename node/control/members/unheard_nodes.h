#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/ids.h"
#include "base/log.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/members/address_claims.h"
#include "node/control/members/calls.h"
#include "node/control/members/duplicate_ids.h"
#include "node/control/members/gossip_driver.h"
#include "node/control/members/membership.h"
#include "node/control/members/silent_nodes.h"
#include "node/control/members/tcp_probes.h"

namespace coterie {

/// Handles two problems: nodes whose gossip does not reach this node, and other processes that use
/// this node's id.
class UnheardNodes {
 public:
  struct Seams {
    const Clock& clock;
    Timers& timers;
    Log& log;
    Calls& calls;
    const EpochLog& epochs;
    const Membership& members;
    const GossipDriver& gossip;
    /// Called when this process turns out to be running on a duplicate of another process's data
    /// directory. This process must then stop.
    std::function<void(std::string why)> on_copy;
    /// See SilentNodes::Seams::on_answer.
    std::function<void(const Address&, std::optional<Silence> why)> on_answer;
    Calls::MakeHello hello;
  };
  struct Options {
    std::string cluster_name;
    std::vector<Address> contacts;  ///< the initial members and the seeds
    RunId run;
    /// True if this node listens for gossip on exactly the IP address and port that it announces.
    /// No other process can then listen there.
    bool is_bound_at_door = false;
  };
  UnheardNodes(const Seams& seams, const Options& options);

  [[nodiscard]] const TcpProbes& questions() const { return questions_; }
  [[nodiscard]] AddressClaims& claims() { return claims_; }
  [[nodiscard]] SilentNodes& silent_nodes() { return silent_nodes_; }
  [[nodiscard]] const SilentNodes& silent_nodes() const { return silent_nodes_; }
  [[nodiscard]] DuplicateIds& duplicate_ids() { return duplicate_ids_; }
  [[nodiscard]] const DuplicateIds& duplicate_ids() const { return duplicate_ids_; }

 private:
  [[nodiscard]] std::vector<SilentNodes::Door> unheard() const;

  const Membership& members_;
  const gossip::Gossip& gossip_;
  std::vector<Address> contacts_;
  TcpProbes questions_;
  AddressClaims claims_;
  SilentNodes silent_nodes_;
  DuplicateIds duplicate_ids_;
};

}  // namespace coterie
