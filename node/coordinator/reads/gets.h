#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/coordinator/common/parts.h"
#include "node/coordinator/common/place_states.h"
#include "node/coordinator/reads/merged_record.h"
#include "node/coordinator/reads/read_plan.h"
#include "node/coordinator/sessions/floors.h"
#include "ring/bucket.h"

namespace coterie::coordinator {

/// Runs the get requests that this shard coordinates; see Coordinator.
///
/// A get asks one owner for its record and R-1 others for only a digest. If an owner's digest
/// differs, the get fetches that owner's record too, and merges it into the result. An owner's
/// answer is *settled* once the result includes its version, or if it has no record.
///
/// When R answers are settled, the get repairs any of those R owners that lack part of the result,
/// and answers the client. If the answers differed, it then also repairs the owners that it did not
/// ask.
///
/// If an owner fails or is slow, the get asks another one. A sloppy read that runs out of owners
/// may also ask fallbacks. Fallbacks answer from their hints and are not repaired.
///
/// A get with Floors asks further owners until its result meets them. In a session, it then brings
/// a recent result to a majority, so that the session's later reads need no more than that.
class Gets {
 public:
  explicit Gets(Parts& parts) : parts_(parts) {}

  /// Takes the result of a read in place of a client, to write the key next. Such a read repairs
  /// nothing, because the write sends the whole record.
  class Follower {
   public:
    virtual void on_read(std::uint64_t id, const SeenRecord& seen, const Now& now) = 0;
    /// The client has got the read's error.
    virtual void on_read_failed(std::uint64_t id) = 0;

   protected:
    ~Follower() = default;
  };

  struct Start {
    ClientHandle client;
    Instant deadline;
    const Bucket& bucket;
    const Placement& placement;
    BytesView key;
    const wire::Get& get;
    Follower* follower = nullptr;
    std::uint64_t follower_id = 0;
  };
  void start(const Start& start, const Now& now);

  void on_answer(const TagParts& tag, NodeId from, const wire::ReplicaReadReply& reply,
                 const Now& now);
  void on_repaired(const TagParts& tag, NodeId from, const Now& now);
  void on_local_durable(const TagParts& tag, const Now& now);
  void on_error(const TagParts& tag, NodeId from, const Error& error, const Now& now);
  void on_peer_lost(NodeId peer, const Carried& carried, const Now& now);
  void on_deadline(std::uint64_t id, const Now& now);
  void on_hedge(const TagParts& timer, const Now& now);
  /// Call this when the ring has changed. Retries the reads that were refused because of an
  /// outdated configuration.
  void on_ring(const Now& now);

  [[nodiscard]] std::size_t size() const { return operations_.size(); }

 private:
  enum class Read : std::uint8_t {
    idle,
    digest,   // the owner was asked for its digest
    full,     // the owner was asked for its record
    durable,  // this node has read its own record, and waits until that is durable
    answered,
    failed,
  };
  enum class Repair : std::uint8_t { none, sent, done, failed };

  struct Answer {
    // The digest of the owner's record. 0 if it is not known yet or the owner has no record.
    std::uint64_t digest = 0;
    Generation generation;  // the generation of the owner's copy when it was read
    Instant asked;
  };

  /// The client's request. This part of an operation is copied when the read is retried.
  struct Asked : AskedRead {
    Bytes key;
    // The bucket's W. A read may replace a damaged record only if more than N - W owners have
    // answered. Fewer answers could miss an acknowledged write.
    std::uint8_t w = 0;
    Durability durability = Durability::commit;
    bool wants_evidence = false;
    bool has_hints = false;  // true in a sloppy bucket, also if this read is strict
    bool has_site_quorums = false;
    Follower* follower = nullptr;
    std::uint64_t follower_id = 0;
    std::optional<Floors> floors;
  };

  struct Operation : Asked, ReadPlan {
    MergedRecord result;
    // The bytes that this read's result adds to the total held by all reads (Parts::held_bytes).
    std::size_t held_bytes = 0;
    // The lowest purge generation in the owners' answers. Repairs of this key are stamped with it.
    Generation generation;
    Generation purged;  // the generation of the latest purge that an owner has reported
    PlaceStates<Read, Read::failed> reads;
    PlaceStates<Repair, Repair::failed> repairs;
    // The nodes whose read or repair is included in the count of unanswered requests (PeerLoad).
    transition::Places counted = 0;
    // The nodes whose version of the record has been merged into `result`, or that have no record.
    transition::Places included = 0;
    // The owners whose copy is damaged or may lack data. Such a copy is repaired after the client
    // has been answered.
    transition::Places maybe_bare = 0;
    std::array<Answer, places_most> answers{};
    std::uint8_t restarts = 0;
    bool is_stale = false;  // an owner has refused the read, because it knows a later configuration
    bool is_repairing = false;
    bool differed = false;
    bool is_hedged = false;
    bool has_full = false;  // an owner has sent its record, or said that there is none
    // While this is set, a session's get waits for a majority to hold its result.
    std::optional<Instant> spreads_until;
    std::string last_error;

    void reset();
    /// Records the time up to `now` as spent waiting for a node that has not answered.
    void note_silence(Instant now);
    /// Returns the nodes whose answer is already part of the read's result: their record has been
    /// merged, or they reported having no record.
    [[nodiscard]] transition::Places settled() const { return reads.in(Read::answered)&included; }
    /// Returns the nodes that have answered or may still answer.
    [[nodiscard]] transition::Places hoped_for() const {
      return ~(reads.in(Read::idle) | reads.in(Read::failed));
    }
    /// Returns the settled nodes whose record is not the read's result.
    [[nodiscard]] transition::Places differing() const;
    /// Returns the nodes that hold the read's result.
    [[nodiscard]] transition::Places holders() const;
  };

  [[nodiscard]] Operation* find(const TagParts& tag, NodeId from);
  void advance(std::uint64_t id, Operation& operation, const Now& now);
  void fetch(std::uint64_t id, Operation& operation, std::uint8_t owner, const Now& now);
  [[nodiscard]] bool ask_next(std::uint64_t id, Operation& operation, const Now& now);
  [[nodiscard]] bool ask_among(std::uint64_t id, Operation& operation, transition::Places useful,
                               const Now& now);
  void read_standing(Operation& operation, const Now& now);
  [[nodiscard]] bool advance_to_floors(std::uint64_t id, Operation& operation, const Now& now);
  [[nodiscard]] static std::optional<transition::PlaceQuorum> quorum_for_context(
      const Operation& operation, const Record& record);
  [[nodiscard]] static bool is_everywhere(const Operation& operation);
  [[nodiscard]] bool is_spread(const Operation& operation, const Record& record) const;
  [[nodiscard]] Bytes receipt_for(const Operation& operation, const Record& record, const Now& now);
  void ask(std::uint64_t id, Operation& operation, std::uint8_t owner, bool is_full,
           const Now& now);
  void read_local(std::uint64_t id, Operation& operation);
  void take_digest(Operation& operation, std::uint8_t owner, std::uint64_t digest);
  void take_record(Operation& operation, std::uint8_t owner, const wire::ReplicaReadReply& reply);
  void settle(Operation& operation, std::uint8_t owner, std::uint64_t digest);
  [[nodiscard]] static bool predates_purge(const Operation& operation);
  void restart(std::uint64_t id, Operation& operation, const Now& now);
  [[nodiscard]] bool move_on(std::uint64_t id, Operation& operation, const Now& now);
  void begin(std::uint64_t id, Operation& operation, const Now& now);
  void begin_repair(std::uint64_t id, Operation& operation, const Now& now);
  void advance_repair(std::uint64_t id, Operation& operation, const Now& now);
  [[nodiscard]] bool are_enough_holders(const Operation& operation,
                                        transition::Places holders) const;
  [[nodiscard]] bool repair_another(std::uint64_t id, Operation& operation);
  void repair(std::uint64_t id, Operation& operation, std::uint8_t owner);
  [[nodiscard]] static bool may_replace_damaged(const Operation& operation);
  void repair_rest(std::uint64_t id, Operation& operation);
  void answer(std::uint64_t id, Operation& operation, const Now& now);
  void hand_over(std::uint64_t id, Operation& operation, const Now& now);
  void fail(std::uint64_t id, Operation& operation, ErrorCode code, std::string_view why);
  void note_generations(Operation& operation, std::uint8_t owner, Generation generation,
                        Generation purged);
  void drop(Operation& operation, std::uint8_t owner, const Error& error);
  void add_first_timer(std::uint64_t id, const Operation& operation, const Now& now);
  bool add_hedge_timer(std::uint64_t id, const Operation& operation, const Now& now);
  void uncount(Operation& operation, std::size_t owner);
  void release(std::uint64_t id, Operation& operation);

  Parts& parts_;
  Slab<Operation> operations_;
};

}  // namespace coterie::coordinator
