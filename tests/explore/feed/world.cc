#include "tests/explore/feed/world.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <map>
#include <type_traits>
#include <utility>

#include "client/feed/coverage.h"

namespace coterie::explore::feed {
namespace {

constexpr std::uint8_t node_count = 4;
constexpr std::uint8_t leaver = 0;
constexpr std::uint8_t joiner = 3;

// There are three epochs: before, during and after the replacement of A by D.
constexpr std::uint8_t changing = 1;
constexpr std::uint8_t changed = 2;
constexpr std::array<std::uint8_t, 3> members_in = {0b0111, 0b1111, 0b1110};
constexpr std::array<std::uint8_t, 3> owners_in = {0b0111, 0b0111, 0b1110};

constexpr std::uint8_t only(unsigned index) {
  return static_cast<std::uint8_t>(1U << index);
}

constexpr bool is_in(unsigned set, unsigned index) {
  return (set >> index & 1) != 0;
}

std::vector<NodeId> nodes_in(unsigned set) {
  std::vector<NodeId> out;
  for (unsigned at = 0; at < node_count; ++at) {
    if (is_in(set, at)) out.push_back({.high = 1, .low = at});
  }
  return out;
}

Epoch epoch_at(std::uint8_t index, bool counts_departures) {
  constexpr std::uint32_t partitions = 16;
  const std::vector<NodeId> owners = nodes_in(owners_in[index]);
  EpochContents out{
      .number = {.lineage = 1, .number = index + 1U},
      .cluster = {.high = 1},
      .partitions = partitions,
      .replicas = 3,
      .voters = owners,
      .buckets = {{.id = BucketId{1},
                   .name = "events",
                   .feed = {.keep = std::chrono::hours(1), .since = 1}}},
      .configurations = std::vector(partitions, ConfigurationNumber{index + 1U}),
      .stages = std::vector(partitions, index == changing ? Stage::open : Stage::stable),
      .departures = index == changed && counts_departures ? 1U : 0U};
  for (const NodeId id : nodes_in(members_in[index])) {
    out.members.push_back({.id = id, .address = "node:1"});
  }
  if (index == changing) out.changes.push_back({.id = 2, .leaving = nodes_in(only(leaver))});
  for (PartitionId at; at.value < partitions; ++at.value) {
    out.owners.insert(out.owners.end(), owners.begin(), owners.end());
    if (index == changing) out.changes[0].handovers.push_back({at, nodes_in(owners_in[changed])});
  }
  return Epoch::make(std::move(out)).value();
}

}  // namespace

/// Asks the production rules, with a real cursor and epoch, and only once for each question.
class Coverage {
 public:
  explicit Coverage(bool counts_departures) {
    for (std::uint8_t at = 0; at <= changed; ++at)
      epochs_.push_back(epoch_at(at, counts_departures));
  }

  struct Question {
    std::uint8_t epoch = 0;
    std::uint8_t settled = 0;
    std::uint8_t missing = 0;
    std::uint8_t scarred = 0;
    std::uint8_t passed = 0;
  };
  struct Answer {
    bool has_all_notes = false;
    bool has_gap = false;
  };

  Answer ask(const Question& asked) {
    const auto [known, is_new] =
        answers_.try_emplace(asked.epoch << 16 | asked.settled << 12 | asked.missing << 8 |
                             asked.scarred << 4 | asked.passed);
    if (!is_new) return known->second;
    const Epoch& epoch = epochs_[asked.epoch];
    wire::FeedCursor cursor{.bucket_id = BucketId{1}, .since = 1, .end_partition = 1};
    client::feed::settle(cursor, epochs_[asked.settled]);
    client::feed::follow_members(cursor, epoch, [](NodeId) { return std::uint16_t{1}; });
    const auto has = [](unsigned set, NodeId id) { return (set >> id.low & 1) != 0; };
    for (wire::FeedCursor::Node& node : cursor.nodes) {
      node.is_missing = has(asked.missing, node.id);
      node.is_scarred = has(asked.scarred, node.id);
    }
    const auto is_covered = [&](const wire::FeedCursor::Node& node) {
      return has(asked.passed, node.id) && !node.is_missing;
    };
    known->second = {.has_all_notes = client::feed::has_all_notes(cursor, epoch, is_covered),
                     .has_gap = client::feed::gap_in(cursor, epoch).has_value()};
    return known->second;
  }

 private:
  std::vector<Epoch> epochs_;
  std::map<int, Answer> answers_;
};

std::string describe(const Action& action) {
  // `@` stands for the node, `#` for a state of the key, and `*` for a set of nodes.
  constexpr std::array<std::string_view, 20> texts = {"the write of state # reaches @",
                                                      "a repair brings state # to @",
                                                      "@ syncs",
                                                      "the tombstone is purged",
                                                      "@ drops its notes",
                                                      "the disk of @ is wiped",
                                                      "@ is refilled",
                                                      "all nodes lose power",
                                                      "D joins to replace A",
                                                      "A streams its copy to D",
                                                      "the change finishes, and A leaves",
                                                      "the reader learns the newest epoch",
                                                      "the reader polls @",
                                                      "* answer the read for the notes of @",
                                                      "the reader gets the answer for @",
                                                      "* answer the first read",
                                                      "the reader gets the first read's answer",
                                                      "the round ends",
                                                      "the program saves the cursor",
                                                      "the reader crashes and resumes"};
  std::string out;
  for (const char letter : texts[std::to_underlying(action.deed)]) {
    if (letter == '@') {
      out += static_cast<char>('A' + action.node);
    } else if (letter == '#') {
      out += std::to_string(action.what);
    } else if (letter == '*') {
      for (const NodeId id : nodes_in(action.what)) out += static_cast<char>('A' + id.low);
    } else {
      out += letter;
    }
  }
  return out;
}

World::World(const Scope& scope)
    : scope_(scope), coverage_(std::make_shared<Coverage>(!makes(Mistake::uncounted_departures))) {
  for (std::uint8_t at = 0; at < joiner; ++at) {
    Node& node = nodes_[at];
    node.copy = node.synced_copy = 1;
    node.entry.starts_at_end = true;
    if (scope_.crashes > 0) node.saved = node.entry;
  }
}

bool World::is_value(State state) const {
  return state == 1 || (state > 1 && scope_.writes[state - 2U] == 'p');
}

template <class Test>
World::Set World::those(Set among, Test holds) const {
  Set out = 0;
  for (std::uint8_t at = 0; at < node_count; ++at) {
    if (is_in(among, at) && holds(nodes_[at])) out |= only(at);
  }
  return out;
}

World::Set World::readable() const {
  return those(owners_in[rest_.epoch], [](const Node& node) { return !node.is_unsure; });
}

World::Place World::place_at(const Node& node, std::uint8_t number) const {
  return {node.log, number, number == 0 ? std::uint8_t{0} : node.notes[number - 1U].stamp};
}

std::vector<Action> World::actions() const {
  std::vector<Action> out;
  out.reserve(32);
  for (std::uint8_t at = 0; scope_.pace == Pace::reads_at_once && at < node_count; ++at) {
    if (nodes_[at].source.wishes != 0) add_reads(Deed::read, at, out);
  }
  if (!out.empty()) return out;
  if (scope_.has_early_writes || rest_.mirror != 0) add_cluster_actions(out);
  add_reader_actions(out);
  return out;
}

void World::add_node_actions(std::uint8_t at, std::vector<Action>& out) const {
  const Node& node = nodes_[at];
  const auto last = static_cast<State>(scope_.writes.size() + 1);
  for (auto state = static_cast<State>(node.copy + 1); state <= last; ++state) {
    // A repair has the same effect as the write itself, as long as it is noted, too.
    const auto holds = [state](const Node& other) { return other.copy == state; };
    if (makes(Mistake::unnoted_repairs) && those(readable(), holds) != 0) {
      out.push_back({Deed::repair, at, state});
    } else if (state > 1) {
      out.push_back({Deed::write, at, state});
    }
  }
  if (node.synced_copy != node.copy) out.push_back({Deed::sync, at});
  if (node.is_unsure) out.push_back({Deed::refill, at});
  if (scope_.has_replacement && rest_.epoch != changed) return;
  if (rest_.trims < scope_.trims && node.dropped < node.last) out.push_back({Deed::trim, at});
  if (rest_.wipes < scope_.wipes && is_in(readable(), at)) out.push_back({Deed::wipe, at});
}

void World::add_cluster_actions(std::vector<Action>& out) const {
  const Set members = members_in[rest_.epoch];
  for (std::uint8_t at = 0; at < node_count; ++at) {
    if (is_in(members, at)) add_node_actions(at, out);
  }
  const State state = nodes_[1].copy;
  const auto holds = [&](const Node& node) { return node.synced_copy == state && !node.is_unsure; };
  if (state > rest_.purged && !is_value(state) && those(members, holds) == members) {
    out.push_back({Deed::purge});
  }
  if (rest_.power_losses < scope_.power_losses) out.push_back({Deed::lose_power});
  if (scope_.has_replacement && rest_.epoch == 0) out.push_back({Deed::open_change});
  if (rest_.epoch == changing) {
    out.push_back({rest_.is_streamed ? Deed::finish_change : Deed::stream});
  }
}

/// Adds a read for each quorum. A node that has noted a change takes part if its copy is readable.
void World::add_reads(Deed deed, std::uint8_t at, std::vector<Action>& out) const {
  const Set able = readable();
  const bool needs_own =
      deed == Deed::read && is_in(able, at) && !makes(Mistake::read_without_own_copy);
  for (Set quorum = 0; quorum < only(node_count); ++quorum) {
    if (std::popcount(quorum) != 2 || (quorum & able) != quorum) continue;
    if (!needs_own || is_in(quorum, at)) out.push_back({deed, at, quorum});
  }
}

void World::add_reader_actions(std::vector<Action>& out) const {
  const Cursor& cursor = rest_.cursor;
  const Set known = members_in[cursor.epoch];
  const bool is_start = cursor.phase == Phase::starting;
  const bool polls = cursor.phase != Phase::reading || makes(Mistake::scan_beside_notes);
  const bool may_read = makes(Mistake::overlapping_reads) ||
                        those(known, [](const Node& node) { return node.source.answer != 0; }) == 0;
  for (std::uint8_t at = 0; at < node_count; ++at) {
    const Source& source = nodes_[at].source;
    if (!polls || !is_in(known, at)) continue;
    if (source.answer != 0) {
      out.push_back({Deed::deliver, at});
    } else if (source.wishes != 0) {
      if (may_read) add_reads(Deed::read, at, out);
    } else if (is_in(members_in[rest_.epoch], at) && !(is_start && source.goal != Goal::unknown)) {
      out.push_back({Deed::poll, at});
    }
  }
  if (rest_.scanned != 0) {
    out.push_back({Deed::deliver_scan});
  } else if (makes(Mistake::scan_before_start) ? rest_.mirror_pass != cursor.pass
                                               : cursor.phase == Phase::reading) {
    add_reads(Deed::scan, 0, out);
  }
  if (may_end_round()) out.push_back({Deed::end_round});
  if (cursor.epoch != rest_.epoch) out.push_back({Deed::hear_epoch});
  if (rest_.crashes < scope_.crashes) out.insert(out.end(), {{Deed::save}, {Deed::crash}});
}

/// Any node that the reader has not passed may be failing, so the round need not wait for it.
bool World::may_end_round() const {
  const Cursor& cursor = rest_.cursor;
  const Set known = members_in[cursor.epoch];
  const Set passed = those(known, [](const Node& n) { return n.source.goal == Goal::passed; });
  if (cursor.phase == Phase::reading) return false;
  if (cursor.phase == Phase::starting) {
    if (passed != known && !scope_.has_latecomer) return false;
    if (makes(Mistake::scan_before_start) && rest_.mirror_pass != cursor.pass) return false;
  }
  return coverage_
      ->ask({.epoch = cursor.epoch,
             .settled = cursor.settled,
             .missing = those(known, [](const Node& node) { return node.entry.is_missing; }),
             .passed = passed})
      .has_all_notes;
}

void World::perform(const Action& action) {
  if (action.deed < Deed::hear_epoch) {
    change_cluster(action);
  } else {
    step_reader(action);
    pass_pages();
  }
  acknowledge();
}

void World::change_cluster(const Action& action) {
  Node& node = nodes_[action.node];
  const bool notes_repairs = !makes(Mistake::unnoted_repairs);
  switch (action.deed) {
    case Deed::write:
    case Deed::repair:
      return store(node, action.what, action.deed == Deed::write);
    case Deed::sync:
      return sync(node);
    case Deed::purge:
      // The copies keep the tombstone's number. From now on, it stands for the absent record.
      rest_.purged = nodes_[1].copy;
      return;
    case Deed::trim:
      ++rest_.trims;
      sync(node);
      node.dropped = node.last;
      node.is_faulty = true;
      return;
    case Deed::wipe:
      ++rest_.wipes;
      node.copy = node.synced_copy = rest_.purged;
      node.notes = {};
      node.last = node.dropped = node.synced_last = 0;
      node.is_unsure = node.is_faulty = true;
      ++node.log;
      return;
    case Deed::refill: {
      State newest = 0;
      for (std::uint8_t at = 0; at < node_count; ++at) {
        if (is_in(owners_in[rest_.epoch], at)) newest = std::max(newest, nodes_[at].synced_copy);
      }
      store(node, newest, notes_repairs);
      node.is_unsure = false;
      return sync(node);
    }
    case Deed::lose_power:
      ++rest_.power_losses;
      for (Node& one : nodes_) {
        one.copy = one.synced_copy;
        while (one.last > one.synced_last) one.notes[--one.last] = {};
      }
      return;
    case Deed::open_change:
      rest_.epoch = changing;
      nodes_[joiner].copy = nodes_[joiner].synced_copy = rest_.purged;
      return;
    case Deed::stream:
      rest_.is_streamed = true;
      store(nodes_[joiner], nodes_[leaver].synced_copy, notes_repairs);
      return sync(nodes_[joiner]);
    default: {
      rest_.epoch = changed;
      Node& gone = nodes_[leaver];
      gone = {.is_faulty = true, .entry = gone.entry, .saved = gone.saved, .source = gone.source};
    }
  }
}

void World::store(Node& node, State state, bool is_noted) {
  if (state <= node.copy) return;
  node.copy = state;
  if (is_noted) node.notes.at(node.last++) = {.state = state, .stamp = rest_.power_losses};
  if (rest_.power_losses == scope_.power_losses) sync(node);
}

void World::sync(Node& node) {
  node.synced_copy = node.copy;
  node.synced_last = node.last;
}

/// A write counts as acknowledged as soon as a write quorum holds it durably.
void World::acknowledge() {
  for (auto state = static_cast<State>(rest_.acknowledged + 1); state <= 3; ++state) {
    const auto holds = [state](const Node& n) { return n.synced_copy >= state && !n.is_unsure; };
    if (std::popcount(those(owners_in[rest_.epoch], holds)) < 2) return;
    if (rest_.epoch == changing && std::popcount(those(owners_in[changed], holds)) < 2) return;
    rest_.acknowledged = state;
    if (state > rest_.excused) rest_.promised = state;
  }
}

/// The reader passes a note of `node` without a read of its copy. If the copy has a write that is
/// still under way, that write may be acknowledged with only one note left to read. The write still
/// arrives in the end, but a round does not promise it.
void World::excuse(const Node& node) {
  if (scope_.owes_every_write || node.copy <= rest_.acknowledged) return;
  rest_.excused = std::max(rest_.excused, node.copy);
}

/// Returns the merged state of the quorum, once enough owners hold it durably.
World::State World::read_quorum(Set quorum) {
  Set joint = quorum;
  if (rest_.epoch == changing && is_in(quorum, leaver) && !makes(Mistake::repair_of_old_owners)) {
    joint |= only(joiner);
  }
  const Set asked = scope_.asks_new_owners ? joint : quorum;
  State result = 0;
  for (std::uint8_t at = 0; at < node_count; ++at) {
    if (is_in(asked, at)) result = std::max(result, nodes_[at].copy);
  }
  if (makes(Mistake::read_without_repair)) return result;
  for (std::uint8_t at = 0; at < node_count; ++at) {
    if (!is_in(joint, at)) continue;
    store(nodes_[at], result, !makes(Mistake::unnoted_repairs));
    sync(nodes_[at]);
  }
  return result;
}

void World::step_reader(const Action& action) {
  Node& node = nodes_[action.node];
  switch (action.deed) {
    case Deed::hear_epoch:
      return follow_ring();
    case Deed::poll:
      return poll(node);
    case Deed::read:
      if (!is_in(readable(), action.node)) excuse(node);
      node.source.answer = read_quorum(action.what);
      if (scope_.pace != Pace::slow_answers) deliver(node);
      return;
    case Deed::deliver:
      return deliver(node);
    case Deed::scan:
      rest_.scanned = read_quorum(action.what);
      if (scope_.pace != Pace::slow_answers) deliver_scan();
      return;
    case Deed::deliver_scan:
      return deliver_scan();
    case Deed::end_round:
      return end_round();
    case Deed::save:
      rest_.saved = rest_.cursor;
      for (Node& one : nodes_) one.saved = one.entry;
      return;
    default:
      rest_.cursor = rest_.saved;
      for (Node& one : nodes_) one.entry = one.saved;
      if (++rest_.crashes == scope_.crashes) {
        rest_.saved = {};
        for (Node& one : nodes_) one.saved = {};
      }
      forget();
      if (rest_.cursor.phase == Phase::starting && !makes(Mistake::kept_pass)) begin_pass();
      follow_ring();
  }
}

/// The shard answers as NoteLogs::read() does, and the reader takes that as NotePolls::take() does.
void World::poll(Node& node) {
  if (!makes(Mistake::unsynced_notes)) sync(node);
  Entry& entry = node.entry;
  Source& source = node.source;
  const Place after = entry.place;
  const bool is_start = rest_.cursor.phase == Phase::starting;
  const bool skips_all = is_start || (entry.starts_at_end && after.log == 0);
  const bool is_same_log = after.log == node.log;
  const bool is_kept = is_same_log && after.number >= node.dropped && after.number <= node.last &&
                       after == place_at(node, after.number);
  const bool has_lost = !skips_all && !is_same_log && (after.log != 0 || node.log > 1);
  const bool has_skipped = !skips_all && (is_same_log ? !is_kept : node.dropped != 0);
  if (skips_all || has_skipped) excuse(node);

  for (std::uint8_t i = is_kept ? after.number : node.dropped; !skips_all && i < node.last; ++i) {
    source.wishes |= only(node.notes[i].state);
  }
  source.page_end = place_at(node, node.last);
  if (makes(Mistake::early_cursor)) entry.place = source.page_end;
  const bool has_refilled = !std::exchange(source.is_refilled, !node.is_unsure) && !node.is_unsure;
  if ((has_lost || has_skipped) && !makes(Mistake::unnoticed_losses)) {
    entry.is_missing = true;
    entry.is_scarred = entry.is_scarred || (has_skipped && !makes(Mistake::no_scars));
    begin_round();
    follow_ring();
  } else if ((skips_all && !is_start) ||
             (has_refilled && entry.is_missing && !makes(Mistake::trusted_refill))) {
    begin_round();
  } else if (rest_.cursor.epoch == rest_.epoch && source.goal == Goal::unknown) {
    source.goal = Goal::in_page;
  }
}

void World::deliver(Node& node) {
  const State state = std::exchange(node.source.answer, 0);
  apply(state);
  // An absent record has no digest.
  if (state != rest_.purged) rest_.used |= only(state);
  if (makes(Mistake::remembered_notes)) rest_.used |= node.source.wishes;
  node.source.wishes = 0;
  if (!makes(Mistake::joined_reads)) return;
  for (Node& other : nodes_) other.source.wishes = 0;
}

/// A scan has no event for an absent record. The program drops what this pass has not brought.
void World::deliver_scan() {
  const State state = std::exchange(rest_.scanned, 0);
  const bool keeps = rest_.mirror_pass == rest_.cursor.pass || makes(Mistake::kept_records);
  if (is_value(state) || !is_value(rest_.mirror) || !keeps) apply(state);
  if (rest_.cursor.phase == Phase::reading) rest_.cursor.phase = Phase::following;
}

void World::apply(State state) {
  // After two wipes, the bucket itself may go back. The reader then finds a gap.
  if (state < rest_.mirror && rest_.mirror_pass == rest_.cursor.pass && rest_.wipes < 2) {
    rest_.wrong = Wrong::order;
  }
  rest_.mirror = state;
  rest_.mirror_pass = rest_.cursor.pass;
}

/// Takes the cursor past the pages whose notes are all handled.
void World::pass_pages() {
  for (Node& node : nodes_) {
    Source& source = node.source;
    if (source.page_end.log == 0 || source.answer != 0) continue;
    source.wishes &= static_cast<Set>(~rest_.used);
    if (source.wishes != 0) continue;
    node.entry.place = std::exchange(source.page_end, {});
    if (source.goal == Goal::in_page) source.goal = Goal::passed;
  }
}

void World::begin_round() {
  for (Node& node : nodes_) node.source.goal = Goal::unknown;
  rest_.owed = rest_.promised;
}

void World::end_round() {
  Cursor& cursor = rest_.cursor;
  const Set known = members_in[cursor.epoch];
  const bool is_start = cursor.phase == Phase::starting;
  if (!is_start && rest_.mirror < rest_.owed && rest_.wipes < 2) rest_.wrong = Wrong::round;
  const auto is_sound = [](const Node& node) {
    return node.source.goal == Goal::passed && node.source.is_refilled && !node.entry.is_scarred;
  };
  if (has_read_all() && those(known, is_sound) == known && rest_.crashes == scope_.crashes) {
    for (Node& node : nodes_) node.is_faulty = false;
  }
  for (std::uint8_t at = 0; at < node_count; ++at) {
    Node& node = nodes_[at];
    if (node.source.goal == Goal::passed) {
      node.entry.is_missing =
          node.entry.is_missing && (!node.source.is_refilled || makes(Mistake::missing_for_ever));
    } else if (is_start && is_in(known, at) && !makes(Mistake::trusted_latecomer)) {
      node.entry.is_missing = node.is_faulty = true;
      node.entry.is_scarred = !makes(Mistake::no_scars);
    }
  }
  cursor.settled = cursor.epoch;
  if (is_start)
    cursor.phase = makes(Mistake::scan_before_start) ? Phase::following : Phase::reading;
  begin_round();
}

/// Takes the newest epoch, and starts again if there is a gap.
void World::follow_ring() {
  Cursor& cursor = rest_.cursor;
  const bool is_start = cursor.phase == Phase::starting;
  const Set known = members_in[rest_.epoch];
  if (cursor.epoch != rest_.epoch) {
    if (cursor.epoch == 0) nodes_[joiner].entry.starts_at_end = is_start;
    if (!is_in(known, leaver)) {
      nodes_[leaver].entry = {};
      nodes_[leaver].source = {};
    }
    cursor.epoch = rest_.epoch;
    begin_round();
  }
  if (is_start) cursor.settled = cursor.epoch;
  const Coverage::Question question{
      .epoch = cursor.epoch,
      .settled = cursor.settled,
      .missing = those(known, [](const Node& node) { return node.entry.is_missing; }),
      .scarred = those(known, [](const Node& node) { return node.entry.is_scarred; })};
  if (!coverage_->ask(question).has_gap) return;
  if (std::ranges::count(nodes_, true, &Node::is_faulty) < 2) rest_.wrong = Wrong::gap;
  begin_pass();
}

void World::begin_pass() {
  rest_.cursor = {.pass = ++rest_.passes, .epoch = rest_.epoch, .settled = rest_.epoch};
  for (std::uint8_t at = 0; at < node_count; ++at) {
    nodes_[at].entry = {.starts_at_end = is_in(members_in[rest_.epoch], at)};
  }
  forget();
}

/// Drops all that the reader holds in memory only.
void World::forget() {
  for (Node& node : nodes_) node.source = {};
  rest_.used = rest_.scanned = 0;
  begin_round();
}

/// Returns true if no copy is unsure, and the reader has nothing left to do.
bool World::has_read_all() const {
  const Set members = members_in[rest_.epoch];
  const auto is_read = [this](const Node& node) {
    return !node.is_unsure && node.source.wishes == 0 && node.source.answer == 0 &&
           node.entry.place == place_at(node, node.last);
  };
  return rest_.cursor.phase == Phase::following && rest_.cursor.epoch == rest_.epoch &&
         those(members, is_read) == members;
}

/// Leaves out the fields that have no effect any more, and sorts the owners that play the same
/// part.
Bytes World::fingerprint() const {
  static_assert(std::has_unique_object_representations_v<Node> &&
                std::has_unique_object_representations_v<Rest>);
  std::array<Node, node_count> nodes = nodes_;
  Rest rest = rest_;
  for (Node& node : nodes) {
    if (node.entry.place.log != 0) node.entry.starts_at_end = false;
  }
  if (rest.owed <= rest.mirror) rest.owed = 0;
  if (rest.excused <= rest.acknowledged) rest.excused = 0;
  std::sort(nodes.begin() + (scope_.has_replacement ? 1 : 0), nodes.begin() + joiner,
            [](const Node& a, const Node& b) { return std::memcmp(&a, &b, sizeof a) < 0; });
  Bytes out(sizeof nodes + sizeof rest, '\0');
  std::memcpy(out.data(), nodes.data(), sizeof nodes);
  std::memcpy(out.data() + sizeof nodes, &rest, sizeof rest);
  return out;
}

std::string World::violation() const {
  if (rest_.wrong == Wrong::order) return "an older state follows a newer one";
  if (rest_.wrong == Wrong::round) return "a round has ended without an acknowledged write";
  if (rest_.wrong == Wrong::gap) return "a gap has come with fewer than two faulty nodes";
  const Set members = members_in[rest_.epoch];
  const State state = nodes_[1].copy;
  const auto holds = [state](const Node& n) { return n.copy == state && n.synced_copy == state; };
  const bool differs = rest_.mirror != state && (is_value(state) || is_value(rest_.mirror));
  if (differs && those(members, holds) == members && has_read_all()) {
    return "all is quiet, but the mirror differs from the bucket";
  }
  return {};
}

}  // namespace coterie::explore::feed
