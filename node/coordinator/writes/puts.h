#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <vector>

#include "node/coordinator/common/parts.h"
#include "node/coordinator/writes/outcome_memory.h"
#include "node/coordinator/writes/put_votes.h"
#include "node/coordinator/writes/request_memory.h"
#include "ring/bucket.h"

namespace coterie::coordinator {

/// The puts and deletes that this shard coordinates; see Coordinator.
class Puts {
 public:
  explicit Puts(Parts& parts);

  struct Start {
    ClientHandle client;
    Instant deadline;
    const Bucket& bucket;
    const Placement& placement;
    BytesView key;
    const wire::Put& put;
    SeenRecord seen = {};
  };
  void start(const Start& start, const Now& now);
  [[nodiscard]] bool remembers(RequestId id, Instant now) {
    return memory_.find(id, now) != nullptr;
  }

  /// Counts a vote: a replica holds the write durably. This is also called for this node's own
  /// copy.
  void on_vote(const TagParts& tag, NodeId from, const Now& now);
  /// Counts a refusal: a replica rejected the write, or its answer will never arrive.
  void on_refusal(const TagParts& tag, NodeId from, const Error& error, const Now& now);
  struct Hinted {
    NodeId owner;
    NodeId relay;
  };
  void on_hinted(const TagParts& tag, Hinted hinted, const Now& now);
  /// Call this when `peer` does not answer. It may be a relay, so the puts for which clients wait
  /// go directly to the other owners in its site.
  void bypass(NodeId peer, const Carried& carried);
  void on_peer_lost(NodeId peer, const Carried& carried, const Now& now);
  /// Resumes the puts that owners refused for an outdated configuration, using the new
  /// configuration. Call it when the ring has changed.
  void on_ring(const Now& now);
  void on_deadline(std::uint64_t id, const Now& now);
  /// Lets fallbacks stand in for the owners that have not answered a put. Call it
  /// limits::stand_in_patience after the put was sent to the owners.
  void on_late(std::uint64_t id, const Now& now);

  [[nodiscard]] std::size_t size() const { return operations_.size(); }
  [[nodiscard]] Instant oldest_unconfirmed() const;

 private:
  /// The client's request and the dot minted for it. This struct is copied as a whole when the put
  /// continues under a later configuration.
  struct Asked {
    Bytes key;
    Instant deadline;  // the latest deadline of the clients that wait for this put
    Waits waits;
    std::uint64_t remembered = 0;  // its serial number in RequestMemory; 0 if it has no request id
    PartitionId partition;
    Dot dot;
    Timestamp timestamp;
    BucketId bucket;
    transition::Needed w;  // how many old and new owners must confirm the write
    wire::Quorum asked_w;
    // How many owners must hold the write before a fallback may erase its hint.
    std::uint8_t owners_needed = 0;
    Durability durability = Durability::commit;
    std::uint16_t siblings = 0;
    bool is_sloppy = false;
    bool is_weak = false;
    bool wants_evidence = false;
    /// Only in a session. It names `own_site` as its holders until the put is answered.
    std::optional<session::Receipt> receipt;
    std::uint64_t digest = 0;  // of the minted record; only in a session
  };

  struct Operation : Asked, PutVotes {
    Bytes context;   // the context that the client gets with the reply
    Bytes outcomes;  // of a change in a merging bucket
    std::vector<ClientHandle> clients;
    // The put waits for slow owners until this time or `deadline`, whichever is later.
    Instant until;
    Instant sent;  // when the record was sent to the owners
    ConfigurationNumber configuration;
    // How many times the record was resent to each node because of a purge.
    std::array<std::uint8_t, places_most> sent_again{};
    // The nodes that refused the put because they have a newer configuration. The put waits until
    // this node has that configuration too.
    transition::Places stale = 0;
    transition::Places relayed = 0;  // the owners that were asked only through a relay
    transition::Places hinted = 0;   // the owners for which a relay has stored a hint
    transition::Places keepers = 0;  // the relays that have stored these hints
    // How many fallbacks counted towards W in an earlier attempt of this request.
    std::uint8_t stand_ins_known = 0;
    std::uint16_t hints = 0;
    bool is_answered = false;
    std::string last_error;
    std::string full_disk;  // the refusal of an owner whose disk is full; empty if there is none

    void reset();
    /// For the put's latency statistics, counts the time up to `now` as spent waiting for a node
    /// that has not answered.
    void note_silence(Instant now);
  };

  /// The record that is sent to the other owners.
  struct Message {
    BytesView record;
    Generation generation;
    bool is_durable = false;  // whether the record is durable on this node
  };

  void mint(const Start& start, const Owners& owners, transition::Needed w, const Now& now);
  void try_again(const Start& start, const Owners& owners, transition::Needed w,
                 RequestMemory::Entry& known, const Now& now);
  [[nodiscard]] bool join_running(const Start& start, const Owners& owners, transition::Needed w,
                                  const RequestMemory::Entry& known);
  void send_again(const Start& start, const Owners& owners, transition::Needed w,
                  RequestMemory::Entry& known, const Now& now);
  [[nodiscard]] std::optional<std::uint64_t> begin(const Start& start, const Owners& owners,
                                                   transition::Needed w, const Now& now);
  void replicate(std::uint64_t id, Operation& operation, const Message& message, const Now& now);
  [[nodiscard]] bool send_current(const TagParts& tag, Operation& operation, Generation purged);
  [[nodiscard]] bool send_record(const TagParts& tag, Operation& operation, Generation least);
  // The functions from here to drop() continue a put under a later configuration.
  [[nodiscard]] bool wait_for_ring(const TagParts& tag, Operation& operation, const Error& error,
                                   const Now& now);
  [[nodiscard]] bool has_left(const Operation& operation) const;
  [[nodiscard]] bool move_on(std::uint64_t id, Operation& operation, const Now& now);
  void renew_w(Operation& operation, const Owners& owners) const;
  void send_moved(std::uint64_t id, Operation& operation, bool has_left, const Now& now);
  void drop(std::uint64_t id, Operation& operation);
  // The next three functions let fallbacks stand in for owners.
  [[nodiscard]] bool can_reach_w(std::uint64_t id, Operation& operation);
  [[nodiscard]] bool stand_in(std::uint64_t id, Operation& operation);
  void add_late_timer(std::uint64_t id, const Operation& operation, const Now& now);
  void settle(std::uint64_t id, Operation& operation);
  void answer(Operation& operation);
  void answer(const Operation& operation, ClientHandle client, bool is_weak);
  void give_up(Operation& operation, std::string_view why);
  void refuse(ClientHandle client, const Error& error);
  void vote(Operation& operation, std::size_t owner, Vote vote);
  void leave_hint(const Operation& operation, std::size_t owner);
  void give_up_waiting(Operation& operation);
  static void remember(RequestMemory::Entry& entry, const Operation& operation);
  void finish(std::uint64_t id, Operation& operation);
  void bound_waiting(std::uint64_t id);

  Parts& parts_;
  Slab<Operation> operations_;
  RequestMemory memory_;
  OutcomeMemory outcomes_;
  // Puts that have replied to their clients but are still waiting for some owners, oldest first.
  std::deque<std::uint64_t> waiting_;
};

}  // namespace coterie::coordinator
