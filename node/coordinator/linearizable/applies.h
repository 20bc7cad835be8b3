#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>

#include "node/coordinator/linearizable/paxos_driver.h"
#include "node/registers/rehearsal.h"
#include "ring/bucket.h"

namespace coterie::coordinator {

/// Coordinates this shard's requests on registers; see Coordinator. It keeps a Driver for each
/// register with requests in progress, and takes each request, reply and timer to its driver.
class Applies {
 public:
  explicit Applies(Parts& parts)
      : parts_(parts), shared_{.names = registers::BallotNames(parts.options.run)} {}

  struct Start {
    ClientHandle client;
    Instant deadline;
    const Bucket& bucket;
    PartitionId partition;
    BytesView key;
    const wire::Apply& apply;
    const registers::Function& function;  ///< has no `run` if this node does not know it
    bool has_transactions = false;        ///< see EpochContents::has_transactions
    bool has_large_changes = false;       ///< see EpochContents::has_large_changes
    registers::RecordUses* uses = nullptr;
  };
  void start(const Start& start, const Now& now);
  /// See registers::rehearse().
  void rehearse(const Start& start, const registers::StoredRecord& stored, const Now& now) const;
  /// Updates all copies of a register to the newest contents. Call this when the copies differ.
  void repair(PartitionId partition, BytesView key, const Now& now);

  /// `reply` is an owner's message, an Error, or Round::Durable.
  template <class Reply>
  void on_reply(const TagParts& tag, NodeId from, const Reply& reply, const Now& now) {
    const Round::Message* sent = shared_.rounds.messages.find(tag.operation);
    if (sent == nullptr) return;
    tell(sent->driver, [&](Driver& to) { to.on_reply(tag.owner, from, sent->page, reply, now); });
  }
  void on_peer_lost(NodeId peer, const Carried& carried, const Now& now);
  void on_peer_silent(NodeId peer, const Carried& carried, const Now& now);
  void on_timer(const TagParts& tag, const Now& now);
  void on_ring(const Now& now);
  [[nodiscard]] bool is_clock_steady(const Now& now) { return shared_.clock_jumps.is_steady(now); }
  /// Handles the answer to Outbox::send_rpc().
  void on_rpc(std::uint64_t id, const registers::Rpc& rpc, const Result<BytesView>& answer,
              const Now& now);

  /// Schedules the requests that wait for a change of this register to run again. Call this when
  /// this node's copy of the register has changed. It is safe to call from inside a LocalReplica
  /// method.
  void on_changed(BytesView key) { shared_.watches.on_changed(key); }
  void on_bucket_deleted() { shared_.watches.wake_all(); }
  /// Returns the next time at which a request that waits for a change of its register must run
  /// again. Call look_at_watches() then.
  [[nodiscard]] Instant next_watch() const { return shared_.watches.next(); }
  void look_at_watches(const Now& now);

  [[nodiscard]] std::size_t size() const { return shared_.calls + shared_.watches.size(); }

 private:
  struct Slot {
    std::optional<PaxosDriver> driver;
    void reset() {}  // add() overwrites the driver
  };

  void add(BytesView key, Caller caller, registers::Call call, const Now& now);
  /// Gives an event to a driver that still exists. Frees the slot if the driver closes.
  template <class Event>
  void tell(std::uint64_t id, const Event& event) {
    Slot* slot = slots_.find(id);
    if (slot == nullptr) return;
    event(*slot->driver);
    if (!slot->driver->is_closed()) return;
    by_key_.erase(slot->driver->subject().key);
    slots_.release(id);
  }

  Parts& parts_;
  Driver::Shared shared_;
  PaxosDriver::Room room_;
  Slab<Slot> slots_;
  std::unordered_map<Bytes, std::uint64_t> by_key_;
};

}  // namespace coterie::coordinator
