#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"

/// The messages between nodes in different sites (docs/internals/sites.md, The link).
namespace coterie::wire {

/// Several frames, which the receiver handles in order.
struct Bundle {
  bool is_compressed = false;  ///< by compress(), with zstd
  BytesView frames;
};

struct Recipient {
  NodeId node;
  std::uint64_t request_id = 0;  ///< the id that this node's answer must have
};

/// Asks an owner to pass a write on to other owners in its site. If it is a recipient itself, it
/// answers as usual. For each other recipient, it sends a Relayed.
struct Relay {
  std::vector<Recipient> recipients;
  BytesView write;  ///< the body of a ReplicaWrite
};

/// The answer of one recipient of a Relay.
struct Relayed {
  NodeId from;
  /// True if the recipient cannot be reached, and the relay has stored a hint for it.
  bool is_hinted = false;
  BytesView refusal;  ///< the body of an ErrorReply; empty if the recipient has stored the write
};

}  // namespace coterie::wire
