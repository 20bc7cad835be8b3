#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/registers/calls.h"
#include "node/registers/transactions/large_change.h"
#include "tests/sim/oracles/serializability.h"

namespace coterie::explore::transactions {

/// A client's call. The registers are named A to C. In `uses`, a capital letter appends to that
/// register's list, and a small letter reads it. The function finds these keys as it runs.
struct Plan {
  char home = 'A';
  std::string uses;
  int after = -1;         ///< the index of a plan that must have been answered before
  bool is_large = false;  ///< runs as a large change, at a node that may die (Fault::deadline)
};

/// The things that can go wrong.
enum Fault : std::uint8_t {
  late_rpc = 1,     ///< an RPC fails, and may arrive later or never
  duplicate = 2,    ///< an RPC arrives once more, at any time
  lost_round = 4,   ///< a coordinator does not learn whether its change was chosen
  deadline = 8,     ///< a client's call is dropped
  stale_copy = 16,  ///< a round begins with the register's contents before the last change
  failover = 32,    ///< a second coordinator gets the register's calls
  purge = 64,       ///< the generation rises, or a register is erased if may_erase() allows it
};

struct Scope {
  std::vector<Plan> plans;
  unsigned faults = 0;          ///< the kinds, as bits
  std::uint8_t misfortune = 0;  ///< how many faults may happen
  std::uint8_t pauses = 1;      ///< how often so much time may pass that locks count as old
  /// How many locks may be asked for. Two coordinators of one home can abort each other for as long
  /// as their steps alternate, so the states would never end without a bound.
  std::size_t locks = 5;
  bool retries = true;  ///< whether clients send their calls to a second coordinator as well
  std::size_t large_page_bytes = 1;  ///< so small that each large change stores pages
};

struct Action {
  enum class Act : std::uint8_t {
    submit,
    round,
    deliver,
    answer,
    vanish,
    pause,
    fail_rpc,
    duplicate,
    lose_chosen_round,
    lose_round,
    drop,
    stale_round,
    fail_over,
    new_generation,
    erase,
  };
  Act act = Act::submit;
  std::size_t which = 0;
  std::string what;  // for people
};

[[nodiscard]] inline std::string describe(const Action& action) {
  return action.what;
}

/// Three registers, their coordinators and the RPCs between them. A round is one atomic step,
/// because registers/world.h explores how the owners decide it. Calls, transactions and the rule
/// for purges are the production code.
class World {
 public:
  explicit World(const Scope& scope);

  [[nodiscard]] std::vector<Action> actions() const;
  void perform(const Action& action);
  [[nodiscard]] Bytes fingerprint() const;
  /// Judges a world in which nothing more can happen by itself. All calls must end when time
  /// passes, the history must be strictly serializable, and repairs must leave no mark but the
  /// bars.
  [[nodiscard]] std::string violation() const;
  [[nodiscard]] Register contents(std::size_t key) const;
  [[nodiscard]] const std::vector<sim::ListTransaction>& history() const { return history_; }

 private:
  static constexpr std::size_t register_count = 3;

  struct Stored {
    Bytes record;
    Bytes before;  // the record before the last change
    std::size_t coordinator = 0;
  };
  struct Message {
    registers::RequestNumber request = 0;
    std::optional<std::size_t> from;  // the coordinator or large change that waits for the answer
    registers::Rpc rpc;
    bool has_arrived = false;
    std::optional<Bytes> answer = {};
  };
  enum class Ending : std::uint8_t { known, chosen_unknown, lost };

  void add_faults(std::vector<Action>& out) const;
  void submit(std::size_t plan, bool is_retry);
  void deliver(std::size_t message);
  void hand_over(std::size_t message);
  void run_round(std::size_t coordinator, Ending ending, bool is_stale = false);
  void take_answer(const registers::Answer& answer);
  void collect_rpcs(std::size_t coordinator);
  void tell(std::size_t from, const registers::Rpc& rpc, const Result<BytesView>& answer);
  void follow_large(std::size_t plan);
  void drop(std::size_t plan);
  void fail_over(std::size_t key);
  void pause();
  void erase(std::size_t key);
  [[nodiscard]] bool is_open(std::size_t plan) const;
  [[nodiscard]] std::string calm_down();

  const Scope* scope_;
  std::array<Stored, register_count> stored_;
  std::vector<registers::Calls> coordinators_;  // those of register i are i and i + register_count
  std::vector<std::optional<registers::LargeChange>> large_;  // by plan
  std::vector<Message> messages_;
  std::vector<sim::ListTransaction> history_;
  std::vector<bool> is_dropped_;
  std::uint64_t moments_ = 0;
  std::uint64_t now_ms_ = 1000;
  std::uint64_t generation_ = 1;
  std::size_t locks_ = 0;
  std::uint8_t misfortune_ = 0;
  std::uint8_t pauses_ = 0;
  bool has_lost_page_ = false;
};

}  // namespace coterie::explore::transactions
