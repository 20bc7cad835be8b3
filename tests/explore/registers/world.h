#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "node/registers/ballot_names.h"
#include "node/registers/proposer.h"
#include "node/replica/partition_copy.h"
#include "node/replica/register_votes.h"

namespace coterie::explore::registers {

inline constexpr std::size_t coordinators = 2;
inline const Bytes key = "the key";

/// What a client does at a coordinator. A small letter is appended to the value. A capital letter
/// is put if there is no value yet. '-' deletes the record, and '?' reads it.
struct Plan {
  std::uint8_t coordinator = 0;
  char letter = '?';
  /// The index of the plan that must have been answered before, or that this one retries.
  int after = -1;
  int retries = -1;
  /// The index of the plan of the same client whose answer it has got. Nodes may forget that one.
  int next_of = -1;
};

/// What may happen, and how often.
struct Scope {
  std::vector<Plan> plans;
  std::size_t rounds = 2;        // rounds of each coordinator
  std::size_t extra_rounds = 0;  // further rounds of coordinator 0
  std::size_t copies = 0;        // how often an owner takes the register of another one
  bool has_purge = false;        // a purge round erases the register once it is empty
  bool begins_removed = false;   // all owners hold a register without records at the begin
  /// The ring gets a new configuration. With `replaces`, node 3 takes the place of node 2.
  bool has_change = false;
  bool replaces = false;
  /// Owner 1 forgets everything, and is refilled from the two others.
  bool has_loss = false;
  /// Coordinator 0 may start anew once. It forgets its calls, but its requests may still arrive.
  bool has_restart = false;
  /// Coordinator 0 may give up a round although no owner has refused it.
  bool has_time_outs = false;
  /// Later rounds use ballots with a lead, and every other round gives way to a rival's lead.
  bool has_leads = false;
  /// If set, all owners begin with a register that coordinator 0 has changed last.
  bool begins_leased = false;
  /// Each change writes a second record too, and each record lies in a page of its own.
  bool has_pages = false;
  /// The owners before and after a resize, as bits for the nodes 0 to 2. Both are 0 without one.
  transition::Places from = 0;
  transition::Places to = 0;
  /// A mistake that the explorer must find: a stream leaves out a register that a promise forbids.
  bool skips_outbid = false;
  /// Another such mistake: a refilled owner votes in the next configuration without catching up.
  bool skips_catch_up = false;
};

struct Action {
  enum class Act : std::uint8_t {
    submit,
    begin,
    deliver,
    copy,
    purge,
    advance,
    adopt,
    lose,
    restart,
    time_out,
    stream,
    catch_up
  };
  Act act = Act::begin;
  std::uint8_t who = 0;
  std::uint8_t from = 0;
  std::string what;  // for people
};

[[nodiscard]] std::string describe(const Action& action);

/// The owners of one register, two coordinators and their requests. A request may be delivered at
/// any time or never, and its answer arrives at once: a late answer has the same effects as an
/// earlier one with later consequences. The owners' votes and the coordinators' decisions are the
/// production code.
class World {
 public:
  explicit World(const Scope& scope);

  [[nodiscard]] std::vector<Action> actions() const;
  void perform(const Action& action);
  [[nodiscard]] Bytes fingerprint() const;
  /// Says what is wrong with the answers that clients got: changes must be seen by all calls that
  /// begin after them, must happen once, and all clients must see them in one order.
  [[nodiscard]] std::string violation() const { return violation_; }

 private:
  struct Owner {
    replica::PartitionCopy copy;
    std::optional<Bytes> record;
    bool has_lost = false;            // it has forgotten its register, and was not refilled yet
    std::uint8_t refilled_from = 0;   // since then: a bit for each owner
    std::uint8_t caught_up_with = 0;  // a bit for each owner
    // It has forgotten promises of configurations up to this one.
    std::uint64_t mute_through = 0;
    std::map<Bytes, Bytes> pages;
  };
  struct Request {
    std::uint8_t coordinator = 0;
    std::uint8_t order = 0;  // the number of the coordinator's order
    std::uint8_t to = 0;
    coterie::registers::Orders::Ask ask = coterie::registers::Orders::Ask::nothing;
    Ballot ballot;
    Bytes record;
    std::uint64_t configuration = 0;
    Generation generation;
    Bytes page_key;
    std::size_t page = 0;
  };
  struct Coordinator {
    coterie::registers::Proposer proposer;
    coterie::registers::BallotNames names;
    std::uint8_t configuration = 0;  // index of the configuration that it knows
    std::uint8_t order = 0;
    std::uint8_t rounds = 0;
    bool has_restarted = false;
  };
  struct Client {
    bool has_begun = false;
    bool is_answered = false;
    std::uint64_t seen_revision = 0;  // the highest revision that anybody knew when it began
    Bytes seen;
  };
  struct Seen {
    std::uint64_t revision = 0;
    Bytes value;
  };

  void submit(std::size_t plan);
  void begin(std::size_t coordinator);
  void follow(std::size_t coordinator, coterie::registers::Orders orders);
  void deliver(std::size_t request);
  void copy(std::size_t from, std::size_t to);
  void purge(std::size_t owner);
  void lose(std::size_t owner);
  void catch_up(std::size_t from, std::size_t to);
  void restart();
  void add_failures(std::vector<Action>& out) const;
  void judge(const coterie::registers::Answer& answer);
  void add_streams(std::vector<Action>& out) const;
  void stream(std::size_t from, std::size_t to);
  [[nodiscard]] bool may_advance_resize() const;

  [[nodiscard]] bool may_advance() const;
  [[nodiscard]] bool can_matter(const Request& request) const;
  [[nodiscard]] transition::Groups groups(std::size_t configuration) const;
  [[nodiscard]] std::size_t owners_now() const { return scope_->replaces ? 4 : 3; }
  static bool store_page(Owner& owner, const Bytes& name, BytesView record);
  [[nodiscard]] static Bytes page_of(const Owner& owner, BytesView name);
  void store(Owner& owner, const Result<replica::Merged>& merged, BytesView incoming);

  const Scope* scope_;
  std::vector<Owner> owners_;
  std::vector<Coordinator> coordinators_;
  std::vector<Request> requests_;
  std::vector<Client> clients_;
  std::vector<Seen> seen_;  // the answers so far, ascending by revision
  std::uint8_t configuration_ = 0;
  std::uint8_t copies_ = 0;
  std::uint8_t purge_step_ = 0;  // the owners list, then raise their generation, then erase
  std::uint64_t purged_digest_ = 0;
  std::uint8_t streamed_from_ = 0;  // the sources of node 3: a bit for each owner
  Bytes failed_;                    // the letters of changes that were answered as not applied
  std::array<std::uint8_t, 3> sources_{};  // in a resize: the sources of each node, as bits
  std::string violation_;
};

}  // namespace coterie::explore::registers
