#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/explore/register_indexes/copies.h"

/// A world with the three owners of one register, one record, one transaction and one query. Each
/// proposal stays in the network for ever, so any owner may accept it at any time, or never.
///
/// The entries, marks, builds and erasures are the product's code (node/index). Paxos and
/// transactions have their own explorers. So here a majority promises in one step, a read finds the
/// chosen contents, and the transaction's home decides in one step. The world has no scrubs, no
/// first split of a root, and no lock together with pages. The mixed simulation has these.
namespace coterie::explore::register_indexes {

enum class Proposal : std::uint8_t { again, put_match, put_other, move, release, lock, unlock };

struct Scope {
  std::vector<Proposal> kinds;
  std::uint8_t proposals = 3;
  std::uint8_t reads = 0;  ///< of erasers
  std::uint8_t restarts = 0;
  std::uint8_t builds = 0;  ///< an owner loses its entries; a new owner is like that, too
  bool has_pages = false;
  bool starts_with_match = false;
  bool has_exception = true;  ///< a query may miss a write that was undecided during a build
};

struct Owner {
  Copies::Id copy = Copies::first;
  std::uint8_t promised = 0;
  std::uint8_t accepted = 0;
  std::uint8_t votes = 0;  ///< a bit for each ballot
  std::array<std::uint8_t, 2> stored_versions = {};
  bool has_finding = false;  ///< its eraser's read has found this record and revision
  Term found_term = Term::absent;
  std::uint8_t found_revision = 0;
  bool has_sent_marks = false;
  bool has_sent_nothing = false;            ///< it has answered the query without an entry
  std::array<std::uint8_t, 2> unused = {};  ///< leaves no padding in a fingerprint

  auto operator<=>(const Owner&) const = default;
};

struct State {
  enum class Home : std::uint8_t { undecided, committed, aborted };
  enum class Query : std::uint8_t { not_yet, greets, reads_marks, gathers, has_missed };

  std::array<Owner, 3> owners = {};
  std::array<Root, 6> roots = {};  ///< by ballot; 0 is the empty register
  std::uint8_t ballots = 0;
  std::uint8_t chosen = 0;
  std::uint8_t ever_chosen = 0;  ///< a bit for each ballot
  std::uint8_t doubtful = 0;     ///< a bit for each undecided ballot that a build has found
  Home home = Home::undecided;
  std::uint8_t reads = 0;
  std::uint8_t restarts = 0;
  std::uint8_t builds = 0;
  Query query = Query::not_yet;
  bool has_seen_mark = false;
  std::uint8_t chosen_at_query = 0;  ///< only while the query greets
  Leaf wanted = {};                  ///< the value when the query began
  bool has_started = false;

  /// Returns what a read would find. The write of a committed transaction counts.
  [[nodiscard]] Leaf value() const;
};

struct Action {
  State next;
  const char* text = "";
  std::size_t node = 0;
  std::size_t number = 0;
};

[[nodiscard]] std::string describe(const Action& action);

class World {
 public:
  explicit World(Scope scope);

  [[nodiscard]] std::vector<Action> actions() const;
  void perform(const Action& action) { state_ = action.next; }
  [[nodiscard]] Bytes fingerprint() const;
  [[nodiscard]] std::string violation() const;

 private:
  struct Shared {
    Scope scope;
    Copies copies;
  };
  class Steps;

  std::shared_ptr<Shared> shared_;
  State state_;
};

}  // namespace coterie::explore::register_indexes
