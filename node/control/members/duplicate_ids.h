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
#include "node/control/members/calls.h"

namespace coterie {

/// Detects other processes that use this node's id. That happens if someone clones the data
/// directory or the whole machine and runs both the original and the clone. Each would lack the
/// writes that the other acknowledges, so only the older process may serve requests. The clone must
/// stop before other nodes mistake it for the original.
class DuplicateIds {
 public:
  struct Seams {
    const Clock& clock;
    Timers& timers;
    Log& log;
    Calls& calls;
    /// Builds the gossip message that announces this process's address to a duplicate process.
    Calls::MakeFrame introduction;
    /// Called when this process turns out to run on a copy of another running node's data
    /// directory. This process must then stop.
    std::function<void(std::string why)> on_copy;
  };
  struct Self {
    NodeId node;
    RunId run;
    Address door;  ///< the address at which other nodes reach this node's gossip door
    /// True if this process is bound to exactly the address `door`, so no other process can listen
    /// there. If `door` is a host name or just an advertised address, it may lead to another
    /// process.
    bool is_bound_there = false;
  };

  DuplicateIds(Seams seams, Self self) : seams_(std::move(seams)), self_(std::move(self)) {}
  DuplicateIds(const DuplicateIds&) = delete;
  DuplicateIds& operator=(const DuplicateIds&) = delete;
  ~DuplicateIds() { seams_.timers.cancel(timer_); }

  /// Checks whether another process with this node's id answers at `known_at`, this node's address
  /// in the epoch. Calls `go_on` if there is no such process or once it has exited. If the other
  /// process still answers after a few seconds, this one is running on a cloned data directory and
  /// must stop.
  void begin(const Address& known_at, std::function<void()> go_on);

  /// Notes that another process with this node's id has contacted this one, and logs an error if
  /// that is news. `at` is the gossip door of the other process.
  void met(const Address& at);
  /// Checks for a second process with this node's id at `at`, the address that another node has
  /// reported for this node. If such a process answers, one of the two runs on a copied data
  /// directory. This process stops if it has just started and the epoch lists a different address
  /// for the node. Otherwise it logs an error.
  void heard_of(const Address& at);

  /// Returns advice for the operator if another process with this node's id was seen in the last
  /// two minutes, or nullopt otherwise.
  [[nodiscard]] std::optional<std::string> trouble() const;

 private:
  enum class Found : std::uint8_t { nothing, another_process, no_other_process };
  void ask(const Address& at, std::function<void(Found)> done);
  void wait_for_end(const Address& known_at, std::function<void()> go_on);
  void end_as_copy_of(const Address& original);

  Seams seams_;
  Self self_;
  // The time at which begin() started looking for a duplicate process. Before that, the time of
  // construction.
  Instant started_ = seams_.clock.now();
  // At startup, this process checks whether a duplicate answers at the node's known address. This
  // is the time since which nothing has answered there.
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
