#include "gossip/encryption/replay_guard.h"

#include <algorithm>

#include "base/limits/gossip_limits.h"

namespace coterie::gossip {

void ReplayGuard::prove(const Stamp& stamp, Duration earliest) {
  const Known first{.offset = earliest - stamp.uptime, .last_heard = earliest, .admitted = {}};
  Known& sender = senders_.try_emplace(stamp.process, first).first->second;
  sender.offset = std::max(sender.offset, first.offset);
  if (senders_.size() <= limits::gossip_senders) return;
  senders_.erase(std::ranges::min_element(
      senders_, {}, [](const auto& entry) { return entry.second.last_heard; }));
}

ReplayGuard::Verdict ReplayGuard::admit(Duration now, const Stamp& stamp) {
  const auto found = senders_.find(stamp.process);
  if (found == senders_.end()) return Verdict::unproven;
  Known& sender = found->second;
  auto& admitted = sender.admitted;
  const bool is_full = admitted.size() == limits::gossip_overtaking_packets;
  const auto at = std::ranges::lower_bound(admitted, stamp.uptime);
  if ((is_full && at == admitted.begin()) || (at != admitted.end() && *at == stamp.uptime)) {
    return Verdict::repeated;
  }
  // If the sender's clock runs faster than this node's, a packet may appear to come from the
  // future. In that case, lower the estimated clock offset so that the packet counts as sent just
  // now.
  sender.offset = std::min(sender.offset, now - stamp.uptime);
  const Duration sent = stamp.uptime + sender.offset;
  if (sent < Duration{0} || now - sent > limits::gossip_packet_age) return Verdict::unproven;
  admitted.insert(at, stamp.uptime);
  if (is_full) admitted.erase(admitted.begin());
  sender.last_heard = now;
  return Verdict::fresh;
}

}  // namespace coterie::gossip
