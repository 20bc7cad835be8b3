#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "base/env/alarm.h"
#include "node/peers/connections.h"
#include "node/shard/snapshots/reads.h"

namespace coterie::snapshots {

/// Serves the messages of base/wire/messages_snapshots.h on one shard. Used by one thread.
class Requests {
 public:
  struct Parts {
    NodeId self;
    const Clock& clock;
    Timers& timers;
    HeldCopies& held;
    DurableGate& gate;
    Connections& connections;
    ReadParts reads;
  };

  explicit Requests(Parts parts);

  /// Serves one frame. The table in shard.cc says which kinds of frame come here.
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body);
  void set_epoch(std::shared_ptr<const Epoch> epoch) { epoch_ = std::move(epoch); }
  [[nodiscard]] std::size_t size() const { return leases_.size(); }

 private:
  struct Lease {
    std::shared_ptr<Kept> kept;
    ConnectionId connection;
    Instant renewed;
  };
  struct Pause {
    std::uint64_t snapshot = 0;
    std::shared_ptr<Kept> kept;
  };

  [[nodiscard]] Result<Bytes> step(ConnectionId connection, const wire::SnapshotStep& step);
  [[nodiscard]] Result<void> begin_pause(const wire::SnapshotStep& step);
  void end_pause();
  [[nodiscard]] bool is_orphan(const Lease& lease) const;
  void expire();
  void send(ConnectionId connection, std::uint64_t request_id, Result<Bytes> frame);

  Parts parts_;
  std::shared_ptr<const Epoch> epoch_;
  std::optional<Pause> pause_;
  // A snapshot gets here only if its `resume` has arrived during its pause.
  std::map<std::uint64_t, Lease> leases_;
  Alarm pause_timer_;
  Alarm lease_timer_;
};

}  // namespace coterie::snapshots
