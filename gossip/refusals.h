#pragma once

#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "gossip/packet.h"

/// Creates and recognizes the errors that a node returns when it refuses to exchange member tables.
namespace coterie::gossip {

/// Returns the error to send when an exchange of member tables is refused because of `fault`.
[[nodiscard]] Error refusal(EnvelopeFault fault);

/// Returns the reason why another node refused an exchange of member tables, or nullopt if `error`
/// is not such a refusal. The reason is recognized by the error message alone, so the messages of
/// refusal() must never change.
[[nodiscard]] std::optional<EnvelopeFault> fault_in(const Error& error);

/// Builds a request that tests whether another node accepts this node's cluster name and
/// `cluster.gossip_key`. It asks for an exchange of member tables but contains no table, so the
/// answer is always an error. Pass that error to fault_in(): `other_cluster` or `unverified` means
/// that the name or the key was rejected.
[[nodiscard]] Bytes exchange_to_check_seal(const Header& header, const PacketSeal& seal);

}  // namespace coterie::gossip
