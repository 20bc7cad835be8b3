#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

/// The change feed of one key with N = 3 and R = W = 2. The reader decides on rounds and gaps with
/// the production rules of client/feed/coverage.h. Its polls and reads are models of note_polls.cc
/// and key_reads.cc, and the notes are a model of node/feed/note_logs.cc.
///
/// The states of the key are numbered, and a merge keeps the higher one. All owners begin with
/// state 1, a value. A write may reach any owner at any time, or never. A quorum read happens in
/// one step and never fails, and all nodes know the newest epoch.
///
/// The world checks four things:
/// - Within a pass, no older state is delivered after a newer one.
/// - When a round ends, the mirror has the writes that were acknowledged before it began. For the
///   exception, see excuse(). Neither of these two checks applies once two disks have been wiped.
/// - When all copies are equal and all notes are read, the mirror equals the bucket.
/// - A gap needs two faulty nodes.
namespace coterie::explore::feed {

/// A rule that is switched off. The explorer must find what breaks without it.
enum class Mistake : std::uint8_t {
  none,
  unnoted_repairs,
  read_without_own_copy,
  read_without_repair,
  repair_of_old_owners,  ///< in a change of owners, a read does not repair the new owners
  unsynced_notes,
  unnoticed_losses,
  missing_for_ever,
  trusted_refill,  ///< a round that began during a refill may end a node's time as missing
  no_scars,
  uncounted_departures,
  trusted_latecomer,  ///< a node that does not answer at the start does not count as missing
  kept_records,       ///< after a gap, the program keeps the records that were not found again
  scan_before_start,
  scan_beside_notes,
  overlapping_reads,
  joined_reads,      ///< a note that arrives during a read causes no other read
  remembered_notes,  ///< the reader remembers the digest of a note, not that of the read's result
  early_cursor,
  kept_pass,  ///< a reader that resumes in the phase `starting` keeps the number of its pass
};

/// Says where other steps may come between a poll and its event. Each value adds states.
enum class Pace : std::uint8_t {
  reads_at_once,
  slow_reads,    ///< between the poll and the read
  slow_answers,  ///< also between the read and its event
};

struct Scope {
  std::string_view writes = "d";  ///< one or two letters: `p` for a put, `d` for a delete
  bool has_early_writes = false;  ///< if false, nothing happens before the reader's first read
  std::uint8_t trims = 0;
  std::uint8_t wipes = 0;
  std::uint8_t power_losses = 0;
  std::uint8_t crashes = 0;  ///< how often the reader may crash
  /// If true, node D may replace node A. Trims and wipes then come only after that change.
  bool has_replacement = false;
  bool has_latecomer = false;  ///< if true, the reader may start without an answer of each node
  Pace pace = Pace::reads_at_once;
  // These two go beyond the product. They show the limits that docs/internals/feed.md states.
  bool asks_new_owners = false;   ///< if true, a read during the change also merges the copy of D
  bool owes_every_write = false;  ///< if true, rounds get no exception; see World::excuse()
  Mistake mistake = Mistake::none;
};

enum class Deed : std::uint8_t {
  write,
  repair,
  sync,
  purge,
  trim,
  wipe,
  refill,
  lose_power,
  open_change,
  stream,
  finish_change,
  hear_epoch,
  poll,
  read,
  deliver,
  scan,
  deliver_scan,
  end_round,
  save,
  crash,
};

struct Action {
  Deed deed;
  std::uint8_t node = 0;
  std::uint8_t what = 0;  ///< a state of the key, or the set of nodes that answer a read
};
[[nodiscard]] std::string describe(const Action& action);

class Coverage;

class World {
 public:
  explicit World(const Scope& scope);

  [[nodiscard]] std::vector<Action> actions() const;
  void perform(const Action& action);
  [[nodiscard]] Bytes fingerprint() const;
  [[nodiscard]] std::string violation() const;

 private:
  /// A set of nodes or of states of the key, with one bit for each.
  using Set = std::uint8_t;
  /// A state of the key. 0 means that there is none.
  using State = std::uint8_t;
  enum class Phase : std::uint8_t { starting, reading, following };
  enum class Goal : std::uint8_t { unknown, in_page, passed };
  enum class Wrong : std::uint8_t { nothing, order, round, gap };

  struct Place {
    std::uint8_t log = 0;
    std::uint8_t number = 0;
    std::uint8_t stamp = 0;

    bool operator==(const Place&) const = default;
  };
  struct Note {
    State state = 0;
    std::uint8_t stamp = 0;
  };
  /// What a cursor says of one node.
  struct Entry {
    Place place;
    bool starts_at_end = false;
    bool is_missing = false;
    bool is_scarred = false;
  };
  /// What a running reader knows of one node besides its cursor.
  struct Source {
    Goal goal = Goal::unknown;
    bool is_refilled = false;
    Set wishes = 0;  // the notes of the page that still need a read
    Place page_end;
    State answer = 0;  // the result of the read for `wishes`, while it is under way
  };
  struct Node {
    State copy = 0;
    bool is_unsure = false;
    bool is_faulty = false;  // true from a loss of its notes until the reader has got over it
    std::uint8_t log = 1;
    std::array<Note, 3> notes{};
    std::uint8_t last = 0;
    std::uint8_t dropped = 0;
    State synced_copy = 0;
    std::uint8_t synced_last = 0;
    Entry entry;
    Entry saved;
    Source source;
  };
  /// The part of a cursor that belongs to no node.
  struct Cursor {
    Phase phase = Phase::starting;
    std::uint8_t pass = 1;
    std::uint8_t epoch = 0;
    std::uint8_t settled = 0;
  };
  /// All state outside the nodes.
  struct Rest {
    std::uint8_t epoch = 0;
    bool is_streamed = false;
    State purged = 0;
    State acknowledged = 1;
    std::uint8_t trims = 0;
    std::uint8_t wipes = 0;
    std::uint8_t power_losses = 0;
    std::uint8_t crashes = 0;
    Cursor cursor;
    Cursor saved;
    std::uint8_t passes = 1;
    Set used = 0;  // the digests whose notes need no read
    State scanned = 0;
    State mirror = 0;
    std::uint8_t mirror_pass = 0;
    State excused = 0;
    State promised = 0;  // what a round that begins now must bring
    State owed = 0;      // what the present round must bring
    Wrong wrong = Wrong::nothing;
  };

  [[nodiscard]] bool makes(Mistake mistake) const { return scope_.mistake == mistake; }
  [[nodiscard]] bool is_value(State state) const;
  template <class Test>
  [[nodiscard]] Set those(Set among, Test holds) const;
  [[nodiscard]] Set readable() const;
  [[nodiscard]] Place place_at(const Node& node, std::uint8_t number) const;

  void add_node_actions(std::uint8_t at, std::vector<Action>& out) const;
  void add_cluster_actions(std::vector<Action>& out) const;
  void add_reads(Deed deed, std::uint8_t at, std::vector<Action>& out) const;
  void add_reader_actions(std::vector<Action>& out) const;
  [[nodiscard]] bool may_end_round() const;

  void change_cluster(const Action& action);
  void store(Node& node, State state, bool is_noted);
  static void sync(Node& node);
  void acknowledge();
  void excuse(const Node& node);
  [[nodiscard]] State read_quorum(Set quorum);

  void step_reader(const Action& action);
  void poll(Node& node);
  void deliver(Node& node);
  void deliver_scan();
  void apply(State state);
  void pass_pages();
  void begin_round();
  void end_round();
  void follow_ring();
  void begin_pass();
  void forget();
  [[nodiscard]] bool has_read_all() const;

  Scope scope_;
  std::shared_ptr<Coverage> coverage_;  // a cache that all worlds share
  std::array<Node, 4> nodes_;
  Rest rest_;
};

}  // namespace coterie::explore::feed
