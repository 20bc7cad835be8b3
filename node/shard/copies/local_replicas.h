#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/random.h"
#include "node/shard/copies/copy_purges.h"
#include "node/shard/copies/fallback_copies.h"
#include "node/shard/copies/held_copies.h"
#include "node/shard/copies/local_copies.h"
#include "node/shard/copies/register_copies.h"
#include "node/transfer/hinted_handoff/record_hints.h"

namespace coterie {

/// All records of one shard: those in the copies that this node owns, and those that it keeps as a
/// fallback, in hints. This class passes each request to LocalCopies, RegisterCopies or
/// FallbackCopies. Used by one thread.
class LocalReplicas final : public coordinator::LocalReplica {
 public:
  /// `power_loss` is the id of the last power loss that may have destroyed writes, or 0 if there
  /// was none (see CopyDoubt).
  LocalReplicas(Store& store, DurableGate& gate, const transfer::RecordHints::Limits& hints,
                std::uint64_t power_loss, Random& random);

  /// Applies a new epoch, which says which partitions this shard serves as an owner or as a
  /// fallback.
  void set_epoch(const std::shared_ptr<const Epoch>& epoch, NodeId self, ShardIndex shard,
                 std::uint16_t shards, Instant now = {});
  /// Makes this shard refuse all further requests for records. Call this when the store has
  /// stopped.
  void stop_serving(const std::string& why);

  [[nodiscard]] HeldCopies& held() { return held_; }
  [[nodiscard]] const HeldCopies& held() const { return held_; }
  [[nodiscard]] LocalCopies& copies() { return copies_; }
  [[nodiscard]] const LocalCopies& copies() const { return copies_; }
  [[nodiscard]] CopyPurges& purges() { return purges_; }
  [[nodiscard]] const CopyPurges& purges() const { return purges_; }
  [[nodiscard]] transfer::RecordHints& hints() { return hints_; }
  [[nodiscard]] const FallbackCopies& fallbacks() const { return fallbacks_; }

  [[nodiscard]] RegisterCopies& registers() { return registers_; }

  // These functions serve this node's own coordinator.
  [[nodiscard]] Result<coordinator::LocalMinted> mint(const wire::ReplicaScope& scope,
                                                      const coordinator::LocalPut& put,
                                                      coordinator::Tag tag) override {
    return of(scope.partition).mint(scope, put, tag);
  }
  [[nodiscard]] Result<coordinator::LocalMerged> merge(const wire::ReplicaScope& scope,
                                                       BytesView key, BytesView record,
                                                       Resolver resolver,
                                                       coordinator::Tag tag) override {
    return of(scope.partition).merge(scope, key, record, resolver, tag);
  }
  [[nodiscard]] Result<coordinator::LocalRead> read(const wire::ReplicaScope& scope, BytesView key,
                                                    std::optional<Durability> durability,
                                                    coordinator::Tag tag) override {
    return of(scope.partition).read(scope, key, durability, tag);
  }
  [[nodiscard]] Result<coordinator::LocalScan> scan(const wire::ReplicaScan& message,
                                                    coordinator::Tag tag) override {
    return of(message.scope.partition).scan(message, tag);
  }
  [[nodiscard]] Result<coordinator::LocalRead> read_left(PartitionId partition,
                                                         BytesView key) override {
    return held_.read_left(partition, key);
  }
  [[nodiscard]] coordinator::SessionStanding standing(PartitionId partition, BytesView key,
                                                      std::optional<Instant> session_at) override;
  [[nodiscard]] Result<Promised> promise(const wire::RegisterPrepare& message,
                                         coordinator::Tag tag) override {
    return registers_.promise(message, tag);
  }
  [[nodiscard]] Result<coordinator::LocalMerged> accept(const wire::ReplicaWrite& message,
                                                        coordinator::Tag tag) override {
    return registers_.accept(message, tag);
  }
  [[nodiscard]] Bytes stored_page(BytesView key) override { return registers_.stored_page(key); }
  void heard_of_purge(PartitionId partition, Generation purged) override {
    of(partition).heard_of_purge(partition, purged);
  }

  // These functions serve the coordinators of other nodes. The message says whether this node is
  // asked as an owner or as a fallback.
  [[nodiscard]] Result<RestsOn> write(const wire::ReplicaWrite& message, NodeId from, WallTime now);
  [[nodiscard]] Result<CopyRead> read(const wire::ReplicaRead& message);
  [[nodiscard]] Result<RegisterCopies::Promised> promise(const wire::RegisterPrepare& message) {
    return registers_.promise(message);
  }
  [[nodiscard]] Result<CopyPage> scan(const wire::ReplicaScan& message);
  [[nodiscard]] Result<RestsOn> raise(const wire::PurgeRaise& message);

 private:
  coordinator::LocalReplica& of(PartitionId partition) {
    if (held_.copy(partition) != nullptr) return copies_;
    return fallbacks_;
  }

  HeldCopies held_;
  LocalCopies copies_;
  RegisterCopies registers_;
  CopyPurges purges_;
  transfer::RecordHints hints_;
  FallbackCopies fallbacks_;
  session::Holders own_site_;
  std::uint64_t ring_ = 0;  // as in SessionStanding
};

}  // namespace coterie
