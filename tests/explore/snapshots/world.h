#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/explore/transactions/world.h"

/// Two worlds in which the production code reads a snapshot in every state.
namespace coterie::explore::snapshots {

/// Transactions with all their faults. Each register has one copy.
class Transactions : public transactions::World {
 public:
  using World::World;
  /// A snapshot must have each transaction wholly or not at all, and all that were answered.
  [[nodiscard]] std::string violation() const;
};

/// The rounds of a run of transactions without faults.
struct Script {
  explicit Script(const transactions::Scope& scope);

  struct Round {
    char key = 0;
    Bytes record;
    std::vector<sim::ListTransaction> history;  // before the round
  };
  std::vector<Round> rounds;
  /// Caches the result of checking each state of the snapshot: a violation, or an empty string.
  mutable std::map<Bytes, std::string> verdicts;
};

struct Step {
  enum class Act : std::uint8_t { accept, acknowledge, pause, lapse };
  Act act = Act::accept;
  std::size_t owner = 0;
  std::size_t round = 0;
};
[[nodiscard]] std::string describe(const Step& step);

/// Three owners that get the rounds of a script late or never, and pause at any time. A round
/// begins when two owners have acknowledged the one before.
class Owners {
 public:
  struct Rules {
    bool holds_replies = true;
    bool drops_lapsed_state = true;
  };
  Owners(const Script& script, Rules rules) : script_(&script), rules_(rules) {}

  [[nodiscard]] std::vector<Step> actions() const;
  void perform(const Step& step);
  [[nodiscard]] Bytes fingerprint() const;
  /// Takes this state for the snapshot's moment. One owner may fail before any request of the read.
  [[nodiscard]] std::string violation() const;

 private:
  enum class State : char { running, paused, lapsed };
  struct Owner {
    // For each register, the number of the newest round that the owner has, counted from 1.
    Bytes has = Bytes(3, '\0');
    Bytes kept = {};
    State state = State::running;
    bool has_acknowledged = false;
  };

  [[nodiscard]] bool has(const Owner& owner, std::size_t round) const;
  [[nodiscard]] std::string judge_loss(std::size_t lost, std::size_t after_requests) const;

  const Script* script_;
  Rules rules_;
  std::array<Owner, 3> owners_;
  std::size_t round_ = 0;
};

}  // namespace coterie::explore::snapshots
