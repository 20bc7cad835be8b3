#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "storage/records/record_counts.h"

namespace coterie {

/// Identifies one attempt to change a register. Attempts are ordered by their ballots. Two
/// coordinators never use the same ballot, and a coordinator never proposes different contents
/// under the same ballot.
struct Ballot {
  /// The partition's configuration when this ballot was created. Votes count only within one
  /// configuration.
  ConfigurationNumber configuration;
  std::uint64_t counter = 0;
  RunId coordinator;  ///< the coordinator's name, which no other run uses

  constexpr auto operator<=>(const Ballot&) const = default;
  [[nodiscard]] constexpr bool is_none() const { return counter == 0; }
  /// Returns the ballot that the coordinator may use next without asking for promises. An owner
  /// that accepts a ballot also promises that ballot's successor.
  [[nodiscard]] constexpr Ballot successor() const {
    return is_none() ? Ballot{} : Ballot{configuration, counter + 1, coordinator};
  }
};

/// One of the records that share a partition key.
struct RegisterEntry {
  BytesView sort_key;
  std::uint64_t revision = 0;  ///< the register's revision after the change that wrote the entry
  /// When the record expires, in wall-clock milliseconds since 1970. 0 means never.
  std::uint64_t expires_ms = 0;
  BytesView value;
  /// If this is not empty, all records whose sort keys start with it expire together with this
  /// record.
  BytesView owns;

  bool operator==(const RegisterEntry&) const = default;
};

/// Names one state of a page of a large register. The version grows when the page changes.
struct PageName {
  std::uint64_t number = 0;
  std::uint64_t version = 0;

  constexpr auto operator<=>(const PageName&) const = default;
};

/// A reference to a child page in a large register's B-tree, with a summary of the records below
/// it.
struct PageLink {
  /// A lower bound for the sort keys in the child's subtree. The first link of a page has no lower
  /// bound.
  BytesView from;
  PageName page;
  std::uint64_t records = 0;
  std::uint64_t expires_ms = 0;  ///< earliest expiry in the child's subtree; 0 if nothing expires
  /// The counts of the subtree. Pages without Register::is_counted are left out.
  RecordCounts counts = {};

  bool operator==(const PageLink&) const = default;
};

/// A changed B-tree page. It stays inside the register's own record until a majority of the owners
/// have stored it as a separate record.
struct HeldPage {
  PageName page;
  BytesView record;  ///< the page as it will be stored

  bool operator==(const HeldPage&) const = default;
};

/// A page that is no longer used. It and the pages below it have yet to be erased.
struct DroppedPage {
  PageName page;
  std::uint8_t height = 0;

  bool operator==(const DroppedPage&) const = default;
};

/// The answer to a change. If the client sends the change again, it gets the same answer, and the
/// change is not executed a second time.
struct RegisterOutcome {
  std::uint64_t number = 0;  ///< the number that the client gave to the change
  std::uint64_t revision = 0;
  BytesView reply;

  bool operator==(const RegisterOutcome&) const = default;
};

/// The state that a register keeps about a client that changed it recently.
struct RegisterClient {
  std::uint64_t id = 0;
  /// The client has received the answers to all its changes up to and including this number. A late
  /// duplicate of such a change must not be executed.
  std::uint64_t answered_through = 0;
  /// The time of the client's last change, by the coordinator's wall clock.
  std::uint64_t time_ms = 0;
  /// The answers to the client's changes with numbers above `answered_through`, in ascending order.
  std::vector<RegisterOutcome> outcomes;

  bool operator==(const RegisterClient&) const = default;
};

/// Reserves a register for a transaction (docs/internals/transactions.md).
struct RegisterLock {
  Bytes home;                ///< the partition key of the register that decides the transaction
  std::uint64_t holder = 0;  ///< a random number that names one attempt of the transaction
  std::uint64_t ticket = 0;  ///< the attempt can commit only while the home's bar is lower
  /// The time at which the transaction began, in milliseconds. The older of two transactions wins.
  std::uint64_t priority = 0;
  /// The revision that the transaction's first write gets. It tells this lock from one that a late
  /// duplicate of the request takes.
  std::uint64_t revision = 0;
  std::uint64_t since_ms = 0;  ///< when the lock was taken, by the coordinator's wall clock
  /// Only for the lock of a large change: pages with higher numbers belong to that change.
  std::optional<std::uint64_t> staged_after = {};

  bool operator==(const RegisterLock&) const = default;
};

/// The writes of a committed transaction to one register. The home keeps them until the lock of
/// that register is known to be gone.
struct RegisterDecision {
  Bytes partition_key;
  std::uint64_t holder = 0;    ///< RegisterLock::holder
  std::uint64_t revision = 0;  ///< RegisterLock::revision
  Bytes writes;

  bool operator==(const RegisterDecision&) const = default;
};

/// The state that transactions keep in a register.
struct TransactionMarks {
  /// No transaction with a ticket up to this number can commit here any more.
  std::uint64_t bar = 0;
  std::optional<RegisterLock> lock;
  std::vector<RegisterDecision> decisions;

  bool operator==(const TransactionMarks&) const = default;
  /// Returns true if a transaction has yet to be finished.
  [[nodiscard]] bool are_pending() const { return lock || !decisions.empty(); }
};

/// All records with one partition key in a linearizable bucket, plus the owner's voting state for
/// them (docs/architecture.md, Linearizable buckets). A register is stored under its partition key
/// and an empty sort key. For a large register, this struct is the root of a B-tree. The other
/// pages are stored in the same format under page_key(), with page_ballot() in place of a ballot.
struct Register {
  /// The highest ballot that the owner has promised. It is left empty (is_none()) unless it is
  /// above accepted.successor(), because an owner that accepts a ballot automatically promises the
  /// next one.
  Ballot promised;
  /// The ballot under which the owner accepted the register's contents. Empty if the owner has
  /// promised a ballot but accepted nothing yet.
  Ballot accepted;
  std::uint64_t revision = 0;          ///< grows with each change
  std::vector<RegisterEntry> entries;  ///< the records, ordered by sort key
  /// The clients that changed the register recently, sorted by id.
  std::vector<RegisterClient> clients;
  /// The number of B-tree levels below this page. If it is not 0, `links` is used instead of
  /// `entries`.
  std::uint8_t height = 0;
  std::vector<PageLink> links;
  std::uint64_t page_counter = 0;  ///< the highest page number or page version assigned so far
  /// Changed pages that stay in this record until a majority of the owners have stored them
  /// separately. Sorted by page number.
  std::vector<HeldPage> held;
  std::vector<DroppedPage> dropped;
  TransactionMarks marks;
  std::uint64_t flushes = 0;  ///< Bucket::flushes at the register's last change
  /// The number of heads, if `height` is not 0 and they have been counted.
  std::optional<std::uint64_t> heads = {};
  /// True if `links` have their counts. In a page, it also says that the link above counts it.
  bool is_counted = false;

  bool operator==(const Register&) const = default;
};

/// The two ballots of a Register, which are all that an owner needs for its votes.
struct RegisterBallots {
  Ballot promised;
  Ballot accepted;
};

/// Returns the stored key for page `number`. `key` is the register's own stored key.
[[nodiscard]] Bytes page_key(BytesView key, std::uint64_t number);
/// Returns the pseudo-ballot that a B-tree page stores in `accepted` to record its version. This
/// ballot has configuration 0, which no real ballot has. Owners do not vote on pages: they keep the
/// highest version.
[[nodiscard]] constexpr Ballot page_ballot(std::uint64_t version) {
  return {.configuration = {}, .counter = version, .coordinator = {}};
}
[[nodiscard]] constexpr bool is_page_ballot(const Ballot& accepted) {
  return !accepted.is_none() && accepted == page_ballot(accepted.counter);
}
[[nodiscard]] inline bool is_page(const Register& value) {
  return is_page_ballot(value.accepted);
}

/// Returns the number of records in a register or page, and in all pages below it.
[[nodiscard]] std::uint64_t records_in(const Register& value);
/// Returns the earliest expiry among the records in a register or page and in all pages below it,
/// or 0 if none expires.
[[nodiscard]] std::uint64_t first_expiry_ms(const Register& value);
/// Returns true if the register has expired records or unused pages. Removing them takes a round of
/// voting among the owners.
[[nodiscard]] bool needs_tidying(const Register& value, std::uint64_t now_ms);

/// Encodes a register as nodes store and send it: a record of kind 1
/// (docs/reference/storage-formats.md). peek_digest() and digest_of_encoded() work on the result.
/// The digest is a hash of `accepted` alone, because all owners that accept a ballot accept the
/// same contents under it.
[[nodiscard]] Bytes encode_register(BytesView key, const Register& value);

/// Decodes a register and verifies its checksum, which also covers `key`. The result points into
/// `bytes`. Errors: corrupt, unsupported_version (also if the record is not a register).
[[nodiscard]] Result<Register> decode_register(BytesView key, BytesView bytes);

/// Checks a register like decode_register(), with the same errors, but keeps only its ballots.
[[nodiscard]] Result<RegisterBallots> check_register(BytesView key, BytesView bytes);

/// Returns an encoded register with another Register::promised. `bytes` must have been checked.
[[nodiscard]] Bytes replace_promise(BytesView key, BytesView bytes, const Ballot& promised);

/// Returns true if the first bytes of a stored record identify it as a register.
[[nodiscard]] bool is_register(BytesView bytes);

}  // namespace coterie
