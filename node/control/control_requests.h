#pragma once

#include <functional>

#include "base/bytes.h"
#include "base/env/transport.h"
#include "base/error.h"
#include "base/wire/codec.h"
#include "node/common/file_jobs.h"
#include "node/control/epochs/epoch_decisions.h"
#include "node/control/epochs/epoch_fetcher.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/epochs/epoch_pushes.h"
#include "node/control/epochs/founding.h"
#include "node/control/epochs/running_changes.h"
#include "node/control/epochs/voting.h"
#include "node/control/members/calls.h"
#include "node/control/members/gossip_driver.h"
#include "node/control/orders/node_survey.h"
#include "node/control/recovery/mark_keeper.h"
#include "node/control/recovery/restore_check.h"

namespace coterie {

/// Handles the frames that other nodes send to this node's gossip door. It dispatches each request
/// to the component that serves it, and sends the answer. The sender need not be a member: nodes
/// that have no cluster yet may send requests, too (see Control::admits()).
class ControlRequests {
 public:
  struct Parts {
    Calls& calls;
    FileJobs& files;
    const EpochLog& epochs;
    GossipDriver& gossip;
    GossipKeys& keys;
    Founding& founding;
    const EpochFetcher& fetcher;
    Voting& voting;
    EpochDecisions& decisions;
    const RunningChanges& changes;
    RestoreCheck& restore;
    MarkKeeper& keeper;
    const NodeSurvey& survey;
    const EpochPushes& pushes;
  };
  explicit ControlRequests(Parts parts) : parts_(parts) {}

  void attach(Transport& transport) { transport_ = &transport; }
  void close(ConnectionId connection) { transport_->close(connection); }
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body);

 private:
  struct Frame {
    ConnectionId connection;
    const wire::FrameHeader& header;
    BytesView body;

    [[nodiscard]] wire::Envelope envelope() const { return {.request_id = header.request_id}; }
  };
  struct Row;
  struct Table;

  /// Sends the answer, or the error, to the node that sent the request.
  void answer(const Frame& request, Result<Bytes> answer);
  /// Returns a function that does the same, and may be called when the frame is gone.
  [[nodiscard]] std::function<void(Result<Bytes>)> later_answer(const Frame& request);
  /// Sends the answer when the files that the request has changed are written.
  void answer_when_stored(const Frame& request, Result<Bytes> answer);
  void vote(const Frame& request);
  [[nodiscard]] Result<Bytes> take_mark(const Frame& request);

  Parts parts_;
  Transport* transport_ = nullptr;
};

}  // namespace coterie
