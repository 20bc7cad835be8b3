#pragma once

#include <utility>

#include "base/address.h"
#include "base/bytes.h"
#include "base/error.h"
#include "base/log.h"
#include "base/wire/codec.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/members/calls.h"
#include "node/control/members/membership.h"
#include "ring/epoch.h"

namespace coterie {

/// Asks other nodes for epochs that this node has missed. Also sends this node's newest epoch to
/// other nodes that ask for it.
class EpochFetcher {
 public:
  struct Seams {
    Log& log;
    Calls& calls;
    const Membership& members;
    /// Called with each epoch that was fetched.
    EpochLog::Adopt learn;
  };
  explicit EpochFetcher(Seams seams) : seams_(std::move(seams)) {}

  /// Enables fetching. Until this is called, fetch() and seek() do nothing.
  void start() { has_started_ = true; }
  /// Asks the node at this gossip door for its epoch, unless an epoch is being fetched already.
  void fetch(const Address& from);
  /// Asks the node `from` for its epoch. Does nothing if an epoch is being fetched already, or if
  /// this node has no epoch yet.
  void seek(NodeId from);
  /// Answers another node's request for an epoch. The answer is empty unless this node's epoch is
  /// newer than the requester's.
  [[nodiscard]] Result<Bytes> answer(BytesView body, const wire::Envelope& envelope) const;

 private:
  Seams seams_;
  bool has_started_ = false;
  bool is_fetching_ = false;
  EpochNumber storing_;  // the fetched epoch that is being stored, or zero
};

}  // namespace coterie
