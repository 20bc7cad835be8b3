#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/env/transport.h"
#include "base/env/uv/uv_listener.h"
#include "base/env/uv/uv_loop.h"
#include "base/env/uv/uv_transport.h"
#include "ring/epoch.h"

namespace coterie::client_tests {

/// A cluster of one node with one shard. It has its own thread and loopback port, and keeps values
/// in memory.
class LoopbackServer final : private TransportHandler {
 public:
  LoopbackServer();
  ~LoopbackServer() override;

  [[nodiscard]] std::string seed() const { return listener_->address().text(); }
  /// From now on the server does not answer gets and puts.
  void fall_silent() { is_silent_ = true; }
  /// Returns how many passwords the server has got.
  [[nodiscard]] int log_ins() const { return log_ins_; }
  [[nodiscard]] std::string id() const { return to_hex(epoch_->members().front().id); }

 private:
  void on_open(ConnectionId, const wire::Hello&) override {}
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) override;
  void on_closed(ConnectionId, const Error&) override {}
  [[nodiscard]] Bytes answer(const wire::FrameHeader& header, BytesView body);

  UvLoop loop_;
  UvTransport transport_;
  std::unique_ptr<UvListener> listener_;
  std::shared_ptr<const Epoch> epoch_;
  std::map<Bytes, std::vector<Bytes>> values_;
  std::atomic<bool> is_silent_ = false;
  std::atomic<int> log_ins_ = 0;
  std::thread thread_;
};

}  // namespace coterie::client_tests
