#pragma once

#include <cstdint>
#include <memory>

#include "base/env/turns.h"
#include "base/ids.h"
#include "node/common/ring_view.h"
#include "node/peers/connections.h"
#include "node/ports/native/client_epochs.h"
#include "node/service/client_protocol.h"
#include "node/service/file_rules.h"
#include "node/service/service.h"

namespace coterie {

/// Serves clients that use the native protocol, on one shard (docs/reference/protocol.md). It turns
/// frames into requests and answers into frames, and sends the ring to clients. Nodes also use this
/// protocol to pass clients' requests on to other nodes.
class NativeProtocol final : public service::ClientProtocol {
 public:
  struct Parts {
    NodeId self;
    const Turns& turns;
    Connections& connections;
    service::Service& service;
    service::FileRules file_rules;
  };

  /// The constructor registers this object with the service.
  explicit NativeProtocol(const Parts& parts);
  void set_view(std::shared_ptr<const RingView> view);

  /// Serves one frame. The table in shard.cc says which kinds of frame come here.
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body);

  [[nodiscard]] Result<service::Answer> to_answer(const wire::GetReply& reply) const override;
  [[nodiscard]] Result<service::Answer> to_answer(const wire::PutReply& reply) const override;
  [[nodiscard]] Result<service::Answer> to_answer(const wire::ScanReply& reply) const override;
  [[nodiscard]] Result<service::Answer> to_answer(const wire::ApplyReply& reply) const override;
  [[nodiscard]] service::Answer to_answer(const Error& error) const override;
  [[nodiscard]] service::Answer translate(const wire::FrameHeader& header,
                                          BytesView body) const override;
  void send(ConnectionId connection, std::uint64_t request_id, service::Answer&& answer) override;
  [[nodiscard]] ConnectionLoad* load(ConnectionId connection) override;

 private:
  [[nodiscard]] Bytes ring_reply(ConnectionId connection, const wire::RingRequest& request,
                                 std::uint64_t request_id);

  Parts parts_;
  service::ProtocolId id_;
  std::shared_ptr<const RingView> view_;
  BucketId system_bucket_;  // the id of the system bucket, or 0 if the epoch has none
  bool has_rate_limits_ = false;
  ClientEpochs epochs_;
};

}  // namespace coterie
