#pragma once

#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/wire/messages.h"

namespace coterie::client {

/// Remembers how nodes have answered this client. The ring's list of dead nodes comes from a single
/// node, which may be cut off or may not have noticed a failure yet. So the client's own recent
/// observations count more.
class Standing {
 public:
  void on_answer(NodeId node, Instant now);
  /// Notes a failed try. If the error means that something is wrong with the node, the client
  /// prefers all other nodes for a second.
  void on_failure(NodeId node, ErrorCode code, Instant now);

  static constexpr int doubt_most = 2;
  /// Returns how likely a request to `node` is to fail, from 0 (the node seems fine) to 2 (it is
  /// dead or has just failed). `told` is the node's state as the cluster reported it. `is_usable`
  /// is false if the link to the node cannot be used at present.
  [[nodiscard]] int doubt(NodeId node, wire::Liveness told, bool is_usable, Instant now) const;

 private:
  struct Seen {
    NodeId node;
    Instant answered = Instant::min();
    Instant failed = Instant::min();
  };
  Seen& of(NodeId node);

  std::vector<Seen> seen_;  // sorted by node
};

}  // namespace coterie::client
