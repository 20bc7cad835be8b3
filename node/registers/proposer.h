#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "node/registers/calls.h"
#include "node/registers/page_traffic.h"
#include "ring/transition/place_quorum.h"
#include "storage/records/register.h"

namespace coterie::registers {

/// The inputs of one attempt: what the coordinator currently knows about the partition, and the
/// coordinator's own copy of the register.
struct Situation {
  ConfigurationNumber configuration;
  transition::Groups groups;
  /// New ballot counters and revisions must be above this number, so that a re-created register
  /// never reuses those of a purged one. See replica::register_floor().
  std::uint64_t floor = 0;
  WallTime now;
  /// This node's copy of the register, encoded. Empty if it is missing or cannot be read.
  Bytes local;
  RunId name;  ///< the coordinator's current name for this register; see BallotNames
  /// If false, each change asks for promises first.
  bool may_skip_promises = true;
  /// If false, `now` does not tell how long a client has been silent.
  bool is_clock_steady = true;
  /// If true, no client is forgotten, not even to make room.
  bool has_clock_jumped = false;
  /// If false, `now` has not been compared with another clock. Nothing is proposed to other owners.
  bool is_clock_verified = true;
  /// Returns the record that this node has stored under the key of a page, or empty bytes.
  std::function<Bytes(BytesView key)> stored_page;
  std::size_t page_bytes = limits::register_page_bytes;
  std::size_t held_bytes = limits::register_held_bytes;
  /// How many counters a new ballot skips. Rivals wait for a ballot with such a lead.
  std::uint64_t lead = 0;
  /// If set, the owners' disks are full. Calls that would add data then fail with this error.
  std::optional<Error> no_room{};
  /// If set, the bucket is at its size limit, and such calls fail with this error.
  std::optional<Error> bucket_full{};
  FlushState flush = {};  ///< its step must be even
};

/// What the caller must do after an event.
struct Orders {
  enum class Ask : std::uint8_t {
    nothing,
    read,     ///< ask all owners, this node included, for the digest of their register
    prepare,  ///< ask all owners, this node included, to promise `ballot`
    accept,   ///< ask all owners, this node included, to accept `record`
    fetch,    ///< ask all owners, this node included, to send each of `pages`
    store,    ///< ask all owners, this node included, to store each of `pages`
    rest,     ///< call begin() again after a short random pause
  };
  Ask ask = Ask::nothing;
  Ballot ballot;
  Bytes record;
  std::vector<PageOrder> pages;
  std::vector<Answer> answers;
  std::uint32_t expired = 0;  ///< the expired records that a chosen change has removed
};

/// Runs the consensus protocol for one register on behalf of one coordinator. It does no I/O: each
/// function takes an event and returns what to do. Pending client calls are handled as one batch.
///
/// A change takes two round trips: a majority of the owners promises a ballot, then accepts the new
/// contents under it. The change is then *chosen*. After that, the same coordinator may use the
/// next ballot without asking for promises, so further changes take one round trip. A read takes
/// one round trip if the owners agree. Otherwise it first completes any change that another
/// coordinator has left unfinished.
///
/// In a large register, changed pages are at first embedded in the contents (*held* pages). Once
/// contents with many held pages are chosen, a majority stores these pages as separate records.
/// Later contents no longer embed them.
class Proposer {
 public:
  Proposer(const RecordRoles& roles, Bytes key, Calls calls = {})
      : roles_(&roles), key_(std::move(key)), calls_(std::move(calls)) {}

  void add(Call call) { calls_.add(std::move(call)); }
  /// Forgets a call whose deadline has passed. Returns true if the call may have been executed, or
  /// may still be executed.
  bool drop(RequestNumber request) { return calls_.drop(request); }

  /// Returns the calls, so that the caller can run their RPCs.
  [[nodiscard]] Calls& calls() { return calls_; }

  /// Begins an attempt to serve all pending client calls. Requires is_idle().
  [[nodiscard]] Orders begin(Situation situation);
  /// Handles the digest that an owner has sent of its register, and returns what the caller must do
  /// next. `place` is the index of the owner's bit in Situation::groups. Pass only replies to the
  /// latest `Orders` to the on_ functions; the caller must drop older replies.
  [[nodiscard]] Orders on_read(std::size_t place, std::uint64_t digest);
  /// Counts an owner's promise for the current ballot. `record` is the owner's register, or empty
  /// if the owner has none.
  [[nodiscard]] Orders on_promise(std::size_t place, BytesView record);
  /// Counts an owner's vote: the owner has accepted the register's proposed contents.
  [[nodiscard]] Orders on_accepted(std::size_t place);
  /// Notes that this node's own copy holds the proposed contents, even if they are not durable yet.
  void on_kept() { is_kept_ = true; }
  /// Handles an owner's answer to a fetch. `record` is its copy of the page Orders::pages[index].
  [[nodiscard]] Orders on_page(std::size_t place, std::size_t index, BytesView record);
  /// Counts an owner's acknowledgement that it has stored the page Orders::pages[index].
  [[nodiscard]] Orders on_stored(std::size_t place, std::size_t index);
  /// Handles an owner that refused a request or did not reply. If the owner reported having
  /// promised a higher ballot, pass that ballot as `promised`.
  [[nodiscard]] Orders on_refused(std::size_t place, const Ballot& promised = {});

  /// Aborts the current attempt. Its client calls are retried in the next attempt. Call this when
  /// the ring has changed or the attempt has timed out.
  [[nodiscard]] Orders give_up();
  /// Takes back an order to prepare that the caller has not carried out, and ends the attempt.
  void withdraw();
  /// Makes the next attempt go on with the cleanup that give_up() has ended.
  void resume_tidying() { is_tidying_ = true; }
  [[nodiscard]] const transition::PlaceQuorum& quorum() const { return quorum_; }
  /// Returns true if the other owners of the last attempt are a quorum.
  [[nodiscard]] bool can_do_without(transition::Places owners) const {
    return quorum_.is_reachable_without(owners);
  }

  /// Returns true if no attempt to read or change the register is in progress.
  [[nodiscard]] bool is_idle() const { return phase_ == Phase::idle; }
  /// Returns true if client calls can go on, or if a cleanup of the register's records or pages
  /// is unfinished.
  [[nodiscard]] bool has_work() const { return calls_.has_work() || is_tidying_; }
  /// Returns true if the last attempt has proposed contents that may not be chosen, or that this
  /// node's copy lacks. The coordinator must then call BallotNames::retire() before the next
  /// begin() for this key, even if it destroys this Proposer.
  [[nodiscard]] bool is_in_doubt() const;
  /// Returns the name in the ballot that this node's copy had promised at begin(), if that ballot
  /// has a lead. Its coordinator has lost a round, and is about to propose.
  [[nodiscard]] std::optional<RunId> leader() const { return leader_; }
  /// Returns a compact encoding of this proposer's state. Proposers with equal fingerprints behave
  /// identically from now on. Tests that explore all states use it to skip states already visited.
  [[nodiscard]] Bytes fingerprint() const;

 private:
  enum class Phase : std::uint8_t { idle, reading, preparing, fetching, accepting, storing };

  /// How certain the proposer is that it executes client calls against the register's newest
  /// contents.
  enum class Basis : std::uint8_t {
    guessed,  ///< the contents come from this node's copy; other owners may have newer ones
    /// The contents come from this node's copy, and their ballot has the current name. The
    /// coordinator may therefore use the next ballot without asking for promises. Owners with newer
    /// contents will refuse that ballot.
    leased,
    read,    ///< a majority of the owners has these contents, so they are decided
    agreed,  ///< a majority of the owners has these contents and has promised the ballot
    /// The contents are the newest that the owners sent with their promises. A majority may not
    /// have accepted them yet.
    promised,
  };

  /// The result of a run of the calls, ready to be sent to the owners.
  struct Proposal {
    Ballot base;  ///< the ballot of the contents on which the calls have run
    std::uint32_t expired = 0;
    Bytes record = {};
    std::optional<PageStoring> storing = {};
  };

  [[nodiscard]] Orders decide(Basis basis);
  [[nodiscard]] Orders decide(Basis basis, Register&& base);
  [[nodiscard]] Orders read(bool has_answers);
  [[nodiscard]] Orders prepare();
  void make_proposal(Draft& draft);
  [[nodiscard]] bool has_proposal() const { return proposal_ && calls_.is_last_run_current(); }
  [[nodiscard]] Orders propose();
  [[nodiscard]] Orders after_fetch(PageFetch::State state);
  [[nodiscard]] Orders store();
  [[nodiscard]] Orders finish();
  [[nodiscard]] Result<Bytes> page(const PageName& name) const;
  void await(Phase phase);
  [[nodiscard]] bool take_answer(std::size_t place);

  const RecordRoles* roles_;
  Bytes key_;
  Calls calls_;
  Phase phase_ = Phase::idle;
  Situation situation_;  // The inputs of the current attempt, as passed to begin().
  transition::PlaceQuorum quorum_;
  Ballot ballot_;
  std::uint64_t highest_ = 0;  // the highest ballot counter that this proposer has heard of
  transition::Places answered_ = 0;
  transition::Places refused_ = 0;
  // The register contents against which client calls are executed, and the ballot under which these
  // contents were accepted.
  Bytes base_;
  Ballot base_ballot_;
  Basis basis_ = Basis::guessed;
  // True if the client calls have already been executed against the register contents in base_.
  // Their replies can be sent once the owners confirm that these contents are the newest.
  bool has_answers_ = false;
  // The proposal that waits for the promises of the current ballot. It is dropped if they show
  // other contents, or if the calls change meanwhile.
  std::optional<Proposal> proposal_;
  PageFetch fetch_;
  // The changed pages that the owners must store as separate records after they accept the
  // proposal, and how far that work has come. Empty if there are no such pages.
  std::optional<PageStoring> storing_;
  // A majority of the owners has stored the pages up to this version as separate records.
  std::uint64_t stored_through_ = 0;
  // True while the cleanup of the register's records or pages is unfinished. The proposer then
  // proposes another change, even if no client call modifies anything.
  bool is_tidying_ = false;
  // What has become of this attempt's proposal.
  bool has_proposed_ = false;
  bool is_chosen_ = false;
  bool is_kept_ = false;
  std::optional<RunId> leader_;
  std::uint32_t expired_ = 0;  // the expired records that the proposal removes
};

}  // namespace coterie::registers
