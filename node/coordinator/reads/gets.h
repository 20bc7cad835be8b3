#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "node/coordinator/common/parts.h"
#include "node/coordinator/reads/get_state.h"
#include "node/coordinator/reads/read_repair.h"
#include "node/coordinator/reads/session_get.h"
#include "ring/bucket.h"

namespace coterie::coordinator {

/// Runs the get requests that this shard coordinates; see Coordinator.
///
/// A get asks one owner for its record and R-1 others for only a digest. If an owner's digest
/// differs, the get fetches that owner's record too, and merges it into the result. When R answers
/// are settled (GetState), and a SessionGet needs no more, the get runs its ReadRepair and answers
/// the client.
///
/// If an owner fails or is slow, the get asks another one. A sloppy read that runs out of owners
/// may also ask fallbacks, which answer from their hints.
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
  using Read = GetState::Read;

  struct Operation : GetState {
    Follower* follower = nullptr;
    std::uint64_t follower_id = 0;
    std::optional<SessionGet> session;
    ReadRepair repair;
    std::uint8_t restarts = 0;
    bool is_hedged = false;

    void reset();
    /// Records the time up to `now` as spent waiting for a node that has not answered.
    void note_silence(Instant now);
  };

  void advance(Operation& get, const Now& now);
  [[nodiscard]] bool advance_session(Operation& get, const Now& now);
  void conclude(Operation& get, const Now& now);
  void advance_repair(Operation& get, const Now& now);
  void fetch(Operation& get, std::uint8_t owner, const Now& now);
  [[nodiscard]] bool ask_next(Operation& get, const Now& now);
  void ask_first(Operation& get, std::uint8_t owner, const Now& now);
  void ask(Operation& get, std::uint8_t owner, bool is_full, const Now& now);
  void join_group(Operation& get, std::uint8_t owner);
  [[nodiscard]] bool take_free_hedge(Operation& get);
  void read_local(Operation& get);
  void take_record(Operation& get, std::uint8_t owner, const wire::ReplicaReadReply& reply);
  void answer(Operation& get, const Now& now);
  void hand_over(Operation& get, const Now& now);
  void fail(Operation& get, ErrorCode code, std::string_view why);
  void add_first_timer(const Operation& get, const Now& now);
  bool add_hedge_timer(const Operation& get, const Now& now);
  void release(Operation& get);
  void restart(Operation& get, const Now& now);
  [[nodiscard]] bool move_on(Operation& get, const Now& now);
  void retry(Operation& get, std::uint64_t next, Operation& again, const Now& now);

  Parts& parts_;
  Slab<Operation> operations_;
};

}  // namespace coterie::coordinator
