#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

/// A history is what the clients of a run have asked and heard. The checks know nothing else.
namespace coterie::bench::verify {

/// Microseconds on the monotonic clock of the clients, since the run began.
using Micros = std::int64_t;
/// Each write of a key has another value, so a read tells which writes it has seen.
using Value = std::int64_t;
/// Stands for bytes that no client can have written to this key.
inline constexpr Value foreign_value = std::numeric_limits<Value>::min();

/// A run ends early when its history has this size, which takes about 1 GB of memory.
inline constexpr std::size_t operations_most = 10'000'000;
/// The checks of one key take quadratic time. Clients move on to new keys long before this limit.
inline constexpr std::size_t operations_per_key_most = 20'000;
/// A counter gets the amounts 1, 10, 100 and so on, so each digit of a count belongs to one
/// addition. A bank uses the same amounts for its transfers.
inline constexpr std::size_t amounts_per_key = 18;
inline constexpr std::size_t accounts_per_bank = 5;
/// The keys of a group have one partition key. A range or a query reads one group.
inline constexpr std::uint32_t keys_per_group = 4;

enum class Workload : std::uint8_t {
  siblings,
  counters,
  sets,
  linearizable,
  bank,
  sessions,
  indexes,
  staleness,
  deletes,
  orders
};
inline constexpr std::array<std::string_view, 10> workload_names{
    "siblings", "counters", "sets",      "linearizable", "bank",
    "sessions", "indexes",  "staleness", "deletes",      "orders"};

/// Each action says what the fields of its Operation mean.
enum class Action : std::uint8_t {
  read,      ///< has returned `values`: siblings, members, a count, or the balances of a bank
  write,     ///< puts `value`, which has the tag `argument`, in place of `values`
  remove,    ///< deletes `values`; `value` only names it. If `argument` is 1, it has a condition
  swap,      ///< puts `value` if the key has `argument`; if declined, it has found `values`
  add,       ///< adds `value`, and has returned the count in `values`
  transfer,  ///< moves `value` from the account values[0] to the account values[1]
  remove_range,  ///< deletes the group that begins at `key`; `value` only names the operation
  range,         ///< has found the keys in `values`, in the group that begins at `key`
  query,         ///< like a range, but by the tag `argument`
  result         ///< like a read: what a range, or a query for `argument`, has shown of one key
};
inline constexpr std::array<std::string_view, 10> action_names{
    "read",     "write",        "remove", "swap",  "add",
    "transfer", "remove_range", "range",  "query", "result"};

/// Where a client has sent a request.
enum class Route : std::uint8_t {
  native,
  http,        ///< the request has no single partition key, so it has no owners
  http_owner,  ///< the HTTP port of an owner of the key
  http_other   ///< the HTTP port of a node that must pass the request on
};
inline constexpr std::array<std::string_view, 4> route_names{"native", "http", "http_owner",
                                                             "http_other"};

/// The R of a read or the W of a write, in the workload `deletes`.
enum class Reach : std::uint8_t { usual, one, all };
inline constexpr std::array<std::string_view, 3> reach_names{"usual", "one", "all"};

enum class Outcome : std::uint8_t {
  ok,
  declined,  ///< a swap has found another value, or a removal has found no member
  failed,    ///< the operation must never take effect
  unknown    ///< the write may take effect at any time after its start, or never
};
inline constexpr std::array<std::string_view, 4> outcome_names{"ok", "declined", "failed",
                                                               "unknown"};

enum class FaultKind : std::uint8_t { kill, freeze, cut, join, remove };
inline constexpr std::array<std::string_view, 5> fault_names{"kill", "freeze", "cut", "join",
                                                             "remove"};

template <class Enum, std::size_t count>
[[nodiscard]] std::string name_in(const std::array<std::string_view, count>& names, Enum value) {
  return std::string(names[static_cast<std::size_t>(value)]);
}

struct Operation {
  Action action = Action::read;
  Outcome outcome = Outcome::ok;
  ErrorCode error = ErrorCode::internal;  ///< only for `failed` and `unknown`
  bool is_weak = false;                   ///< the write had fewer owners than the bucket's W
  bool is_final = false;                  ///< the read came after all writes
  bool lacks_context = false;             ///< the write or remove replaces all that the key has
  Route route = Route::native;
  Reach reach = Reach::usual;
  std::uint16_t part = 0;    ///< an index into History::parts
  std::uint32_t client = 0;  ///< in the workload `sessions`, the session
  std::uint32_t key = 0;
  Micros start = 0;
  Micros end = 0;
  Value value = 0;
  Value argument = 0;
  std::vector<Value> values{};

  [[nodiscard]] bool is_write() const { return action > Action::read && action < Action::range; }
  [[nodiscard]] bool is_ok() const { return outcome == Outcome::ok; }
  [[nodiscard]] bool has_error() const { return outcome >= Outcome::failed; }
  [[nodiscard]] bool is_delete() const {
    return action == Action::remove || action == Action::remove_range;
  }
  [[nodiscard]] bool may_take_effect() const {
    // The HTTP port may repeat a removal. The second attempt then finds no member.
    if (outcome == Outcome::declined)
      return action == Action::remove && route != Route::native && argument == 0;
    return is_write() && outcome != Outcome::failed;
  }
  /// Returns true if `values` is the state of the key.
  [[nodiscard]] bool shows_key() const {
    return is_ok() && (action == Action::read || action == Action::result);
  }
  bool operator==(const Operation&) const = default;
};

/// Operations in the order of their starts.
using Operations = std::span<const Operation* const>;

/// A workload has one part, or one for each kind of bucket or pair of quorums. Each part has its
/// own keys.
struct Part {
  Workload workload = Workload::siblings;
  std::string variant{};  ///< such as "lww" or "1/2"
  bool is_last_write_wins = false;
  bool may_be_stale = false;  ///< its quorums need not overlap
  std::string first_error{};
  /// Under last write wins, two writes have a known order if they are further apart than this.
  Micros clock_error = 0;

  [[nodiscard]] std::string name() const {
    return name_in(workload_names, workload) + (variant.empty() ? "" : " " + variant);
  }
  [[nodiscard]] bool is_about_queries() const {
    return workload == Workload::indexes || workload == Workload::orders;
  }
  /// Returns true if each written key must be read once more at the end.
  [[nodiscard]] bool needs_final_reads() const {
    return workload != Workload::sessions && workload != Workload::staleness;
  }
  bool operator==(const Part&) const = default;
};

struct Fault {
  FaultKind kind = FaultKind::kill;
  std::string nodes{};
  Micros start = 0;
  Micros end = 0;
  bool is_aimed = false;  ///< it was timed to meet certain requests

  [[nodiscard]] bool changes_ring() const {
    return kind == FaultKind::join || kind == FaultKind::remove;
  }
  bool operator==(const Fault&) const = default;
};

/// A node of a local cluster has exited by itself.
struct NodeExit {
  Micros at = 0;
  std::string text{};

  bool operator==(const NodeExit&) const = default;
};

struct History {
  std::uint64_t seed = 0;
  Micros duration = 0;  ///< without the final reads
  std::vector<Part> parts{};
  std::deque<Operation> operations{};
  std::vector<Fault> faults{};
  std::vector<NodeExit> exits{};
  /// What has kept the run from doing all that was asked. Such a run does not pass.
  std::vector<std::string> troubles{};

  bool operator==(const History&) const = default;
};

}  // namespace coterie::bench::verify
