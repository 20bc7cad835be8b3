#pragma once

#include "base/bytes.h"
#include "base/error.h"
#include "gossip/packet.h"

/// Creates the errors that a node returns when it refuses to exchange member tables.
namespace coterie::gossip {

/// Returns the error to send when an exchange of member tables is refused because of `fault`.
[[nodiscard]] Error refusal(EnvelopeFault fault);

/// Builds a request that tests whether another node accepts this node's cluster name and
/// `cluster.gossip_key`. It asks for an exchange of member tables but contains no table, so the
/// answer is always an error. Its reason says whether the name or the key was rejected.
[[nodiscard]] Bytes exchange_to_check_seal(const Header& header, const PacketSeal& seal);

}  // namespace coterie::gossip
