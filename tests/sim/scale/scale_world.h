#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/log.h"
#include "node/config/config.h"
#include "node/control/control.h"
#include "tests/sim/env/clocks.h"
#include "tests/sim/env/datagrams.h"
#include "tests/sim/env/file.h"
#include "tests/sim/env/transport.h"
#include "tests/sim/scale/scale_plans.h"

namespace coterie::sim {

/// The traffic that nodes have sent, in total.
struct Traffic {
  std::uint64_t packets = 0;
  std::uint64_t packet_bytes = 0;  // without the headers of IP and UDP
  std::uint64_t stream_bytes = 0;  // without the headers of TCP

  Traffic& operator+=(const Traffic& other);
  Traffic operator-(const Traffic& before) const;
};

/// A node that runs only the production code of Control, on a simulated disk, network and clock. It
/// has no shards, so a thousand such nodes fit into one process.
class ScaleNode {
 public:
  ScaleNode(SimNetwork& network, NodeIndex index, Config config, NodeId id);
  ScaleNode(const ScaleNode&) = delete;
  ScaleNode& operator=(const ScaleNode&) = delete;

  /// Stores an epoch on the node's disk, as if an earlier run had received it. Call this before
  /// start().
  void keep(std::shared_ptr<const Epoch> epoch);
  void start();
  /// Ends the node as kill -9 does. start() may follow.
  void crash();

  [[nodiscard]] Control& control() { return *run_->control; }
  [[nodiscard]] const Control& control() const { return *run_->control; }
  /// Returns the traffic that this run has sent.
  [[nodiscard]] Traffic traffic() const;
  /// Returns how many bytes the streams of this run have carried in both directions.
  [[nodiscard]] std::uint64_t stream_bytes() const;
  [[nodiscard]] EpochNumber epoch() const;
  /// Crashes the node as crash() does. Returns how many bytes of memory that has freed.
  [[nodiscard]] std::size_t crash_counting();

 private:
  struct Run {
    Run(SimWorld& world, NodeIndex index) : clock(world, index), timers(world, index) {}
    ~Run() {
      door.reset();
      datagrams.reset();
      transport.reset();
      control.reset();
    }

    SimClock clock;
    SimTimers timers;
    std::unique_ptr<Control> control;
    std::unique_ptr<SimTransport> transport;
    std::unique_ptr<SimDatagrams> datagrams;
    std::unique_ptr<SimListener> door;
  };

  void open_doors();

  SimNetwork& network_;
  NodeIndex index_;
  Config config_;
  Identity identity_;
  NoLog log_;
  SimFileSystem disk_;
  Random random_;
  std::unique_ptr<Run> run_;
};

/// Returns the time between two probes of a node in a cluster with this many sites.
[[nodiscard]] Duration probe_interval(std::size_t sites);

/// A cluster whose nodes all have the same epoch, and no requests to serve. A packet takes 200 ms
/// from one site to another.
class ScaleWorld {
 public:
  explicit ScaleWorld(RingSize size);

  /// Starts all nodes, one shortly after the other. Returns how long it took until every node knew
  /// that all are alive. Returns nullopt if that took more than a minute for each site.
  [[nodiscard]] std::optional<Duration> start();
  /// Waits until the news of the start has spread and only probes are sent. Returns false if that
  /// takes too long.
  [[nodiscard]] bool settle();
  void run_for(Duration time) { world_.run_for(time); }
  /// Sets the chance that a packet is lost. Streams lose nothing.
  void set_loss(double chance);

  /// How long it took until nodes knew a new epoch, counted from its proposal.
  struct Spread {
    Duration decided{};  // until the proposer knew that it was decided
    Duration half{};
    Duration all{};
  };
  /// Lets a node propose an epoch with one more bucket, and measures how it spreads. Returns
  /// nullopt if some nodes do not have it after a minute for each site.
  [[nodiscard]] std::optional<Spread> spread_epoch();
  /// Kills a node and starts it again. Returns how many bytes its streams have carried in both
  /// directions. The count ends one second after the node knows that all others are alive.
  [[nodiscard]] std::optional<std::uint64_t> restart_stream_bytes();

  [[nodiscard]] Traffic traffic() const;
  struct Memory {
    std::size_t view = 0;     // a RingView, without its epoch
    std::size_t members = 0;  // Control without its view and epoch: mostly the tables of gossip
  };
  /// Measures how much memory one node needs, in bytes. The node is restarted for this.
  [[nodiscard]] Memory memory();
  /// How often a node declared another one dead.
  [[nodiscard]] std::uint64_t deaths() const;
  [[nodiscard]] const std::vector<std::unique_ptr<ScaleNode>>& nodes() const { return nodes_; }

 private:
  [[nodiscard]] bool run_until(const std::function<bool()>& done);
  [[nodiscard]] bool sees_all(const ScaleNode& node) const;

  std::size_t sites_;
  SimWorld world_;
  SimNetwork network_;
  Random random_;
  std::vector<std::unique_ptr<ScaleNode>> nodes_;
  std::vector<LinkFaults*> far_links_;
  // A node that never proposes or votes, and therefore keeps only one epoch.
  ScaleNode* quiet_ = nullptr;
};

}  // namespace coterie::sim
