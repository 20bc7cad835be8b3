#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "node/replica/partition_copy.h"
#include "node/transfer/purge/purge_round.h"
#include "storage/records/record.h"
#include "tests/explore/records.h"

namespace coterie::explore {

inline constexpr std::size_t owners = 3;
inline constexpr std::size_t quorum = 2;  // W and R are both 2
inline constexpr std::size_t ops_most = 3;
inline constexpr std::size_t rounds_most = 2;
/// The only owner whose disk is replaced or restored. One is enough, because all owners are equal.
inline constexpr std::size_t restored_owner = 2;

/// How often each event may happen in a world.
struct Scope {
  std::size_t ops = 2;           // number of puts and deletes
  std::size_t writers = owners;  // number of owners that coordinate puts and deletes
  std::size_t reads = 0;
  std::size_t rounds = 1;
  std::size_t doubled = 0;  // number of messages that arrive twice
  // Number of questions in purge rounds that time out, but may still arrive.
  std::size_t timeouts = 0;
  // Number of disks that are replaced by empty ones. The owner's copy is `unsure` until it is
  // refilled.
  std::size_t wipes = 0;
  // Number of disks that get an old state back without anybody being told.
  std::size_t restores = 0;
  bool has_late_answers = false;  // answers in purge rounds may also arrive late
  bool has_other_key = false;     // each purge round also finds another key that can be purged
};

/// A set of operations, one bit for each. Only the test uses them to tell writes apart. The code
/// under test never sees them.
using Ops = std::uint8_t;

struct Message {
  enum class Kind : std::uint8_t { write, question, answer };

  Kind kind = Kind::write;
  std::uint8_t owner = 0;  // the owner that sends an answer, or that gets a write or a question
  // Only writes use this field.
  std::uint8_t op = 0;  // number of the operation; ops_most if a read repairs the record
  // Only writes and answers use the following three fields.
  std::uint8_t generation = 0;
  Ops known = 0;
  Records::Id record = 0;
  // Only questions and answers use the following two fields.
  std::uint8_t round = 0;
  std::uint8_t id = 0;
  // Only answers use the following fields.
  std::uint8_t purged = 0;
  std::uint16_t actor = 0;
  bool has_failed = false;

  auto operator<=>(const Message&) const = default;
};

enum class Act : std::uint8_t {
  put,
  put_seen,
  remove,
  remove_seen,
  begin_read,
  end_read,
  deliver,
  deliver_doubled,
  time_out,
  snapshot,
  restore,
  wipe,
  refill,
};

struct Action {
  Act act = Act::put;
  std::uint8_t owner = 0;
  Message message;  // the message that `deliver`, `deliver_doubled` or `time_out` is about
};

[[nodiscard]] std::string describe(const Action& action);

/// Three owners of one key, clients, and the messages between them. It uses the production code of
/// versions, copies and purge rounds, and joins them in the same way as node/shard/copies,
/// node/coordinator and node/transfer/purge/purge.cc. Messages may arrive late, in any order, or
/// never. Whatever an owner stores is durable at once. The world can be copied.
class World {
 public:
  World(const Scope& scope, Records& records);

  [[nodiscard]] std::vector<Action> actions() const;
  void perform(const Action& action);
  /// Two worlds with the same fingerprint have the same future.
  [[nodiscard]] Bytes fingerprint() const;
  /// Says what is wrong with the state. Empty if nothing is.
  [[nodiscard]] std::string violation() const;

 private:
  struct Owner {
    replica::PartitionCopy copy;
    Records::Id record = 0;
    Ops known = 0;            // operations that the owner's record reflects
    std::uint8_t drawn = 0;   // number of actors that the copy has had
    std::uint8_t minted = 0;  // number of dots that the newest actor has created
    std::uint8_t runs = 0;    // how often the owner was restored or wiped
    bool is_lacking = false;  // the owner may have lost acknowledged writes
  };
  struct Op {
    Dot dot;
    std::uint8_t owner = 0;
    std::uint8_t run = 0;
    std::uint8_t holders = 0;
    std::uint8_t sent_again = 0;
    Ops seen = 0;  // operations that the client had seen before this one
    bool is_delete = false;
    bool is_acknowledged = false;
  };
  struct Answer {
    bool is_given = false;
    std::uint8_t owner = 0;
    std::uint8_t generation = 0;
    std::uint8_t purged = 0;
    Ops known = 0;
    Records::Id record = 0;
  };
  struct Snapshot {
    Records::Id record = 0;
    Ops known = 0;
    std::uint8_t generation = 0;
    std::uint8_t purged = 0;
    bool is_taken = false;
  };
  struct Round {
    std::shared_ptr<const transfer::PurgeRound> state;
    /// The answers that the round got so far; the index is the number of the question. The
    /// fingerprint uses them, because `state` follows from them.
    std::array<Message, 3 * owners + 1> heard{};
  };

  // The actions that are possible in a state.
  void add_writes(std::vector<Action>& out) const;
  void add_messages(std::vector<Action>& out) const;
  void add_faults(std::vector<Action>& out) const;

  [[nodiscard]] wire::ReplicaScope scope_of(std::uint8_t generation) const;
  [[nodiscard]] bool may_read(std::size_t owner) const;
  void send(const Message& message);
  void mint(std::size_t owner, bool is_delete, bool has_seen);
  void begin_read(std::size_t owner);
  void end_read(std::size_t owner);
  [[nodiscard]] Answer answer_of(std::size_t owner) const;
  void take_write(const Message& message);
  void store(Owner& owner, Records::Id incoming, Ops known, bool is_repair);
  void send_current(const Message& refused, std::uint8_t purged);
  void count_holder(std::size_t op, std::size_t owner);
  void heard_of_purge(std::size_t owner, Generation purged);
  void take_snapshot();
  void start_again(bool is_wiped);
  void refill();
  void redraw(Owner& owner);

  // The effects of purge rounds.
  void take_questions(std::size_t round);
  void answer_question(const Message& question);
  void list(const Message& question, Message& answer) const;
  void raise(const Message& question, Message& answer);
  void apply(const Message& question, Message& answer);
  void take_answer(const Message& answer);

  [[nodiscard]] std::string read_violation(const std::vector<std::size_t>& asked) const;

  const Scope* scope_;
  Records* records_;
  std::vector<Owner> owners_;
  std::vector<Op> ops_;
  std::vector<Message> flight_;  // messages that were sent and have not arrived, sorted
  std::array<Round, rounds_most> rounds_;
  Records::Id context_ = 0;  // the context that the client got last
  Ops context_known_ = 0;
  Answer read_;  // the first answer of a read that still waits for a second one
  Snapshot snapshot_;
  std::uint8_t reads_ = 0;
  std::uint8_t doubled_ = 0;
  std::uint8_t timeouts_ = 0;
  std::uint8_t restores_ = 0;
  std::uint8_t wipes_ = 0;
  // An owner that never lost data was emptied, because it missed a purge.
  bool was_one_behind_ = false;
};

}  // namespace coterie::explore
