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

struct Rpc {
  enum class Kind : std::uint8_t {
    lock,     ///< takes a lock, and returns a ReadEntry
    look,     ///< returns a ReadEntry without taking a lock
    recheck,  ///< returns a ReadEntry without its records
    pages,    ///< returns further pages of a ReadEntry, or nothing if the register has changed
    unlock,   ///< applies a transaction's writes, and removes its lock
    /// Asks a home about a lock, and makes sure that its transaction cannot commit later. Returns
    /// the arguments for `unlock`, or nothing if the asker shall wait.
    settle,
    // The RPCs of large changes; see large_rpcs.h. The last two need a request id.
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
using Rpcs = std::vector<Rpc>;

/// Returns the functions, in the order of Rpc::Kind.
[[nodiscard]] std::span<const Function> rpc_functions();
[[nodiscard]] const Function& function_of(Rpc::Kind kind);

/// A register as a transaction has read it. The transaction may also hold its lock.
struct ReadEntry {
  std::uint64_t revision = 0;
  std::uint64_t next_revision = 0;  ///< the revision of the transaction's first write
  /// Set if the register must not grow: its owners' disks are full, or its bucket is.
  std::optional<Error> no_room = {};
  Bytes key;                        ///< the register's stored key
  Bytes record;                     ///< the encoded root, with some pages
  std::map<PageName, Bytes> pages;  ///< the pages that were fetched later
  unsigned fetches = 0;
};
/// The registers that a transaction has borrowed, by partition key.
using ReadSet = std::map<Bytes, ReadEntry, std::less<>>;
/// The registers that a function has missed, each with the pages that it has missed there.
using Needs = std::map<Bytes, std::set<PageName>, std::less<>>;

/// The question that `settle` asks.
struct Doubt {
  BytesView partition_key;  ///< the locked register
  std::uint64_t holder = 0;
  std::uint64_t ticket = 0;
  bool is_urgent = false;  ///< true if an older transaction waits for the lock
};

/// Encodes a ReadEntry of the draft.
[[nodiscard]] Bytes encode_read_entry(Draft& draft, std::uint64_t next_revision, bool has_records);
[[nodiscard]] std::unexpected<Error> malformed_rpc();

[[nodiscard]] Bytes lock_arguments(const RegisterLock& lock);
[[nodiscard]] Bytes pages_arguments(std::uint64_t revision, const std::set<PageName>& pages);
[[nodiscard]] Bytes unlock_arguments(const RegisterDecision& decision);
[[nodiscard]] Bytes settle_arguments(const Doubt& doubt);

/// Returns true if an `unlock` with these arguments writes records. Malformed arguments write none.
[[nodiscard]] bool unlock_has_writes(BytesView arguments);

// These functions return nullopt or false if the bytes are malformed.
[[nodiscard]] std::optional<RegisterLock> read_lock(BytesView arguments);
[[nodiscard]] std::optional<Doubt> read_doubt(BytesView arguments);
[[nodiscard]] std::optional<ReadEntry> decode_read_entry(BytesView answer);
/// Brings an entry up to date with the answer of `lock`, `look`, `recheck` or `pages`. Also returns
/// false if `recheck` has found a change, or if `pages` has brought no new page.
[[nodiscard]] bool update_entry(ReadEntry& known, Rpc::Kind kind, BytesView answer);

}  // namespace coterie::registers
