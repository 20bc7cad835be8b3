#include "node/eviction/eviction_port.h"

#include <memory>
#include <utility>

#include "node/eviction/evictor.h"

namespace coterie::eviction {
namespace {

/// Keeps an Evictor for as long as its shard lives. It gets no connections.
struct EvictingServer final : PortServer {
  EvictingServer(const Port::Parts& parts, std::shared_ptr<Board> board)
      : evictor(parts.shard, parts.timers, std::move(board), parts.seed) {}

  void drain() override { evictor.stop(); }
  [[nodiscard]] bool is_drained() const override { return true; }
  void on_open(ConnectionId /*id*/, const StreamEnds& /*ends*/) override {}
  void on_bytes(ConnectionId /*id*/, BytesView /*bytes*/) override {}
  void on_input_end(ConnectionId /*id*/) override {}
  void on_sent(ConnectionId /*id*/) override {}
  void on_closed(ConnectionId /*id*/) override {}

  Evictor evictor;
};

}  // namespace

Port make_port() {
  const auto make_server = [board = std::make_shared<Board>()](const Port::Parts& parts) {
    return std::make_unique<EvictingServer>(parts, board);
  };
  return {.setting = {}, .address = {}, .refusal = {}, .make_server = make_server};
}

}  // namespace coterie::eviction
