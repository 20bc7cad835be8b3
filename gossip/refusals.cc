#include "gossip/refusals.h"

#include "base/limits.h"
#include "base/wire/error_texts.h"

namespace coterie::gossip {

Error refusal(EnvelopeFault fault) {
  switch (fault) {
    case EnvelopeFault::other_cluster:
      return wire::error_with(ErrorReason::other_cluster_name);
    case EnvelopeFault::unverified:
      return wire::error_with(ErrorReason::other_gossip_key);
    case EnvelopeFault::newer_version:
      return {.code = ErrorCode::unsupported_version,
              .message = "gossip message of a newer version; upgrade this node"};
    default:
      return {.code = ErrorCode::corrupt, .message = "malformed gossip message"};
  }
}

Bytes exchange_to_check_seal(const Header& header, const PacketSeal& seal) {
  return EnvelopeWriter(EnvelopeKind::exchange_request, header, seal, limits::gossip_state_bytes)
      .finish();
}

}  // namespace coterie::gossip
