#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "base/wire/messages_indexes.h"
#include "node/common/ring_view.h"
#include "node/coordinator/sessions/floors.h"
#include "node/index/coverage.h"
#include "node/peers/shard_calls.h"
#include "node/service/placements.h"

namespace coterie::index {
class Candidates;
}

namespace coterie::queries {

/// Asks a read quorum of the owners of every partition for their entries, with one message for each
/// shard. For a session, it also asks all other owners in this node's site. Used by one thread.
class Gatherer {
 public:
  struct Parts {
    NodeId self;
    std::uint16_t shards = 1;
    const Clock& clock;
    Timers& timers;
    service::Placements& placements;
    ShardCalls& calls;
    std::function<void()> settle;  ///< see Shard::settle()
  };
  /// The answers to a scan that asks for marks. A query of a linearizable bucket begins with it.
  struct Greeting {
    struct State {
      std::uint64_t incarnation = 0;
      std::vector<std::uint64_t> configurations;

      bool operator==(const State&) const = default;
    };
    std::uint64_t epoch_hash = 0;
    std::map<index::Source, State> shards;
    std::set<Bytes> marks;  ///< the keys of the registers
  };
  struct Request {
    const Bucket& bucket;
    wire::IndexScan scan;
    wire::Quorum r;
    BytesView partition_key;  ///< if not empty, only the owners of this key are asked
    Duration timeout;
    coordinator::Breadth breadth = coordinator::Breadth::none;  ///< for a session, beside `r`
    const coordinator::Floors* floors = nullptr;  ///< if set, their unexcused() owners must answer
    /// If set, only the shards in it are asked. An answer is refused if its State has changed.
    std::shared_ptr<const Greeting> greeting = {};
    /// If not 0, the round fails after this time. A new greeting can then choose other shards.
    Duration hang_timeout = {};
    bool asks_all = false;  ///< asks the owners in all sites, and waits briefly for them
  };
  /// Says which owners have answered.
  struct Answered {
    bool is_weak = false;
    /// The lowest horizon of the shards that have answered a session's query.
    std::uint64_t horizon_ms = UINT64_MAX;
    std::optional<session::NodeTags> unheard = {};  ///< as in session::Receipt
    std::shared_ptr<Greeting> greeting = {};        ///< if the scan has asked for marks
  };
  using Done = std::move_only_function<void(Result<index::Candidates>, const Answered&)>;

  explicit Gatherer(Parts parts) : parts_(std::move(parts)) {}
  [[nodiscard]] NodeId self() const { return parts_.self; }
  void set_view(std::shared_ptr<const RingView> view);
  /// `done` is called once, possibly during this call, unless this object is destroyed first.
  void gather(Request request, Done done);

 private:
  struct Gathering;

  [[nodiscard]] std::uint16_t shards_of(NodeId node) const;
  [[nodiscard]] Result<void> plan(Gathering& gathering, const Request& request);
  void go_on(const std::shared_ptr<Gathering>& gathering);

  Parts parts_;
  std::shared_ptr<const RingView> view_;
  std::shared_ptr<const index::PartitionGroups> groups_;  // made at the first query of a view
  Lifeline lifeline_;
};

}  // namespace coterie::queries
