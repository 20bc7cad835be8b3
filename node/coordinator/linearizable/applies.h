#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "node/coordinator/common/parts.h"
#include "node/coordinator/linearizable/clock_jumps.h"
#include "node/coordinator/linearizable/full_owners.h"
#include "node/coordinator/linearizable/read_partners.h"
#include "node/coordinator/linearizable/watches.h"
#include "node/registers/ballot_names.h"
#include "node/registers/proposer.h"
#include "node/registers/rehearsal.h"
#include "ring/bucket.h"

namespace coterie::coordinator {

/// Coordinates this shard's requests on registers; see Coordinator. Each register with requests in
/// progress has a registers::Proposer, which decides which messages the owners get. This class
/// sends these messages to the other owners and to this node's own copy.
class Applies {
 public:
  explicit Applies(Parts& parts) : parts_(parts), names_(parts.options.run) {}

  struct Start {
    ClientHandle client;
    Instant deadline;
    const Bucket& bucket;
    PartitionId partition;
    BytesView key;
    const wire::Apply& apply;
    bool has_transactions = false;  ///< see EpochContents::has_transactions
    bool is_guest = false;          ///< see Coordinator::Request
  };
  void start(const Start& start, const Now& now);
  /// See registers::rehearse().
  void rehearse(const Start& start, const registers::StoredRecord& stored, const Now& now) const;
  /// Updates all copies of a register to the newest contents. Call this when the copies differ.
  void repair(PartitionId partition, BytesView key, const Now& now);

  void on_promise(const TagParts& tag, NodeId from, const wire::RegisterPrepareReply& reply,
                  const Now& now);
  void on_read(const TagParts& tag, NodeId from, const wire::ReplicaReadReply& reply,
               const Now& now);
  void on_accepted(const TagParts& tag, NodeId from, const Now& now);
  void on_local_durable(const TagParts& tag, const Now& now);
  void on_error(const TagParts& tag, NodeId from, const Error& error, const Now& now);
  void on_peer_lost(NodeId peer, const Carried& carried, const Now& now);
  void on_peer_silent(NodeId peer, const Carried& carried, const Now& now);
  void on_deadline(std::uint64_t id, const Now& now);
  /// Handles a register's timer. Gives up a Paxos round that has timed out, or begins the next
  /// round if the pause after a failed round has ended.
  void on_late(std::uint64_t id, const Now& now);
  void on_ring(const Now& now);
  void on_clock(const Now& now) { (void)clock_jumps_.is_steady(now); }
  /// Handles the answer to Outbox::send_errand().
  void on_errand(std::uint64_t id, const registers::Errand& errand, const Result<BytesView>& answer,
                 const Now& now);
  /// Handles the timer of a register whose calls wait for a lock or for other registers.
  void on_look(std::uint64_t id, const Now& now);

  /// Schedules the requests that wait for a change of this register to run again. Call this when
  /// this node's copy of the register has changed. It is safe to call from inside a LocalReplica
  /// method.
  void on_changed(BytesView key) { watches_.on_changed(key); }
  void on_bucket_deleted() { watches_.wake_all(); }
  /// Returns the next time at which a request that waits for a change of its register must run
  /// again. Call look_at_watches() then.
  [[nodiscard]] Instant next_watch() const { return watches_.next(); }
  void look_at_watches(const Now& now);

  [[nodiscard]] std::size_t size() const { return calls_ + watches_.size(); }

 private:
  using Orders = registers::Orders;

  struct Waiting {
    registers::RequestNumber request = 0;
    std::optional<ClientHandle> client;  // the client to answer; nullopt for a repair
    Instant deadline;
    // The client waits until the register reaches this revision. 0 means that it does not wait.
    std::uint64_t until_revision = 0;
    // The function that the client called. It runs again when the register has changed. Used only
    // if the client waits for a revision (`until_revision`).
    const registers::Function* function = nullptr;
    Bytes arguments;
    Waits waits;
    bool is_guest = false;
  };
  /// A register with requests in progress.
  struct Active {
    Bytes key;
    PartitionId partition;
    bool is_guest = false;  // true if all calls are guests; other calls get their own Active
    bool has_look_timer = false;
    std::size_t borrowed_bytes = 0;  // this register's part of borrowed_bytes_
    registers::Proposer proposer{{}};
    std::vector<Waiting> calls;
    registers::RequestNumber round_end = 0;  // calls with lower numbers are in the current round
    Owners owners;
    ConfigurationNumber configuration;
    Generation generation;  // the purge generation in the messages of the current Paxos round
    Generation heard;       // the highest generation reported in an owner's refusal
    // The ids (in orders_) of the messages that were sent to the owners and await replies.
    std::vector<std::uint64_t> orders;
    Orders::Ask asked = Orders::Ask::nothing;
    transition::Places awaited = 0;   // the owners that have not answered the last request
    transition::Places silent = 0;    // the owners that have stopped answering this node
    transition::Places unlikely = 0;  // the owners whose Reach is not good
    transition::Places slow = 0;      // the owners that are slow, which may include this node
    transition::Places spared = 0;    // the owners that the current read has not asked yet
    bool is_refused = false;          // true if an owner has refused the last request
    // This node's own answer as an owner: the register for a Paxos prepare, or the digest for a
    // read. The answer is held here until the register is durable.
    Bytes own_record;
    std::uint64_t own_digest = 0;
    // What this node's copy said when the round began. A durable copy need not be read again.
    enum class Copy : std::uint8_t { unreadable, unsynced, durable } copy = Copy::unreadable;
    Instant asked_at;
    Instant hedge_at;                     // when the current read asks the spared owners
    std::optional<Instant> yields_since;  // set once these calls have waited for a rival
    // The deadline of the running Paxos round. Between rounds, the earliest start of the next one.
    Instant late_at;
    unsigned rounds_lost = 0;  // how many Paxos rounds have failed since the last success
    std::string last_error;
    FullOwners full;

    [[nodiscard]] bool is_self_slow() const { return (slow >> owners.self & 1) != 0; }
    /// After a refusal, a new round is quicker than the vote of a slow owner. But a damaged copy
    /// refuses each round in the same way, so this holds only for the first rounds.
    void note_refusal(ErrorCode code) {
      is_refused = true;
      const bool passes = code == ErrorCode::outbid || code == ErrorCode::overloaded;
      if (passes && rounds_lost < 3 && !is_self_slow()) silent |= slow;
    }
    /// Notes that the owner with index `place` has answered. In the timing statistics (Waits) of
    /// each request on this register, the wait up to `now` is blamed on that owner.
    void note_answer(std::size_t place, Instant now) {
      awaited &= ~(transition::Places{1} << place);
      for (Waiting& call : calls) owners.waited_for(place, call.waits, now);
    }
    /// Records, for the log of slow requests, that the requests on this register have waited until
    /// `now` for an owner that has not answered. Pauses between Paxos rounds do not count.
    void note_silence(Instant now) {
      const auto is_awaited = [this](std::size_t place) { return (awaited >> place & 1) != 0; };
      for (Waiting& call : calls) {
        if (asked != Orders::Ask::rest) owners.waited_in_vain(is_awaited, call.waits, now);
        call.waits.since = now;
      }
    }
    void reset() { *this = {}; }
  };
  struct Order {
    std::uint64_t active = 0;
    // The page that this message fetches or stores, as an index into Orders::pages.
    std::size_t page = 0;
    void reset() { *this = {}; }
  };

  [[nodiscard]] std::uint64_t activate(PartitionId partition, BytesView key, bool is_guest);
  void add(PartitionId partition, BytesView key, Waiting waiting, registers::Call call,
           const Now& now);
  [[nodiscard]] Active* find(const TagParts& tag, NodeId from);
  void begin(std::uint64_t id, Active& active, const Now& now);
  void follow(std::uint64_t id, Orders orders, const Now& now);
  void go_on(std::uint64_t id, Active& active, const Now& now);
  void give_back_losers(Active& active, const Now& now);
  [[nodiscard]] bool pass_on(Active& active, const Waiting& waiting, const Now& now);
  void pass_on_calls(Active& active, const Now& now);
  void send_errands(std::uint64_t id, Active& active);
  [[nodiscard]] Orders carry_out(std::uint64_t id, Active& active, const Orders& orders,
                                 const Now& now);
  [[nodiscard]] Orders ask_others(Active& active, const Orders& orders, std::size_t page,
                                  transition::Places owners);
  [[nodiscard]] transition::Places send(Active& active, const Orders& orders, std::size_t page,
                                        transition::Places owners);
  [[nodiscard]] Orders ask_spared(std::uint64_t id, Active& active);
  [[nodiscard]] Orders ask_self(Active& active, const Orders& orders, std::size_t page);
  [[nodiscard]] static Orders pass_over_silent(Active& active);
  void forget_orders(Active& active);
  void end(const Waiting& call, const Error& error);
  void rest(std::uint64_t id, Active& active, const Now& now);
  [[nodiscard]] bool yield(std::uint64_t id, Active& active, const Now& now);
  void pause(std::uint64_t id, Active& active, Instant until);
  void wake_at(std::uint64_t id, Instant time);
  void dismiss(std::uint64_t id, Active& active);
  void retire_name_in_doubt(const Active& active);
  void meet_full_disks(std::uint64_t id, Active& active, const Now& now);
  void answer(Active& active, registers::Answer answer, const Now& now);
  void refuse(ClientHandle client, const Error& error);
  void release(std::uint64_t id, Active& active);
  [[nodiscard]] wire::ReplicaScope scope_of(const Active& active) const;

  Parts& parts_;
  Slab<Active> actives_;
  Slab<Order> orders_;
  std::unordered_map<Bytes, std::uint64_t> by_key_;
  std::unordered_map<Bytes, std::uint64_t> guests_by_key_;
  registers::BallotNames names_;
  ReadPartners partners_;
  // Until then, each change asks for promises first. So it learns of full disks before any owner
  // has accepted it.
  Instant wary_until_ = Instant::min();
  ClockJumps clock_jumps_;
  Watches watches_;
  registers::RequestNumber next_request_ = 1;
  std::size_t calls_ = 0;
  std::size_t repairs_ = 0;
  std::size_t borrowed_bytes_ = 0;  // what transactions hold of other registers
};

}  // namespace coterie::coordinator
