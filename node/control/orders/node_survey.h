#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/bytes.h"
#include "base/env/file.h"
#include "base/error.h"
#include "base/wire/codec.h"
#include "node/common/ring_view.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/members/calls.h"
#include "node/control/members/known_names.h"
#include "node/control/members/tcp_probes.h"
#include "node/control/orders/node_facts.h"

namespace coterie {

/// What each node has reported about itself, or the error if it gave no report. The keys are the
/// nodes' addresses.
using FactsByAddress = std::map<std::string, Result<NodeFacts>>;
/// Returns what the node has reported, or null if it has not answered.
[[nodiscard]] const NodeFacts* answer_from(const FactsByAddress& answers, NodeId node);
/// Returns a view with only the versions of the nodes that have answered, for check_members_know().
[[nodiscard]] RingView versions_in(const FactsByAddress& answers);

/// Asks other nodes for facts that only they know, such as how much data they hold. Answers the
/// same question when other nodes ask it.
class NodeSurvey {
 public:
  struct Seams {
    Calls& calls;
    FileSystem& files;  ///< used only without `sizes`, which a real node always has
    const EpochLog& epochs;
    const TcpProbes& questions;
    KnownNames& names;
    std::function<wire::NodeStanding()> standing;
    /// Measures how much data this node holds. See Control::Environment::sizes.
    std::function<void(bool with_partitions, std::function<void(NodeSizes)>)> sizes;
    /// Adds the fields for the autopilot to facts that have the sizes of partitions.
    std::function<void(NodeFacts&, bool is_lasting)> complete;
  };
  /// `self` holds the facts about this node that stay constant while it runs. The remaining facts
  /// are filled in for each answer.
  NodeSurvey(Seams seams, NodeFacts self) : seams_(std::move(seams)), self_(std::move(self)) {}

  /// Asks the nodes at these addresses to describe themselves (NodeFacts). The result also
  /// describes this node.
  void ask(const std::vector<Address>& whom, bool with_partitions,
           std::function<void(FactsByAddress)> done) const;
  /// The same with partitions, but the requests in the answers are those that have lasted.
  void ask_lasting(const std::vector<Address>& whom,
                   std::function<void(FactsByAddress)> done) const;
  /// Asks the joining node at `door` to describe itself. If it replaces a node, asks that node at
  /// `old` too. If the joining node has a different gossip_key, its entry in the result is the
  /// error `refused`.
  void ask_newcomer(const Address& door, std::optional<Address> old,
                    std::function<void(FactsByAddress)> done) const;
  /// Answers another node that asks for this node's NodeFacts. Calls `send` with the answer, now or
  /// later.
  void answer(BytesView body, const wire::Envelope& envelope,
              std::function<void(Bytes)> send) const;

  using OnActivity = std::function<void(Result<std::string>)>;
  /// Sets the function that makes this node's activity report (docs/reference/metrics.md).
  void set_activity(std::function<void(OnActivity)> make) { activity_ = std::move(make); }
  void own_activity(OnActivity done) const;
  /// Asks another node for its activity report. Errors: unsupported_version if that node's software
  /// is too old to produce one, or any error from Calls::call().
  void ask_activity(NodeId node, const Address& door, OnActivity done) const;

 private:
  void ask(const std::vector<Address>& whom, const wire::NodeFacts& question,
           std::function<void(FactsByAddress)> done) const;
  void own_facts(const wire::NodeFacts& question, std::function<void(NodeFacts)> done) const;

  Seams seams_;
  NodeFacts self_;
  std::function<void(OnActivity)> activity_;
};

}  // namespace coterie
