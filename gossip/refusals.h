#pragma once

#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "gossip/packet.h"

/// Creates and recognizes the errors that a node returns when it refuses to exchange member tables.
namespace coterie::gossip {

/// Returns the error to send when an exchange of member tables is refused because of `fault`.
[[nodiscard]] Error refusal(EnvelopeFault fault);

/// The inverse of refusal(). Returns nullopt if the error did not come from refusal(). The fault is
/// recognized by the error message alone, so those messages must never change.
[[nodiscard]] std::optional<EnvelopeFault> fault_in(const Error& error);

/// Returns a table-exchange request that only tests whether another node accepts this cluster name
/// and key. The request has no member table, so the answer is always an error. The name or key was
/// rejected if fault_in() returns `other_cluster` or `unverified` for that error.
[[nodiscard]] Bytes exchange_to_check_seal(const Header& header, const PacketSeal& seal);

}  // namespace coterie::gossip
