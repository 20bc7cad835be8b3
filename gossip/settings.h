#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/instant.h"
#include "base/limits.h"

namespace coterie::gossip {

using namespace std::chrono_literals;

/// The tuning parameters of the gossip protocol. docs/reference/configuration.md lists the same
/// defaults, and tests/unit/gossip checks the resulting behaviour. In the formulas below, n is the
/// number of members, including this node, that have not died or left.
struct Settings {
  /// One member is probed in each interval, in random order.
  Duration probe_interval = 200ms;
  /// If a probed member sends no ack within this time, other members are asked to probe it. The
  /// timeout must be longer than a round trip, and at most half of probe_interval.
  Duration probe_timeout = 80ms;
  std::uint32_t indirect_probes = 3;
  /// If true, a member that has just passed on an ack is asked again in the next indirect probe.
  bool keeps_helper = false;

  /// These three settings determine how long a suspected member has to show that it is alive before
  /// it is declared dead (Lifeguard, section IV-B). This timeout begins at `longest`, and shrinks
  /// towards `shortest` as other members confirm the suspicion:
  ///   shortest = max(suspicion_least, suspicion_factor * log10(n) * probe_interval)
  ///   longest = suspicion_most_factor * shortest
  Duration suspicion_least = 1s;
  double suspicion_factor = 2.5;
  double suspicion_most_factor = 6;
  /// After this many other members have confirmed a suspicion, the shortest timeout applies.
  std::uint32_t confirmations = 3;
  /// During this final part of the suspicion timeout, the suspect is pinged in every gossip
  /// interval.
  Duration last_words = 400ms;

  /// In each interval, rumours go to `gossip_fanout` random members. Each rumour is sent at most
  /// retransmit_factor * ceil(log10(n + 1)) times.
  Duration gossip_interval = 100ms;
  std::uint32_t gossip_fanout = 3;
  std::uint32_t retransmit_factor = 4;
  /// How long rumours are still sent to a member after it is declared dead.
  Duration gossip_to_the_dead = 30s;
  /// How often this node contacts one of the dead members to see whether it is back.
  Duration reconnect_interval = 1s;
  /// A member is dropped from the member table this long after it died or left.
  Duration forget_after = 24h;

  /// How often this node exchanges member tables with a random member. Above 32 members the
  /// interval grows with log2(n).
  Duration push_pull_interval = 30s;
  /// This node keeps contacting a seed until it knows a live member with the seed's address. The
  /// delay between attempts doubles each time, from join_retry_least up to join_retry_most.
  Duration join_retry_least = 250ms;
  Duration join_retry_most = 30s;

  /// A slow node multiplies its probe interval and timeout by a factor between 1 and this number
  /// (Lifeguard, section IV-A).
  std::uint32_t local_health_most = 8;
  /// If a timer is late by more than this, the process is assumed to have stalled. Probes that
  /// were in flight during the stall do not count against any member.
  Duration stall_slack = 50ms;

  /// A reading of another node's clock is ignored if it may be off by more than this. A reading may
  /// be off by half a round trip.
  Duration clock_error_most = limits::clock_error_most;
  /// When this node gets a new epoch, it pings this many random members, so that they fetch it.
  /// Otherwise only the probes spread an epoch.
  std::uint32_t epoch_fanout = 0;

  /// The maximum size of an outgoing packet. A node that encrypts packets must lower this to leave
  /// room for the encryption overhead.
  std::size_t packet_bytes = limits::gossip_packet_bytes;
};

/// Returns `settings` with the times for a cluster that spans several sites. They allow for round
/// trips of up to 500 ms.
[[nodiscard]] inline Settings for_wide_area(Settings settings) {
  settings.probe_timeout = 500ms;
  // After the timeout, an indirect probe through a third site needs two more round trips.
  settings.probe_interval = 1500ms;
  // If only the link between two sites is cut, a single witness may be the only way around it.
  settings.keeps_helper = true;
  // Rumours also go to this node's own site first, so each must be sent more often.
  settings.retransmit_factor *= 2;
  settings.suspicion_least = 3s;
  // The probes are much rarer, but rumours are not. Smaller factors and fewer confirmations keep
  // the detection of a crash from slowing down as much as the probes.
  settings.suspicion_factor = 1;
  settings.suspicion_most_factor = 4;
  settings.confirmations = 2;
  settings.last_words = 1200ms;
  // While a site is cut off, many probes fail, and every node believes that it is slow.
  settings.local_health_most = 2;
  settings.clock_error_most = 300ms;
  settings.epoch_fanout = 8;
  return settings;
}

}  // namespace coterie::gossip
