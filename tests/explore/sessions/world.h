#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/session/memory.h"
#include "node/coordinator/common/parts.h"
#include "node/coordinator/sessions/floors.h"
#include "node/replica/horizons.h"

/// One session, and the owners of two keys that share a partition key. The versions of a key are
/// numbered, and each replaces the one before. For a query, the even ones are deletes. The world
/// uses the production code of the session's memory, of floors and of horizons. It joins them as
/// node/coordinator/reads does.
namespace coterie::explore::sessions {

/// How often each thing may happen.
struct Bounds {
  std::uint8_t keys = 1;
  std::uint8_t own_writes = 0;
  std::uint8_t other_writes = 0;
  std::uint8_t gets = 0;
  std::uint8_t ranges = 0;
  std::uint8_t queries = 0;  ///< each finds no entry of the first key
  std::uint8_t rounds = 0;   ///< each compares the first owner with another one
  std::uint8_t purges = 0;
  std::uint8_t restarts = 0;  ///< of the last owner, with a clock that is an hour behind
  bool has_sites = false;     ///< if true, a fourth owner is alone in a second site
  bool forgets = false;       ///< if true, the session has room for no floor of a key
  bool has_late_receipts = false;
  bool has_two_owners = false;
  /// If true, a get must succeed if it reaches all owners that earlier calls have reached.
  bool checks_progress = false;
};

struct Action {
  enum class Kind : std::uint8_t {
    own_write,
    other_write,
    get,
    range,
    query,
    take_receipt,
    begin_round,
    end_round,
    purge,
    restart
  };
  Kind kind = Kind::get;
  std::uint8_t owner = 0;  ///< the coordinator, or the partner of a round
  std::uint8_t key = 0;
  transition::Places reached = 0;
};
[[nodiscard]] std::string describe(const Action& action);

class World {
 public:
  explicit World(const Bounds& bounds);

  [[nodiscard]] std::vector<Action> actions() const;
  void perform(const Action& action);
  [[nodiscard]] Bytes fingerprint() const;
  [[nodiscard]] std::string violation() const { return violation_; }

 private:
  using Versions = std::array<std::uint8_t, 2>;
  struct Owner {
    Versions versions{};
    Versions purged{};  // a record of this version has no context any more
    replica::Horizons horizons{1};
    bool is_clock_agreed = true;
  };
  struct Round {
    std::uint8_t other = 0;
    replica::Horizons::Round proof;
    Versions own{};
    Versions theirs{};
  };
  /// An answer that the session has not taken yet.
  struct Answer {
    session::Memory::Asked asked;
    session::Receipt receipt;
    Versions shown{};
  };

  [[nodiscard]] std::uint8_t owner_count() const {
    return left_.has_two_owners ? 2 : left_.has_sites ? 4 : 3;
  }
  [[nodiscard]] coordinator::Owners owners_at(std::uint8_t owner) const;
  [[nodiscard]] bool has_owners(const coordinator::Floors& floors,
                                const coordinator::Floors::Found& found, std::uint8_t owner,
                                transition::Places asked) const;
  [[nodiscard]] bool lacks_entries(transition::Places reached) const;
  [[nodiscard]] transition::Groups groups_at(std::uint8_t owner) const;
  [[nodiscard]] coordinator::SessionStanding standing_at(std::uint8_t owner) const;
  [[nodiscard]] coordinator::Now now_at(std::uint8_t owner) const;
  [[nodiscard]] Record record_at(std::uint8_t owner, std::uint8_t key) const;
  void store(std::uint8_t owner, std::uint8_t key, std::uint8_t version);
  void write(const Action& action);
  void read(const Action& action);
  void note_failure(const Action& action);
  void query(const Action& action);
  void answer(Answer answer, bool may_be_late);
  void take(const Answer& answer);
  void begin_round(std::uint8_t other);
  void end_round();

  Bounds left_;
  std::array<Owner, 4> owners_;
  session::Memory memory_;
  std::optional<Round> round_;
  std::optional<Answer> late_;
  Versions newest_{};
  Versions seen_{};                 // the newest versions that the session has read or written
  std::uint8_t gone_ = 0;           // the newest delete of the first key that a query has met
  transition::Places reached_ = 0;  // by any call of the session; only with `checks_progress`
  bool has_seen_minority_ = false;
  std::uint64_t time_ms_ = 10'000'000;
  Bytes horizon_calls_;  // stands for the state of all Horizons
  std::string violation_;
};

}  // namespace coterie::explore::sessions
