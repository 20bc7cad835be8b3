#include "tests/explore/register_indexes/world.h"

#include <algorithm>
#include <type_traits>
#include <utility>

namespace coterie::explore::register_indexes {
namespace {

using Lock = Root::Lock;
constexpr std::size_t nodes = 3;
constexpr int majority = 2;

constexpr std::uint8_t bit(std::size_t ballot) {
  return static_cast<std::uint8_t>(1U << ballot);
}
/// Clears the bits of all ballots up to this one.
void clear_through(std::uint8_t& bits, std::size_t ballot) {
  bits = static_cast<std::uint8_t>(bits >> (ballot + 1) << (ballot + 1));
}

Leaf without_version(Leaf leaf) {
  leaf.version = 0;
  return leaf;
}

/// A page leaves the root when a majority has stored it.
bool release(const State& state, Root& root) {
  for (std::size_t i = 0; i < root.leaves.size(); ++i) {
    const auto has_it = [&](const Owner& owner) {
      return owner.stored_versions.at(i) >= root.leaves.at(i).version;
    };
    if (root.holds.at(i) && std::ranges::count_if(state.owners, has_it) < majority) return false;
  }
  return std::exchange(root.holds, {}) != std::array{false, false};
}

/// Returns false if a coordinator would not propose that now.
bool propose(const State& state, Proposal kind, Root& root) {
  if (kind == Proposal::again) return true;
  if (kind == Proposal::release) return release(state, root);
  if (kind == Proposal::lock) return std::exchange(root.lock, Lock::held) == Lock::not_yet;
  if ((kind == Proposal::unlock) != (root.lock == Lock::held)) return false;
  if (kind == Proposal::unlock) {
    root.lock = Lock::over;
    if (state.home != State::Home::committed) return state.home == State::Home::aborted;
  }
  const std::size_t place = root.place();
  const Leaf old = root.record();
  ++root.revision;
  ++root.last_version;
  const auto write = [&root](std::size_t at, Term term, std::uint8_t revision) {
    root.leaves.at(at) = {root.last_version, term, revision};
    root.holds.at(at) = true;
  };
  if (kind != Proposal::move) {
    write(place, kind == Proposal::put_other ? Term::other : Term::match, root.revision);
    return true;
  }
  // The write of a neighbour splits or joins the leaves.
  write(place, Term::absent, 0);
  write(1 - place, old.term, old.revision);
  return old.term != Term::absent;
}

}  // namespace

Leaf State::value() const {
  const Root& root = roots.at(chosen);
  if (root.lock != Lock::held || home != Home::committed) return without_version(root.record());
  return {.term = Term::match, .revision = static_cast<std::uint8_t>(root.revision + 1)};
}

/// Lists what can happen in one state.
class World::Steps {
 public:
  Steps(Shared& shared, const State& state)
      : scope_(shared.scope), copies_(shared.copies), now_(state) {}

  std::vector<Action> all() && {
    if (!now_.has_started) {
      add_starts();
      return std::move(out_);
    }
    add_proposals();
    for (std::size_t node = 0; node < nodes; ++node) {
      for (std::uint8_t ballot = 1; ballot <= now_.ballots; ++ballot) {
        add_accept(node, ballot);
        add_stores(node, ballot);
      }
      add_erasures(node);
      add_builds(node);
      add_answers(node);
    }
    if (chosen().lock != Lock::held && now_.query == State::Query::reads_marks) {
      add("the query's read passes the lock").query = State::Query::gathers;
    }
    if (chosen().lock == Lock::held && now_.home == State::Home::undecided) {
      add("the home commits").home = State::Home::committed;
      add("the home aborts").home = State::Home::aborted;
    }
    // Nothing is promised for a record that changes during the query.
    std::erase_if(out_, [](const Action& each) {
      return each.next.query != State::Query::not_yet && each.next.value() != each.next.wanted;
    });
    return std::move(out_);
  }

 private:
  [[nodiscard]] const Root& chosen() const { return now_.roots.at(now_.chosen); }
  /// The result is valid until the next call.
  State& add(const char* text, std::size_t node = nodes, std::size_t number = 0) {
    return out_.emplace_back(now_, text, node, number).next;
  }
  void happen(Owner& owner, const Event& event) { owner.copy = copies_.after(owner.copy, event); }

  /// A first value is chosen. One owner may lack its root, and one may lack its leaf.
  void add_starts() {
    if (!scope_.starts_with_match) return void(add("the register is empty").has_started = true);
    const Root root{.revision = 1, .last_version = 1, .leaves = {Leaf(), Leaf{1, Term::match, 1}}};
    for (std::size_t no_root = 0; no_root <= nodes; ++no_root) {
      for (std::size_t no_leaf = scope_.has_pages ? 0 : nodes; no_leaf <= nodes; ++no_leaf) {
        State& next =
            add("lacks the first root; the first leaf is missing at node", no_root, no_leaf);
        next.has_started = true;
        next.roots[1] = root;
        next.ballots = next.chosen = 1;
        for (std::size_t node = 0; node < nodes; ++node) {
          Owner& owner = next.owners.at(node);
          if (node != no_root) owner.promised = owner.accepted = 1;
          if (node != no_root) happen(owner, {Event::Kind::accept, root});
          if (node == no_leaf || !scope_.has_pages) continue;
          owner.stored_versions[1] = 1;
          happen(owner, {Event::Kind::store_leaf, root, 1});
        }
      }
    }
  }

  void add_proposals() {
    constexpr std::array texts = {
        "is left out; the others promise for the same again, ballot",
        "is left out; the others promise for a match, ballot",
        "is left out; the others promise for another value, ballot",
        "is left out; the others promise for a move, ballot",
        "is left out; the others promise for a root without pages, ballot",
        "is left out; the others promise for a lock, ballot",
        "is left out; the others promise for an unlock, ballot"};
    if (now_.ballots >= scope_.proposals + (scope_.starts_with_match ? 1 : 0)) return;
    const auto ballot = static_cast<std::uint8_t>(now_.ballots + 1);
    for (std::size_t left_out = 0; left_out < nodes; ++left_out) {
      const std::array promisers = {(left_out + 1) % nodes, (left_out + 2) % nodes};
      const std::uint8_t base =
          std::max(now_.owners.at(promisers[0]).accepted, now_.owners.at(promisers[1]).accepted);
      for (const Proposal kind : scope_.kinds) {
        Root root = now_.roots.at(base);
        if (!propose(now_, kind, root)) continue;
        State& next = add(texts.at(std::to_underlying(kind)), left_out, ballot);
        next.roots.at(next.ballots = ballot) = root;
        for (const std::size_t node : promisers) next.owners.at(node).promised = ballot;
      }
    }
  }

  void add_accept(std::size_t node, std::uint8_t ballot) {
    if (ballot <= now_.owners.at(node).accepted || ballot < now_.owners.at(node).promised) return;
    State& next = add("accepts ballot", node, ballot);
    Owner& owner = next.owners.at(node);
    owner.accepted = owner.promised = ballot;
    owner.votes |= bit(ballot);
    happen(owner, {Event::Kind::accept, now_.roots.at(ballot)});
    const auto has_voted = [ballot](const Owner& each) { return (each.votes & bit(ballot)) != 0; };
    if (std::ranges::count_if(next.owners, has_voted) < majority) return;
    next.chosen = std::max(next.chosen, ballot);
    if (scope_.has_pages) next.ever_chosen |= bit(ballot);
    for (Owner& each : next.owners) {
      each.votes &= static_cast<std::uint8_t>(~bit(ballot));
      if (!scope_.has_pages) clear_through(each.votes, next.chosen);
    }
    if (next.query != State::Query::greets) clear_through(next.doubtful, next.chosen);
  }

  void add_stores(std::size_t node, std::uint8_t ballot) {
    const Root& root = now_.roots.at(ballot);
    for (std::uint8_t leaf = 0; leaf < 2 && (now_.ever_chosen & bit(ballot)) != 0; ++leaf) {
      const std::uint8_t version = root.leaves.at(leaf).version;
      if (!root.holds.at(leaf) || version <= now_.owners.at(node).stored_versions.at(leaf))
        continue;
      Owner& owner =
          add(leaf == 0 ? "stores the first leaf of ballot" : "stores the second leaf of ballot",
              node, ballot)
              .owners.at(node);
      owner.stored_versions.at(leaf) = version;
      happen(owner, {Event::Kind::store_leaf, root, leaf});
    }
  }

  static void drop_finding(Owner& owner) {
    owner.has_finding = false;
    owner.found_term = Term::absent;
    owner.found_revision = 0;
  }

  void add_erasures(std::size_t node) {
    const Owner& before = now_.owners.at(node);
    const Outside copy = copies_.at(before.copy);
    if (copy.has_suspects && !copy.is_reading && now_.reads < scope_.reads) {
      State& next = add("begins a read for its suspects", node);
      ++next.reads;
      happen(next.owners.at(node), {Event::Kind::begin_read});
    }
    if (copy.is_reading && !before.has_finding && chosen().lock != Lock::held) {
      Owner& owner = add("reads ballot", node, now_.chosen).owners.at(node);
      owner.has_finding = true;
      owner.found_term = chosen().record().term;
      owner.found_revision = chosen().revision;
    }
    if (!before.has_finding) return;
    Owner& owner = add("ends its read", node).owners.at(node);
    const Root found{.revision = owner.found_revision, .leaves = {Leaf{.term = owner.found_term}}};
    happen(owner, {Event::Kind::end_read, found});
    drop_finding(owner);
  }

  /// After a restart or a loss, a copy no longer counts for a query that it has greeted.
  void add_builds(std::size_t node) {
    const Owner& before = now_.owners.at(node);
    const Outside copy = copies_.at(before.copy);
    if (!before.has_sent_marks && now_.restarts < scope_.restarts) {
      State& next = add("restarts", node);
      ++next.restarts;
      drop_finding(next.owners.at(node));
      happen(next.owners.at(node), {Event::Kind::restart});
    }
    // A copy that has lost its entries ignores all writes until it builds, so an early loss is
    // enough.
    const bool is_early =
        now_.ballots == (scope_.starts_with_match ? 1 : 0) && now_.query == State::Query::not_yet;
    if (is_early && copy.is_built && now_.builds < scope_.builds) {
      State& next = add("loses its entries", node);
      ++next.builds;
      drop_finding(next.owners.at(node));
      happen(next.owners.at(node), {Event::Kind::lose});
    }
    if (copy.is_built) return;
    State& next = add("takes a step of its build", node);
    happen(next.owners.at(node), {Event::Kind::step});
    const std::uint8_t decided =
        now_.query == State::Query::greets ? now_.chosen_at_query : now_.chosen;
    if (copy.builds_root_next && before.accepted > decided) next.doubtful |= bit(before.accepted);
  }

  [[nodiscard]] bool must_find() const {
    for (std::size_t ballot = 1; scope_.has_exception && ballot <= now_.ballots; ++ballot) {
      const Leaf found = without_version(now_.roots.at(ballot).record());
      const bool differs = found != now_.value() && found != without_version(chosen().record());
      if ((now_.doubtful & bit(ballot)) != 0 && differs) return false;
    }
    return now_.value().term == Term::match;
  }

  void add_answers(std::size_t node) {
    using enum State::Query;
    const Owner& before = now_.owners.at(node);
    const Outside copy = copies_.at(before.copy);
    if (!copy.is_built) return;
    if (!before.has_sent_marks && now_.query <= greets && must_find()) {
      State& next = add(copy.has_mark ? "sends a mark" : "sends no mark", node);
      next.owners.at(node).has_sent_marks = true;
      next.wanted = now_.value();
      const bool has_mark = now_.has_seen_mark || copy.has_mark;
      const bool is_first = now_.query == not_yet;
      next.has_seen_mark = is_first && has_mark;
      next.chosen_at_query = is_first && scope_.builds > 0 ? now_.chosen : 0;
      next.query = is_first ? greets : has_mark ? reads_marks : gathers;
      // Without locks and builds, the greeting only chooses the owners.
      if (scope_.builds == 0 && std::ranges::count(scope_.kinds, Proposal::lock) == 0) {
        next.owners.at((node + 1) % nodes).has_sent_marks = true;
        next.query = gathers;
      }
    }
    // An owner with an entry cannot cause a miss, because the query then reads the record.
    if (now_.query != gathers || !before.has_sent_marks || before.has_sent_nothing ||
        copy.names_record)
      return;
    State& next = add("sends no entry", node);
    next.owners.at(node).has_sent_nothing = true;
    if (std::ranges::count_if(next.owners, &Owner::has_sent_nothing) == majority)
      next.query = has_missed;
  }

  const Scope& scope_;
  Copies& copies_;
  const State& now_;
  std::vector<Action> out_;
};

std::string describe(const Action& action) {
  return (action.node < nodes ? "node " + std::to_string(action.node) + " " : "") + action.text +
         (action.number != 0 ? " " + std::to_string(action.number) : "");
}

World::World(Scope scope) {
  const Copies::Layout layout{scope.has_pages, scope.has_pages && scope.builds > 0};
  shared_ = std::make_shared<Shared>(std::move(scope), Copies(layout));
}

std::vector<Action> World::actions() const {
  return Steps(*shared_, state_).all();
}

Bytes World::fingerprint() const {
  State state = state_;
  // Forget the proposals that can have no further effect.
  for (std::uint8_t ballot = 0; ballot <= state.ballots; ++ballot) {
    const bool is_open = std::ranges::any_of(state.owners, [ballot](const Owner& each) {
      return ballot > each.accepted && ballot >= each.promised;
    });
    if (is_open) continue;
    for (Owner& each : state.owners) each.votes &= static_cast<std::uint8_t>(~bit(ballot));
    const bool is_needed = ballot == state.chosen ||
                           ((state.ever_chosen | state.doubtful) & bit(ballot)) != 0 ||
                           std::ranges::count(state.owners, ballot, &Owner::accepted) > 0;
    if (!is_needed) state.roots.at(ballot) = {};
  }
  std::ranges::sort(state.owners);
  static_assert(std::has_unique_object_representations_v<Owner>);
  return {reinterpret_cast<const char*>(&state), offsetof(State, has_started) + 1};
}

std::string World::violation() const {
  return state_.query == State::Query::has_missed ? "the query misses the record" : "";
}

}  // namespace coterie::explore::register_indexes
