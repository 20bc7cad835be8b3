#pragma once

#include <functional>
#include <utility>

#include "node/replica/register_votes.h"
#include "node/shard/copies/copy_answers.h"
#include "node/shard/copies/durable_gate.h"
#include "node/shard/copies/held_copies.h"
#include "storage/store.h"

namespace coterie {

/// Lets this shard's copies vote on registers, for the coordinators of this node and of other
/// nodes. A register is all records with one partition key in a linearizable bucket. Used by one
/// thread.
///
/// This class reads and writes the registers; the rules are in node/replica/register_votes.h.
/// Clients' reads and transfers to other owners go through LocalCopies, as for all records.
class RegisterCopies {
 public:
  RegisterCopies(HeldCopies& held, Store& store, DurableGate& gate)
      : held_(held), store_(store), gate_(gate) {}

  struct Promised {
    replica::Promise promise;
    RestsOn rests;
  };
  [[nodiscard]] Result<Promised> promise(const wire::RegisterPrepare& message);
  /// Stores the new contents of a register that a coordinator proposes. Errors: those of
  /// replica::take_register(), of replica::check_scope() and of the store.
  [[nodiscard]] Result<RestsOn> accept(const wire::ReplicaWrite& message);

  /// Returns the stored bytes of a page of a register. The result is empty if the page is missing
  /// or cannot be read.
  [[nodiscard]] Bytes stored_page(BytesView key);

  /// `handler` is called whenever a coordinator has changed a register on this shard.
  void set_change_handler(std::function<void(BytesView key)> handler) {
    on_changed_ = std::move(handler);
  }

  // These functions answer this node's own coordinator. Those above answer the coordinators of
  // other nodes.
  [[nodiscard]] Result<coordinator::LocalReplica::Promised> promise(
      const wire::RegisterPrepare& message, coordinator::Tag tag);
  [[nodiscard]] Result<coordinator::LocalMerged> accept(const wire::ReplicaWrite& message,
                                                        coordinator::Tag tag);

 private:
  HeldCopies& held_;
  Store& store_;
  DurableGate& gate_;
  std::function<void(BytesView key)> on_changed_;
};

}  // namespace coterie
