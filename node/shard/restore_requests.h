#pragma once

#include <cstddef>

#include "base/wire/codec.h"
#include "node/common/background_budget.h"
#include "node/peers/connections.h"
#include "node/shard/copies/durable_gate.h"
#include "node/shard/copies/local_replicas.h"

namespace coterie {

/// Serves wire::RestoreBatch: it stores many records of a backup in this shard's own copies. A
/// restored record is the same on each owner, so it needs no coordinator. Used by one thread.
class RestoreRequests {
 public:
  struct Parts {
    const Clock& clock;
    const Store& store;
    LocalReplicas& replicas;
    DurableGate& gate;
    Connections& connections;
    BackgroundBudget& budget;
    std::uint64_t value_bytes = 0;  ///< the limit of a value
  };

  explicit RestoreRequests(const Parts& parts) : parts_(parts) {}

  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body);

 private:
  /// Returns the number of records. After an error, some of them may be stored.
  [[nodiscard]] Result<std::uint32_t> store(BytesView body);
  [[nodiscard]] Result<void> store(const wire::RestoredRecord& record);

  Parts parts_;
  std::size_t waiting_bytes_ = 0;
};

}  // namespace coterie
