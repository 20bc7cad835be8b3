#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace coterie::explore::register_indexes {

/// The value of the only record. The query asks for `match`.
enum class Term : std::uint8_t { absent, match, other };

struct Leaf {
  std::uint8_t version = 0;
  Term term = Term::absent;
  std::uint8_t revision = 0;

  auto operator<=>(const Leaf&) const = default;
};

/// The contents of a proposal. The record lies in one of two leaves.
struct Root {
  enum class Lock : std::uint8_t { not_yet, held, over };

  std::uint8_t revision = 0;
  Lock lock = Lock::not_yet;
  std::uint8_t last_version = 0;
  std::array<bool, 2> holds = {};
  std::array<Leaf, 2> leaves = {};

  [[nodiscard]] std::size_t place() const { return leaves[1].term == Term::absent ? 0 : 1; }
  [[nodiscard]] const Leaf& record() const { return leaves.at(place()); }
  auto operator<=>(const Root&) const = default;
};

/// Something that happens to one copy.
struct Event {
  enum class Kind : std::uint8_t { accept, store_leaf, step, restart, lose, begin_read, end_read };

  Kind kind = Kind::step;
  Root root = {};         ///< for end_read: what the read has found
  std::uint8_t leaf = 0;  ///< of `root`

  auto operator<=>(const Event&) const = default;
};

/// What the rest of the world can see of a copy.
struct Outside {
  bool is_built = false;
  bool builds_root_next = false;
  bool names_record = false;
  bool has_mark = false;
  bool has_suspects = false;
  bool is_reading = false;
};

/// Numbers the states of one owner's copy, with the product's entries, builds and eraser in it. A
/// store cannot be copied, so each state is made by repeating the events that lead to it.
class Copies {
 public:
  using Id = std::uint32_t;
  /// The copy with this id is empty, and has built the index.
  static constexpr Id first = 0;

  struct Layout {
    bool has_pages = false;      ///< if false, the record lies in the root
    bool splits_builds = false;  ///< a build takes one step for the root, and one for each leaf
  };

  explicit Copies(Layout layout);
  [[nodiscard]] Id after(Id before, const Event& event);
  [[nodiscard]] const Outside& at(Id id) const { return states_[id].outside; }

 private:
  struct State {
    Outside outside;
    std::vector<Event> events;
  };

  [[nodiscard]] Id id_after(std::vector<Event> events);

  Layout layout_;
  std::vector<State> states_;
  std::map<Bytes, Id> ids_;
  std::map<std::pair<Id, Event>, Id> followers_;
};

}  // namespace coterie::explore::register_indexes
