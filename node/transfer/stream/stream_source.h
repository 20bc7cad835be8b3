#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/wire/codec.h"
#include "node/transfer/anti_entropy/anti_entropy_port.h"
#include "node/transfer/stream/known_leaves.h"
#include "ring/epoch.h"
#include "storage/store.h"

namespace coterie::transfer {

/// Sends this shard's copies of partitions to their new owners (docs/architecture.md, Changes of
/// owners). A copy is sent only if it is complete, the change is in the stage `open` and not
/// paused, and this node has durably stored the fence for the change.
///
/// Writes continue while a copy is being sent. Even so, the receiver gets everything that the copy
/// held when the fence was stored:
/// - The receiver asks for all keys in ascending order, and each record is read after the fence was
///   stored. Writes only merge into a record, so the version read includes the version at the time
///   of the fence. No purge can remove the record, because a purge that began before the change has
///   an older configuration, which the fence refuses.
/// - A write may add a key that the stream has already passed. This copy did not hold that key when
///   the fence was stored, so the stream can safely miss it. If the write belongs to the new
///   configuration, its coordinator has sent it to the new owners, and W of them hold it. If it
///   belongs to an older one, this copy never accepted it from a coordinator, so this copy did not
///   count towards W.
/// - The receiver stores the records before its cursor. So after a crash, it has all records up to
///   the cursor.
/// - The source skips only records that the receiver has (known_leaves.h).
///
/// Outside a change, a complete copy is also sent to any other owner that asks. Such a stream
/// promises nothing; see Streams::refill().
class StreamSource {
 public:
  /// Returns the latest configuration for which this shard has durably stored a fence, or 0 if
  /// there is none.
  using Fenced = std::function<ConfigurationNumber(PartitionId)>;

  StreamSource(NodeId self, const Store& store, RepairedCopies& copies, Fenced fenced)
      : self_(self), store_(store), copies_(copies), fenced_(std::move(fenced)) {}

  void on_epoch(std::shared_ptr<const Epoch> epoch);

  /// Returns the reply to stream_open or stream_batch. The reply may include writes that are not
  /// durable yet, so the caller must hold it back until they are. Errors: decoding errors;
  /// not_owner; stale_configuration; unsure (this copy may lack data, or does not know the
  /// configuration yet); refused (the session has ended, or there is nothing to stream); store
  /// errors.
  [[nodiscard]] Result<Bytes> answer(wire::Kind kind, BytesView body,
                                     const wire::Envelope& envelope);
  /// Describes the records that a cold store must fetch before it answers.
  [[nodiscard]] std::vector<Wanted> wanted_by(const wire::StreamBatch& message) const;
  /// Returns the number of streams that this shard is sending.
  [[nodiscard]] std::size_t sessions() const { return sessions_.size(); }

 private:
  using Receiver = std::pair<PartitionId, NodeId>;
  struct Session {
    std::uint64_t id = 0;
    ConfigurationNumber opened;
  };

  [[nodiscard]] Result<Bytes> open(const wire::StreamOpen& message, const wire::Envelope& to);
  [[nodiscard]] Result<Bytes> batch(const wire::StreamBatch& message, const wire::Envelope& to);
  [[nodiscard]] UnknownRanges ranges_for(const wire::StreamBatch& message) const;
  /// Returns this node's copy of the partition, or an error if the copy may not be sent to
  /// `receiver`.
  [[nodiscard]] Result<const replica::PartitionCopy*> copy_for(const wire::ReplicaScope& scope,
                                                               NodeId receiver) const;

  NodeId self_;
  const Store& store_;
  RepairedCopies& copies_;
  Fenced fenced_;
  std::shared_ptr<const Epoch> epoch_;
  std::map<Receiver, Session> sessions_;
};

}  // namespace coterie::transfer
