#include "client/feed/cluster.h"

#include <utility>

#include "client/core/core.h"

namespace coterie::client::feed {
namespace {

class ClusterOfCore final : public Cluster {
 public:
  explicit ClusterOfCore(ClientCore& core) : core_(core) {}

  [[nodiscard]] const Clock& clock() const override { return core_.environment().clock; }
  [[nodiscard]] Timers& timers() const override { return core_.environment().timers; }
  [[nodiscard]] const Epoch& epoch() const override { return *core_.known_ring().epoch; }
  [[nodiscard]] std::uint16_t shards_of(NodeId node) const override {
    const Ring::Node* known = core_.known_ring().node(node);
    return known == nullptr ? std::uint16_t{0} : known->shards;
  }
  [[nodiscard]] std::chrono::milliseconds deadline() const override { return core_.deadline(); }
  void seek_ring(EpochNumber wanted) override { core_.seek_ring(wanted); }
  void send(FrameCall call, std::chrono::milliseconds patience) override {
    core_.send(std::move(call), patience);
  }

 private:
  ClientCore& core_;
};

}  // namespace

std::unique_ptr<Cluster> cluster_of(ClientCore& core) {
  return std::make_unique<ClusterOfCore>(core);
}

}  // namespace coterie::client::feed
