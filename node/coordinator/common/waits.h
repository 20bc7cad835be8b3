#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "base/instant.h"
#include "base/limits/activity_limits.h"

namespace coterie::coordinator {

/// Records how long a request has waited for this node's disk and for other nodes. A request waits
/// for several owners at once. The time between two answers is attributed to the owner that gave
/// the later one, so no time is counted twice.
struct Waits {
  Instant since;       ///< the start of the current wait
  Duration disk{0};    ///< the time spent waiting for this node's log
  Duration owners{0};  ///< the time spent waiting for other nodes
  Duration longest{0};
  NodeId slowest;  ///< the node that caused the longest single wait

  /// Records the time from `since` to `now` as spent waiting for `node`, which has answered or is
  /// late.
  void end(NodeId node, bool is_self, Instant now) {
    const Duration wait = now - since;
    since = now;
    (is_self ? disk : owners) += wait;
    if (is_self || wait <= longest) return;
    longest = wait;
    slowest = node;
  }
};

/// Samples how long each owner takes to answer this shard. Request latency alone would not reveal a
/// single slow owner, because a quorum is reached without it.
class OwnerTimes {
 public:
  struct Sum {
    std::uint64_t count = 0;
    Duration time{0};

    void add(const Sum& other) {
      count += other.count;
      time += other.time;
    }
  };
  struct Owner {
    NodeId node;
    Sum reads;
    Sum writes;
  };

  /// Adds an owner's response time to its statistics. Call this for each answer; only a sample is
  /// recorded. `kind` is &Owner::reads or &Owner::writes.
  void note(Sum Owner::*kind, NodeId node, Duration time) {
    if (--until_sample_ != 0) return;
    until_sample_ = sample_distance;
    (find(node).*kind).add({.count = 1, .time = time});
  }
  /// Call this when a change of a register is proposed to the owners. For a sample of proposals, it
  /// saves the send time, so that on_accepted() can time each owner's answer. The time is kept here
  /// because the coordinator forgets a proposal once a majority has answered.
  void on_proposed(std::uint64_t order, Instant now) {
    Proposal& slot = slot_of(order);
    if (slot.sent + limits::owner_timing_patience <= now) slot = {.order = order, .sent = now};
  }
  void on_accepted(std::uint64_t order, NodeId node, Instant now) {
    const Proposal& slot = slot_of(order);
    if (slot.order == order) find(node).writes.add({.count = 1, .time = now - slot.sent});
  }
  [[nodiscard]] const std::vector<Owner>& owners() const { return owners_; }

 private:
  // One in this many answers is measured. Owners tend to answer in a repeating order, so the number
  // is prime: otherwise the samples could always hit the same owner.
  static constexpr unsigned sample_distance = 17;

  struct Proposal {
    std::uint64_t order = UINT64_MAX;
    Instant sent = Instant::min();
  };

  Proposal& slot_of(std::uint64_t order) { return proposals_[order % proposals_.size()]; }
  Owner& find(NodeId node) {
    for (Owner& owner : owners_) {
      if (owner.node == node) return owner;
    }
    if (owners_.size() == limits::owners_timed) owners_.clear();
    return owners_.emplace_back(Owner{.node = node});
  }

  unsigned until_sample_ = 1;
  std::vector<Owner> owners_;
  // The send times of the sampled register proposals. The size is prime, so that every bit of a
  // proposal's id affects its array index.
  std::array<Proposal, 59> proposals_;
};

}  // namespace coterie::coordinator
