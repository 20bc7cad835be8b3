#pragma once

#include <cstdint>
#include <vector>

#include "base/env/alarm.h"
#include "base/wire/frame.h"
#include "base/wire/messages_feed.h"
#include "node/common/clamped_clock.h"
#include "node/feed/note_logs.h"
#include "node/peers/connections.h"
#include "node/service/parked_frames.h"
#include "node/shard/copies/durable_gate.h"
#include "node/shard/copies/held_copies.h"

namespace coterie {

/// Serves the notes of one shard to the readers of feeds. A request for which there is no note yet
/// waits for one. Used by one thread.
class NoteRequests {
 public:
  struct Parts {
    const ClampedClock& clock;
    Timers& timers;
    Store& store;
    HeldCopies& held;
    DurableGate& gate;
    ParkedFrames& parked;
    Connections& connections;
  };

  NoteRequests(const Parts& parts, feed::NoteLogs& notes);
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body);

 private:
  struct Request {
    ConnectionId connection;
    std::uint64_t id = 0;
    wire::Notes asked;
    Instant until;
  };

  void answer_due();
  void serve(const Request& request);
  void answer(const Request& request);
  void refuse(const Request& request, const Error& error);

  Parts parts_;
  feed::NoteLogs& notes_;
  std::vector<Request> waiting_;
  Alarm alarm_;
};

}  // namespace coterie
