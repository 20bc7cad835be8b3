#pragma once

#include <compare>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"

namespace coterie {

/// The name of one attempt to change a register. Attempts are ordered by their ballots. Two
/// coordinators never use the same ballot, and a coordinator never uses one ballot for two
/// different contents.
struct Ballot {
  /// The partition's configuration in which the attempt was made. Votes count only within one
  /// configuration.
  ConfigurationNumber configuration;
  std::uint64_t counter = 0;
  RunId coordinator;  ///< the run of the coordinator's process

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
  std::uint64_t revision = 0;    ///< the register's revision after the change that wrote the entry
  std::uint64_t expires_ms = 0;  ///< wall-clock milliseconds since 1970; 0 if it never expires
  BytesView value;
  /// A prefix of sort keys: all records with this prefix expire with this record. Empty for none.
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
  /// No record under this link has a lower sort key. The first link of a page has no such bound.
  BytesView from;
  PageName page;
  std::uint64_t records = 0;
  std::uint64_t expires_ms = 0;  ///< the earliest expiry among the records below; 0 if none expires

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

/// What a register remembers of a client that has changed it lately.
struct RegisterClient {
  std::uint64_t id = 0;
  /// The client has the answers of all its changes through this number. A late duplicate of such a
  /// change must not be executed any more.
  std::uint64_t answered_through = 0;
  /// The time of the client's last change, by the coordinator's wall clock.
  std::uint64_t time_ms = 0;
  /// The answers to the client's changes after `answered_through`, ascending by number.
  std::vector<RegisterOutcome> outcomes;

  bool operator==(const RegisterClient&) const = default;
};

/// All records with one partition key in a linearizable bucket, and what an owner must remember
/// about the votes on them (docs/architecture.md, Linearizable buckets). A register is stored under
/// the key with an empty sort key. A large one is the root of a B-tree. Each other page of the tree
/// is stored in the same format under page_key(), with page_ballot() in place of a ballot.
struct Register {
  /// The highest ballot that the owner has promised. Accepting a ballot already promises its
  /// successor, so this is empty (is_none()) unless it is higher than accepted.successor().
  Ballot promised;
  /// The ballot under which the owner accepted the contents below. Empty if the owner has only
  /// promised.
  Ballot accepted;
  std::uint64_t revision = 0;           ///< grows with each change
  std::vector<RegisterEntry> entries;   ///< ascending by sort key
  std::vector<RegisterClient> clients;  ///< ascending by id
  /// The number of B-tree levels below this page. If it is not 0, `links` is used instead of
  /// `entries`.
  std::uint8_t height = 0;
  std::vector<PageLink> links;
  std::uint64_t page_counter = 0;  ///< the highest number or version that was given to a page
  std::vector<HeldPage> held;      ///< ascending by number
  std::vector<DroppedPage> dropped;

  bool operator==(const Register&) const = default;
};

/// Returns the stored key for page `number`. `key` is the register's own stored key.
[[nodiscard]] Bytes page_key(BytesView key, std::uint64_t number);
/// Returns the ballot that a B-tree page stores in `accepted`, which only carries the page's
/// version. Its configuration is 0, which no real ballot has. Owners do not vote on pages: they
/// keep the highest version.
[[nodiscard]] constexpr Ballot page_ballot(std::uint64_t version) {
  return {.configuration = {}, .counter = version, .coordinator = {}};
}
[[nodiscard]] inline bool is_page(const Register& value) {
  return !value.accepted.is_none() && value.accepted == page_ballot(value.accepted.counter);
}

/// Returns the number of records in a register or page, and in all pages below it.
[[nodiscard]] std::uint64_t records_in(const Register& value);
/// Returns the earliest expiry among the records that records_in() counts, or 0 if none expires.
[[nodiscard]] std::uint64_t first_expiry_ms(const Register& value);
/// Returns true if the register has expired records or unused pages. A round of votes removes them.
[[nodiscard]] bool needs_tidying(const Register& value, std::uint64_t now_ms);

/// Encodes a register as nodes store and send it: a record of kind 1 (docs/storage-formats.md).
/// peek_digest() and digest_of_encoded() work on the result. The digest is a hash of `accepted`
/// alone, because all owners that accept a ballot accept the same contents under it.
[[nodiscard]] Bytes encode_register(BytesView key, const Register& value);

/// Decodes a register and verifies its checksum, of which `key` is a part. The result points into
/// `bytes`. Errors: corrupt, unsupported_version (also for a record of another kind).
[[nodiscard]] Result<Register> decode_register(BytesView key, BytesView bytes);

/// Returns true if the bytes of a stored record begin like those of a register.
[[nodiscard]] bool is_register(BytesView bytes);

}  // namespace coterie
