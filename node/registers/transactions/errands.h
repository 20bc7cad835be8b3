#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "node/registers/functions.h"

/// The calls that the coordinator of one register makes on another, and the functions that they
/// run. They may be repeated, so they need no request id.
namespace coterie::registers {

struct Errand {
  enum class Kind : std::uint8_t {
    lock,     ///< takes a lock, and returns a Sight
    look,     ///< returns a Sight without taking a lock
    recheck,  ///< returns a Sight without its records
    pages,    ///< returns further pages of a Sight, or nothing if the register has changed
    unlock,   ///< applies a transaction's writes, and removes its lock
    /// Asks a home about a lock, and makes sure that its transaction cannot commit later. Returns
    /// the arguments for `unlock`, or nothing if the asker shall wait.
    settle,
    // The errands of large changes; see large_errands.h. The last two need a request id.
    large_lock,
    renew,
    store,
    commit,
  };
  Kind kind = Kind::lock;
  Bytes partition_key;  ///< the register to call, in the same bucket
  std::uint64_t holder = 0;
  Bytes arguments = {};
};
using Errands = std::vector<Errand>;

/// Returns the functions, in the order of Errand::Kind.
[[nodiscard]] std::span<const Function> errand_functions();
[[nodiscard]] const Function& function_of(Errand::Kind kind);

/// A register as a transaction has borrowed it.
struct Sight {
  std::uint64_t revision = 0;
  std::uint64_t next_revision = 0;  ///< the revision of the transaction's first write
  /// Set if the register must not grow: its owners' disks are full, or its bucket is.
  std::optional<Error> no_room = {};
  Bytes key;                        ///< the register's stored key
  Bytes record;                     ///< the encoded root, with some pages
  std::map<PageName, Bytes> pages;  ///< the pages that were fetched later
  unsigned fetches = 0;
};
using Sights = std::map<Bytes, Sight, std::less<>>;
/// The registers that a function has missed, each with the pages that it has missed there.
using Needs = std::map<Bytes, std::set<PageName>, std::less<>>;

/// The question that `settle` asks.
struct Doubt {
  BytesView partition_key;  ///< the locked register
  std::uint64_t holder = 0;
  std::uint64_t ticket = 0;
  bool is_urgent = false;  ///< true if an older transaction waits for the lock
};

/// Encodes a Sight of the draft.
[[nodiscard]] Bytes sight_of(Draft& draft, std::uint64_t next_revision, bool has_records);
[[nodiscard]] std::unexpected<Error> malformed_errand();

[[nodiscard]] Bytes lock_arguments(const RegisterLock& lock);
[[nodiscard]] Bytes pages_arguments(std::uint64_t revision, const std::set<PageName>& pages);
[[nodiscard]] Bytes unlock_arguments(const RegisterDecision& decision);
[[nodiscard]] Bytes settle_arguments(const Doubt& doubt);

// These functions return nullopt or false if the bytes are malformed.
[[nodiscard]] std::optional<RegisterLock> read_lock(BytesView arguments);
[[nodiscard]] std::optional<Doubt> read_doubt(BytesView arguments);
[[nodiscard]] std::optional<Sight> read_sight(BytesView answer);
/// Adds the answer of `pages` to a sight. Also returns false if it has no new page.
[[nodiscard]] bool read_pages(BytesView answer, Sight& sight);

}  // namespace coterie::registers
