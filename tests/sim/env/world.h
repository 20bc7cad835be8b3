#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/random.h"
#include "tests/sim/env/faults.h"

namespace coterie::sim {

/// Nodes are numbered from 1. Number 0 is the world itself.
using NodeIndex = Id<struct SimNodeTag, std::uint32_t>;
using EventId = Id<struct SimEventTag, std::uint64_t>;

/// One run of a node, which ends when the node crashes. After that, the events and objects of this
/// run have no effect.
struct Life {
  NodeIndex node;
  std::uint32_t number = 0;

  auto operator<=>(const Life&) const = default;
};

enum class Crash : std::uint8_t {
  process,      // data in the page cache survives
  power,        // any part of the unsynced data may be lost
  clean_power,  // all unsynced data is lost
};

/// A simulated world with virtual time, in a single thread. Events run in the order of their time.
/// If several have the same time, they run in the order in which they were scheduled. The same seed
/// and the same calls always give the same run. hash() shows whether two runs were the same.
class SimWorld {
 public:
  explicit SimWorld(std::uint64_t seed);
  SimWorld(const SimWorld&) = delete;
  SimWorld& operator=(const SimWorld&) = delete;

  [[nodiscard]] std::uint64_t seed() const { return seed_; }
  [[nodiscard]] Instant now() const { return now_; }
  /// Returns a separate source of random numbers for one part of the world. Then its draws do not
  /// change those of other parts.
  [[nodiscard]] Random fork_random() { return random_.fork(); }

  [[nodiscard]] NodeIndex add_node();
  /// Returns the current run of the node.
  [[nodiscard]] Life life(NodeIndex node) const;
  [[nodiscard]] bool is_over(Life life) const;
  /// Ends the node's current run. Its events are dropped, its connections break, and its disk loses
  /// data as `how` says. The caller must then destroy the node's objects. New objects belong to the
  /// next run.
  void crash(NodeIndex node, Crash how);
  /// Delays all events of the node, as if its process was stopped for this time.
  void pause(NodeIndex node, Duration time);
  [[nodiscard]] bool is_paused(NodeIndex node) const {
    return now_ < nodes_.at(node.value).paused_until;
  }

  [[nodiscard]] Faults& faults(NodeIndex node);
  /// Returns the faults that apply to all links without faults of their own.
  [[nodiscard]] LinkFaults& default_link() { return default_link_; }
  /// Returns the faults of one link. At first they are a copy of default_link().
  [[nodiscard]] LinkFaults& link(NodeIndex from, NodeIndex to);
  [[nodiscard]] const LinkFaults& link_of(NodeIndex from, NodeIndex to) const;
  /// Makes default_link() apply to all links again.
  void reset_links() { links_.clear(); }

  /// Calls `run` after this time, but only if the same run of the node is still going on. `what`
  /// becomes a part of the hash.
  EventId schedule(Life life, Duration after, std::string_view what,
                   std::move_only_function<void()> run);
  void cancel(EventId id);
  /// Runs the next event. Returns false if there is none.
  bool step();
  void run_for(Duration time);
  /// Runs until `done` returns true, and calls it after each event. Returns false if it is still
  /// false after `at_most`.
  bool run_until(const std::function<bool()>& done, Duration at_most);

  /// Adds an event to the hash, and tells the trace of it.
  void note(NodeIndex node, std::string_view what, BytesView detail = {});
  [[nodiscard]] std::uint64_t hash() const { return hash_; }
  [[nodiscard]] std::uint64_t events_run() const { return events_run_; }
  /// Counts the entries of tables that the current event has read. Code that may block, such as a
  /// worker's task, sets it to 0 at its end.
  [[nodiscard]] std::uint64_t& entries_read() { return entries_read_; }
  /// Returns the highest entries_read() of any event since the last call.
  [[nodiscard]] std::uint64_t take_most_read_in_a_turn() { return std::exchange(most_read_, 0); }
  /// A function that is told of every note. It helps to understand a run that failed.
  using Trace = std::function<void(Instant, NodeIndex, std::string_view what, BytesView detail)>;
  void trace(Trace trace) { trace_ = std::move(trace); }

  /// Adds a function that crash() calls. The functions are called in the order in which they were
  /// added.
  std::uint64_t at_crash(std::function<void(NodeIndex, Crash)> call);
  void remove_at_crash(std::uint64_t id) { at_crash_.erase(id); }

 private:
  struct Node {
    std::uint32_t life = 1;
    Instant paused_until;
    Faults faults;
  };
  struct Event {
    Life life;
    std::string_view what;
    std::move_only_function<void()> run;
  };
  struct Place {
    Instant when;
    std::uint64_t id = 0;
  };

  static bool later(const Place& a, const Place& b);
  void push(Place place);

  std::uint64_t seed_;
  Random random_;
  Instant now_;
  std::deque<Node> nodes_;  // add_node() must keep the results of faults() valid
  LinkFaults default_link_;
  std::map<std::pair<NodeIndex, NodeIndex>, LinkFaults> links_;
  std::vector<Place> queue_;  // a heap by time; cancelled events stay in it until their turn
  std::unordered_map<std::uint64_t, Event> events_;
  std::uint64_t last_event_ = 0;
  std::uint64_t events_run_ = 0;
  std::uint64_t entries_read_ = 0;
  std::uint64_t most_read_ = 0;
  std::uint64_t hash_;
  Trace trace_;
  std::map<std::uint64_t, std::function<void(NodeIndex, Crash)>> at_crash_;
  std::uint64_t last_at_crash_ = 0;
};

/// Returns a random time from `least` to `most`, both included.
[[nodiscard]] Duration draw(Random& random, Duration least, Duration most);

}  // namespace coterie::sim
