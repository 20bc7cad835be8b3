#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/address.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/ids.h"
#include "base/log.h"
#include "node/control/calls.h"

namespace coterie {

/// Watches for other processes with this node's id. Two processes have the same id if somebody
/// copies the data directory or the whole machine and starts both. Writes that one of them
/// acknowledges are missing in the other, so only the older process may serve. The copy must stop
/// before other nodes mistake it for the original.
class Doubles {
 public:
  struct Seams {
    const Clock& clock;
    Timers& timers;
    Log& log;
    Calls& calls;
    /// Makes a gossip message that tells the other process the address of this one.
    Calls::MakeFrame introduction;
    /// Called when this process turns out to run on a copy of another running node's data
    /// directory. This process must then stop.
    std::function<void(std::string why)> on_copy;
  };
  struct Self {
    NodeId node;
    RunId run;
    Address door;  ///< the address at which other nodes reach this node's gossip door
    /// True if this process itself listens at `door`, so that no other process can. A host name or
    /// an address that is only advertised may lead to another process.
    bool is_bound_there = false;
  };

  Doubles(Seams seams, Self self) : seams_(std::move(seams)), self_(std::move(self)) {}
  Doubles(const Doubles&) = delete;
  Doubles& operator=(const Doubles&) = delete;
  ~Doubles() { seams_.timers.cancel(timer_); }

  /// Checks whether another process with this id answers at `known_at`, this node's address in the
  /// epoch. Calls `go_on` if there is none or it has ended. If it still answers after some seconds,
  /// this process runs on a copied data directory and must stop.
  void begin(const Address& known_at, std::function<void()> go_on);

  /// Call this when another process with this id has contacted this one. `at` is the gossip door of
  /// the other process.
  void met(const Address& at);
  /// Call this when another node believes that this node is at the address `at`. If a process with
  /// this id answers there, one of the two runs on a copied data directory. This process assumes
  /// that it has the copy if it has just started and the epoch has another address for the node.
  void heard_of(const Address& at);

  /// If this process has met another one with its id in the last two minutes, says what to do about
  /// it. Otherwise returns nullopt.
  [[nodiscard]] std::optional<std::string> trouble() const;

 private:
  enum class Found : std::uint8_t { nothing, another_process, no_other_process };
  void ask(const Address& at, std::function<void(Found)> done);
  void wait_for_end(const Address& known_at, std::function<void()> go_on);
  void end_as_copy_of(const Address& original);

  Seams seams_;
  Self self_;
  // When begin() started to look for another process. Initially, when this object was created.
  Instant started_ = seams_.clock.now();
  // The time since which nothing has answered at this node's address in the epoch.
  std::optional<Instant> silent_since_;
  bool has_warned_ = false;
  TimerId timer_;
  bool is_asking_ = false;
  bool is_known_here_ = false;
  struct Met {
    Address at;
    Instant when;
  };
  std::optional<Met> met_;
};

}  // namespace coterie
