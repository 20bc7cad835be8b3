#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/address.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "gossip/gossip.h"
#include "gossip/packet.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/members/calls.h"
#include "node/control/members/silence.h"

namespace coterie {

/// Contacts another node's gossip door over TCP, for cases in which gossip packets may not get
/// through. For example, it asks whether that node would accept this node's gossip at all.
class TcpProbes {
 public:
  struct Seams {
    Calls& calls;
    const EpochLog& epochs;
    const gossip::Gossip& gossip;
    const gossip::PacketSeal& seal;
  };
  TcpProbes(Seams seams, std::string cluster_name, RunId run)
      : seams_(seams), cluster_name_(std::move(cluster_name)), run_(run) {}

  /// Asks the node at the door whether it would accept this node's gossip. If the node refuses,
  /// `done` gets the reason. If the node accepts the gossip or does not answer, `done` gets
  /// nullopt.
  void check_seal(const Address& door, Duration patience,
                  std::function<void(std::optional<Silence>)> done) const;
  /// Makes the frame that asks another node whether it would accept this node's gossip.
  [[nodiscard]] Bytes seal_question(std::uint64_t request_id) const;
  /// Like seal_question(), but asks only about the cluster's name and key, and not about its id.
  [[nodiscard]] Bytes name_question(std::uint64_t request_id) const;
  /// Builds the frame that announces this process's address to another process that is using the
  /// same node id.
  [[nodiscard]] Bytes introduction(std::uint64_t request_id) const;

 private:
  [[nodiscard]] gossip::Header header() const;

  Seams seams_;
  std::string cluster_name_;
  RunId run_;
};

}  // namespace coterie
