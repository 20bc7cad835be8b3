#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/wire/merging.h"
#include "node/replica/mint.h"
#include "node/replica/partition_copy.h"
#include "node/transfer/purge/purge_round.h"
#include "tests/explore/merging/shown.h"
#include "tests/explore/merging/truth.h"

namespace coterie::explore::merge {

inline constexpr std::uint8_t owners = 3;
/// The node after the owners, if the scope has it.
inline constexpr std::uint8_t fallback = owners;

enum class Act : std::uint8_t {
  // A client's operation at `node`. In a set or a map, `other` is the name.
  add,
  set,  // sets a text, or adds a member
  remove,
  remove_key,
  remove_seen,  // removes what the client's last read has shown
  expire,
  persist,
  repeat,  // another attempt of the last `set` of the key's own text
  // The other events.
  read,
  send,     // the record of `node` reaches `other` at once
  spread,   // all nodes get all records
  post,     // the record of `node` goes into a message
  deliver,  // `node` gets message `other`, which may arrive again
  stall,    // the disk of `node` syncs nothing more until a purge's answer waits for it
  restart,
  hand_over,  // the fallback gives its hint to the owner `node`, and erases it
  pass_time,
  begin_round,  // `node` is the first to list its work
  answer,       // `node` gets its question of round `other`, and answers it
  time_out,     // `node` gets that question, but its answer is lost before its disk has synced
  lose,         // `node` never gets that question
  whole_round,
  rest,  // no more faults: the nodes exchange their records, and purge until nothing is left to do
};
inline constexpr std::size_t acts = static_cast<std::size_t>(Act::rest) + 1;

struct Action {
  Act act = Act::add;
  std::uint8_t node = 0;
  std::uint8_t other = 0;
};
[[nodiscard]] std::string describe(const Action& action);

/// How often each event may happen.
struct Budget {
  std::uint8_t operations = 0;
  std::uint8_t reads = 0;
  std::uint8_t sends = 0;  // also counts `spread`
  std::uint8_t posts = 0;
  std::uint8_t restarts = 0;
  std::uint8_t rounds = 0;
  std::uint8_t timeouts = 0;  // also counts `lose`
  std::uint8_t waits = 0;     // for `pass_time`
  std::uint8_t rests = 0;
};

struct Scope {
  wire::ValueType type = wire::ValueType::counter;
  /// These actions lead to the first state. The budget does not count them.
  std::vector<Action> before = {};
  std::vector<Act> operations = {Act::add, Act::remove_key};
  std::string names = "x";  // of members and fields; only x and y
  Budget budget;
  std::size_t rounds_at_once = 1;
  /// Only this many nodes, from the first on, restart and send late messages.
  std::uint8_t faulty = owners + 1;
  bool has_fallback = false;
  /// Each bit stands for a node of an older release, which cancels its own chains and goes on with
  /// them.
  std::uint8_t older = 0;
  /// The bucket has a default time to live. Use it without `expire`, `persist` and waits.
  bool always_expires = false;
  /// Offers `spread` and `whole_round`, with which random walks get further.
  bool has_shortcuts = false;
};

/// Three owners of one key of a merging bucket, and a fallback. It runs the production code of
/// node/replica and of purge rounds, and joins them as node/shard/copies does.
///
/// The world has no quorums. Instead, each record must show exactly what it has heard of (truth.h),
/// alone and merged with the others. An acknowledged write is one that W owners have heard of, so
/// every read quorum shows it.
class World {
 public:
  World(const Scope& scope, Shown& shown);

  [[nodiscard]] std::vector<Action> actions() const;
  void perform(const Action& action);
  [[nodiscard]] Bytes fingerprint() const;
  [[nodiscard]] std::string violation() const;
  /// Returns how often an owner has done this work.
  [[nodiscard]] std::size_t purges(wire::Purging what) const {
    return purges_[static_cast<std::size_t>(what)];
  }

 private:
  /// What a node has on its disk. A message has the same parts.
  struct Stored {
    Records::Id record = 0;
    Truth truth;
    Generation generation;
    Generation purged;

    bool operator==(const Stored&) const = default;
  };
  struct Node {
    Stored stored;
    std::optional<Stored> synced;  // set while the disk stalls
    std::uint8_t actors = 0;
    std::uint8_t last_sequence = 0;
  };
  struct Round {
    std::shared_ptr<const transfer::PurgeRound> state;
    std::array<std::uint64_t, owners + 1> questions{};  // their ids; 0 if none is open
    std::array<std::uint64_t, owners> listed{};         // hashes, for the fingerprint
    bool has_failed = false;
  };
  /// The attempts of the last `set`.
  struct Attempts {
    std::uint8_t request = 0;
    std::uint8_t count = 0;
    Writes writes = 0;
  };

  void add_operations(std::uint8_t node, std::vector<Action>& out) const;
  void add_messages(std::uint8_t node, std::vector<Action>& out) const;
  void add_purges(std::uint8_t node, std::vector<Action>& out) const;

  [[nodiscard]] std::uint64_t now_ms() const;
  [[nodiscard]] WallTime now() const;
  [[nodiscard]] replica::PartitionCopy copy_of(std::uint8_t node) const;
  [[nodiscard]] std::optional<BytesView> record_of(std::uint8_t node) const;
  [[nodiscard]] Record decoded(Records::Id record) const;

  void operate(const Action& action);
  [[nodiscard]] Result<replica::Minted> mint(std::uint8_t node, replica::PartitionCopy& copy,
                                             const replica::MintRequest& request) const;
  [[nodiscard]] merging::Change change_of(const Action& action, BytesView name,
                                          BytesView text) const;
  [[nodiscard]] Truth after(const Action& action, const Stored& before, Records::Id result);
  [[nodiscard]] Truth without_seen(Truth truth, Records::Id before, Records::Id result) const;
  [[nodiscard]] Truth with_renewed_expiry(Truth truth);
  [[nodiscard]] bool admits(std::uint8_t node, const Stored& message) const;
  [[nodiscard]] bool brings_news(std::uint8_t node, const Stored& message) const;
  void take(std::uint8_t node, Stored message);
  void spread();
  void hand_over(std::uint8_t owner);
  void restart(std::uint8_t node);
  void redraw(std::uint8_t node);

  [[nodiscard]] std::optional<transfer::PurgeEntry> work_of(std::uint8_t owner) const;
  void begin_round();
  void ask(const Action& action);
  void answer(std::uint8_t node, Round& round, transfer::PurgeRound& state);
  [[nodiscard]] transfer::PurgeCompared apply(std::uint8_t owner,
                                              const transfer::PurgeRound& state);
  void whole_round();
  void rest();

  [[nodiscard]] std::string misread(Records::Id record, const Truth& truth) const;

  const Scope* scope_;
  Shown* shown_;
  Budget left_;
  History history_;
  std::vector<Node> nodes_;
  std::vector<Stored> messages_;
  std::vector<Round> rounds_;
  Stored read_;  // what the client's last read has shown
  Attempts attempts_;
  std::uint8_t operations_ = 0;
  std::uint8_t waits_ = 0;
  std::array<std::uint16_t, 6> purges_{};
  std::string wrong_;
};

}  // namespace coterie::explore::merge
