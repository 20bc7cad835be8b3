#pragma once

#include <array>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/instant.h"
#include "node/common/ring_view.h"

namespace coterie {

/// Finds the nodes of this site that answer one shard's probes much later than other nodes do.
///
/// If a probe waits long, a few other nodes, the *references*, are probed as well. The first probe
/// is *late* if most of them overtake it, and if they have been quick for the last seconds. So no
/// node is blamed if all are slow, or if this one is. The class only decides; PeerLinks sends.
class Paces {
 public:
  void set_view(NodeId self, const RingView& view);

  struct Probe {
    ShardIndex shard;
    Instant sent;
    Duration allowance{0};  ///< the time for the bytes behind which the probe waits
  };
  void on_probe(NodeId node, const Probe& probe);
  void on_answer(NodeId node, const Probe& probe, Instant now);
  /// Ignores the probe that waits on this link, because its time says nothing about the node.
  void excuse(NodeId node, ShardIndex shard);

  /// Judges the waiting probes, and returns the nodes to probe now. Call this at next_look().
  [[nodiscard]] std::vector<NodeId> look(Instant now);
  [[nodiscard]] Instant next_look() const { return has_new_view_ ? Instant() : next_look_; }
  /// Returns true if the node can be judged, but has not been probed lately.
  [[nodiscard]] bool is_unmeasured(NodeId node, Instant now) const;
  /// Returns true if the node is known to be slow, and not just for a single pause that is over.
  [[nodiscard]] bool is_lagging(NodeId node) const;

  /// Returns the nodes that were late in the last seconds, sorted by id.
  [[nodiscard]] std::vector<SlowNode> findings() const;
  /// Returns true if findings() may have changed since the last call.
  [[nodiscard]] bool take_news() { return std::exchange(has_news_, false); }
  /// Undoes take_news(), if the news could not be passed on.
  void keep_news() { has_news_ = true; }

 private:
  /// The longest of the times that were noted in the last seconds.
  struct Longest {
    std::array<Duration, 2>
        times{};  // in the period that ends at `period_end`, and in the one before
    Instant period_end = Instant::min();

    void note(Duration time, Instant now);
    [[nodiscard]] Duration lately(Instant now) const;
  };
  struct Pace {
    RunId run;
    bool is_near = false;  // this node judges it
    bool is_in_site = false;
    unsigned long_trips = 0;  // how many of the last probes in a row have taken long
    bool is_alive = false;
    bool is_revived = false;           // gossip has just taken back that this slow node is dead
    std::optional<SlowNode> reported;  // what gossip says
    std::optional<Probe> waiting;
    Instant probed_at = Instant::min();
    Instant answered_probe = Instant::min();  // when the last answered probe was sent
    Longest round_trips;
    bool is_late = false;        // no probe has been answered since the last late one
    bool was_last_late = false;  // the last answered probe was late
    unsigned times_late = 0;
    Instant forgiven_at;

    [[nodiscard]] Duration late_after() const;
  };

  [[nodiscard]] std::vector<NodeId> references_for(NodeId node) const;
  void judge(NodeId node, Pace& pace, Instant now, std::vector<NodeId>& to_probe);
  void watch(NodeId node, Instant now, std::vector<NodeId>& to_probe);
  void count_late(Pace& pace, Instant now);
  void look_by(Instant when);

  NodeId self_;
  std::map<NodeId, Pace> paces_;  // the other members
  Instant next_look_ = Instant::max();
  Longest own_pauses_;         // how much too late look() was called
  bool has_new_view_ = false;  // the view gives look() work at once
  bool has_news_ = false;
};

}  // namespace coterie
