#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/index/model.h"

/// A world with three owners of one partition, and a node that may replace the first owner. Each
/// write reaches exactly two owners. In each state, the world runs all its queries with each owner
/// away in turn, and compares the results with those of gets.
///
/// The entries, builds, queries and the choice of owners are the product's code (node/index). Gets
/// and the stages of a change of owners have their own explorers, so they are correct here.
namespace coterie::explore::indexes {

namespace rig = index::rig;

/// A value that clients write.
struct Written {
  std::string name;
  std::vector<Bytes> siblings = {};  ///< empty for a delete
  rig::Fields fields = {};           ///< if the sibling is JSON
};

struct Scope {
  Resolver resolver = Resolver::siblings;
  std::vector<std::string> fields = {"a"};
  std::vector<Written> values;
  std::vector<rig::Question> questions;
  std::size_t keys = 2;
  std::size_t writes = 2;
  bool has_concurrency = false;  ///< a write may also have seen nothing, or only the last write
  /// So many owners learn of the index late, build it in steps, restart and lose entries. The
  /// others have built it.
  std::size_t builders = 0;
  bool has_scrubs = false;
  bool has_drop = false;  ///< the index is dropped, and created again for the field "b"
  bool has_handover = false;
};

/// Something that happens to one copy.
struct Event {
  enum class Kind : std::uint8_t { merge, erase, learn, step, restart, lose, scrub };
  Kind kind = Kind::step;
  std::size_t which = 0;  ///< a key or an epoch
  Bytes record = {};

  auto operator<=>(const Event&) const = default;
};

/// Numbers the states of a copy, because a store cannot be copied. It makes each state once, by
/// repeating the events that lead to it.
class Copies {
 public:
  using Id = std::size_t;

  explicit Copies(Scope of);
  [[nodiscard]] Id after(Id before, const Event& event);
  [[nodiscard]] rig::Copy& at(Id id) { return *states_[id].copy; }

  const Scope scope;
  std::vector<rig::SharedEpoch> epochs;  ///< the first one has no index
  rig::SharedEpoch after_handover;
  std::vector<Bytes> keys;
  rig::Truth truth;  ///< of the state that is being checked
  rig::Asker asker{truth};

 private:
  struct State {
    std::unique_ptr<rig::Copy> copy;
    std::vector<Event> events;
  };

  [[nodiscard]] Id id_after(std::vector<Event> events);
  void apply(rig::Copy& copy, const Event& event) const;

  std::deque<State> states_;
  std::map<Bytes, Id> ids_;
  std::map<std::pair<Id, Event>, Id> followers_;
};

struct Action {
  enum class Kind : std::uint8_t { write, event, hand_over, catch_up };
  enum class Seen : std::uint8_t { all, nothing, last_write };
  Kind kind = Kind::write;
  std::size_t node = 0;  ///< for a write and a handover: the node that misses it
  std::size_t key = 0;
  const Written* value = nullptr;
  Seen seen = Seen::all;
  Event event = {};
};

[[nodiscard]] std::string describe(const Action& action);

class World {
 public:
  explicit World(Scope scope);

  [[nodiscard]] std::vector<Action> actions() const;
  void perform(const Action& action);
  [[nodiscard]] Bytes fingerprint() const;
  [[nodiscard]] std::string violation() const;

 private:
  /// What the coordinator of a query knows, and the node that it cannot reach.
  struct View {
    const Epoch& epoch;
    bool knows_handover = false;
    std::size_t away = 0;
  };

  [[nodiscard]] static std::array<std::size_t, 3> owners(bool is_after_handover);
  void add_writes(std::vector<Action>& out) const;
  void add_events(std::size_t node, std::vector<Action>& out) const;
  void apply(std::size_t node, const Event& event);
  void write(const Action& action);
  void learn_handover(std::size_t node);
  [[nodiscard]] Result<index::Candidates> gather(const View& view,
                                                 const wire::IndexScan& scan) const;
  [[nodiscard]] bool must_answer(const View& view) const;
  [[nodiscard]] std::string violation_in(const View& view) const;

  std::shared_ptr<Copies> copies_;
  std::array<Copies::Id, 4> nodes_{};
  std::array<bool, 4> knows_handover_{};
  std::vector<Bytes> records_;      // for each key: the merge of all writes
  std::vector<Bytes> last_writes_;  // for each key
  std::size_t writes_ = 0;
};

}  // namespace coterie::explore::indexes
