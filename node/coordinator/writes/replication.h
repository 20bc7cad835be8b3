#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/session/floors.h"
#include "node/coordinator/common/parts.h"
#include "node/coordinator/writes/put_votes.h"
#include "node/coordinator/writes/request_memory.h"

namespace coterie::coordinator {

/// The client's request and the dot minted for it. This struct is copied as a whole when the put
/// continues under a later configuration.
struct AskedPut {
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
  bool has_stamp = false;
  /// Only in a session. Until the put is answered, it names `own_site` as its holders, and also
  /// excuses all other owners.
  std::optional<session::Receipt> receipt;
  std::uint64_t digest = 0;  // of the minted record; only in a session
};

/// One attempt to bring a put to the owners.
struct RunningPut : AskedPut, PutVotes {
  using Asked = AskedPut;

  std::uint64_t id = 0;  // in the Slab of Replication
  Bytes context;         // the context that the client gets with the reply
  Bytes outcomes;        // of a change in a merging bucket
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
  // A session's put may wait for these owners although it has W votes.
  transition::Places awaited = 0;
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
  [[nodiscard]] TagParts tag(Purpose purpose, std::uint8_t owner = 0) const {
    return {.operation = id, .kind = Kind::put, .purpose = purpose, .owner = owner};
  }
  /// Returns the tag with which LocalReplica reports that this node holds the put durably.
  [[nodiscard]] Tag own_vote_tag() const { return make_tag(tag(Purpose::request, owners.self)); }
  /// For the put's latency statistics, counts the time up to `now` as spent waiting for a node
  /// that has not answered.
  void note_silence(Instant now);
};

/// Returns the error of a put that may have taken effect.
[[nodiscard]] Error unknown_outcome(std::string_view why);

/// Sends a put to the other owners after it has got its dot, and answers its clients. It counts
/// votes, lets fallbacks stand in, follows changes of owners, and leaves hints. It never makes a
/// dot, so nothing that it repeats can take effect twice.
class Replication {
 public:
  /// The votes of each finished put are noted in its entry of `memory`.
  Replication(Parts& parts, RequestMemory& memory) : parts_(parts), memory_(memory) {}

  /// Returns a put for the caller to fill in, or null if too many are running. The caller must pass
  /// it to replicate() or discard().
  [[nodiscard]] RunningPut* take() {
    const std::optional<std::uint64_t> id = puts_.take(parts_.options.operations);
    if (!id) return nullptr;
    RunningPut* put = puts_.find(*id);
    put->id = *id;
    return put;
  }
  void discard(const RunningPut& put) { puts_.release(put.id); }
  /// Returns null if the put has ended.
  [[nodiscard]] RunningPut* find(std::uint64_t id) { return puts_.find(id); }

  /// The record that is sent to the other owners.
  struct Message {
    BytesView record;
    Generation generation;
    bool is_durable = false;  // whether the record is durable on this node

    static Message of(const auto& own) { return {own.record, own.generation, own.is_durable}; }
  };
  /// Sends the record. The put may end within this call.
  void replicate(RunningPut& put, const Message& message, const Now& now);
  /// Tells all clients of the put that it has succeeded.
  void answer(RunningPut& put);
  void answer(const RunningPut& put, ClientHandle client, bool is_weak);
  /// Like Parts::refuse(), and also counts unknown outcomes.
  void refuse(ClientHandle client, const Error& error);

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

  [[nodiscard]] std::size_t size() const { return puts_.size(); }
  [[nodiscard]] Instant oldest_unconfirmed() const;

 private:
  [[nodiscard]] bool send_current(const TagParts& tag, RunningPut& put, Generation purged);
  [[nodiscard]] bool send_record(const TagParts& tag, RunningPut& put, Generation least);
  void vote(RunningPut& put, std::size_t owner, Vote vote);
  void leave_hint(const RunningPut& put, std::size_t owner);
  void settle(RunningPut& put);
  void give_up(RunningPut& put, std::string_view why);

  // These functions let fallbacks stand in for owners.
  [[nodiscard]] bool can_reach_w(RunningPut& put);
  [[nodiscard]] bool stand_in(RunningPut& put);
  void add_late_timer(RunningPut& put, const Now& now);

  // If the owners change during a put, these functions continue it with the new owners.
  [[nodiscard]] bool wait_for_ring(const TagParts& tag, RunningPut& put, const Error& error,
                                   const Now& now);
  [[nodiscard]] bool has_left(const RunningPut& put) const;
  [[nodiscard]] bool move_on(RunningPut& put, const Now& now);
  void renew_w(RunningPut& put, const Owners& owners) const;
  void send_moved(RunningPut& put, bool has_left, const Now& now);
  void drop(RunningPut& put);

  void stop_waiting(RunningPut& put);
  void finish(RunningPut& put);
  void bound_waiting(std::uint64_t id);

  Parts& parts_;
  RequestMemory& memory_;
  Slab<RunningPut> puts_;
  // Puts that have replied to their clients but are still waiting for some owners, oldest first.
  std::deque<std::uint64_t> waiting_;
};

}  // namespace coterie::coordinator
