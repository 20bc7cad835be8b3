#pragma once

#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "gossip/packet.h"

/// Makes and recognizes the errors with which a node refuses an exchange of member tables.
namespace coterie::gossip {

/// Returns the error with which this node answers an exchange that has this fault.
[[nodiscard]] Error refusal(EnvelopeFault fault);

/// Returns the fault from which refusal() made this error, or nullopt if it is another error. The
/// message text alone identifies the fault, so these texts must never change.
[[nodiscard]] std::optional<EnvelopeFault> fault_in(const Error& error);

/// Returns an exchange request that tests whether another node accepts this cluster name and key.
/// The request has no member table, so the answer is always an error. The test has failed if
/// fault_in() returns `other_cluster` or `unverified` for that error.
[[nodiscard]] Bytes exchange_to_check_seal(const Header& header, const PacketSeal& seal);

}  // namespace coterie::gossip
