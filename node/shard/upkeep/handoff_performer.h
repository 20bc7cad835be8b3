#pragma once

#include <memory>

#include "node/common/ring_view.h"
#include "node/peers/peer_calls.h"
#include "node/peers/peer_links.h"
#include "node/service/admission.h"
#include "node/shard/copies/local_copies.h"
#include "node/transfer/hinted_handoff/handoff_port.h"

namespace coterie {

/// Does the I/O for transfer::Handoff: it reads this shard's copies and sends other owners the
/// writes that they missed.
class HandoffPerformer final : public transfer::HandoffPort {
 public:
  struct Parts {
    const Clock& clock;
    LocalCopies& copies;
    const PeerLinks& links;
    PeerCalls& calls;
    const service::Admission& admission;
  };

  explicit HandoffPerformer(const Parts& parts) : parts_(parts) {}
  void set_view(std::shared_ptr<const RingView> view) { view_ = std::move(view); }

  [[nodiscard]] Reach reach(NodeId node) const override;
  [[nodiscard]] Result<Current> current(PartitionId partition, BytesView key) override;
  [[nodiscard]] Result<void> keep(const wire::ReplicaWrite& message) override;
  [[nodiscard]] bool send(NodeId to, const wire::ReplicaWrite& message, Duration patience,
                          Done done) override;
  [[nodiscard]] bool relay(std::span<const NodeId> to, const wire::ReplicaWrite& message,
                           Duration patience, const Stored& stored) override {
    return parts_.calls.relay(to, message, patience, stored);
  }
  [[nodiscard]] bool is_busy() const override;

 private:
  Parts parts_;
  std::shared_ptr<const RingView> view_;
};

}  // namespace coterie
