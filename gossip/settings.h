#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/instant.h"
#include "base/limits.h"

namespace coterie::gossip {

using namespace std::chrono_literals;

/// Gossip's intervals, timeouts and counts. docs/configuration.md lists the same defaults, and
/// tests/unit/gossip checks what they achieve. Below, n is the number of members that are neither
/// dead nor left, including this node.
struct Settings {
  /// One member is probed in each interval, in random order.
  Duration probe_interval = 200ms;
  /// If no ack comes within this time, other members are asked to probe. This must be longer than a
  /// round trip, and at most half of probe_interval.
  Duration probe_timeout = 80ms;
  std::uint32_t indirect_probes = 3;

  /// How long a suspect has to refute the suspicion before it is declared dead (Lifeguard, section
  /// IV-B). The timeout begins at `longest`, and each confirmation moves it towards `shortest`:
  ///   shortest = max(suspicion_least, suspicion_factor * log10(n) * probe_interval)
  ///   longest = suspicion_most_factor * shortest
  Duration suspicion_least = 1s;
  double suspicion_factor = 2.5;
  double suspicion_most_factor = 6;
  /// After this many other members have confirmed a suspicion, the shortest timeout applies.
  std::uint32_t confirmations = 3;
  /// When a suspect has only this much time left to refute the suspicion, it is pinged in every
  /// gossip interval.
  Duration last_words = 400ms;

  /// In each interval, rumours go to `gossip_fanout` random members. Each rumour is sent at most
  /// retransmit_factor * ceil(log10(n + 1)) times.
  Duration gossip_interval = 100ms;
  std::uint32_t gossip_fanout = 3;
  std::uint32_t retransmit_factor = 4;
  /// How long a dead member still gets rumours.
  Duration gossip_to_the_dead = 30s;
  /// In each such interval, one dead member is asked whether it is back.
  Duration reconnect_interval = 1s;
  /// Members that have been dead or left for this long are dropped from the member table.
  Duration forget_after = 24h;

  /// How often this node exchanges member tables with a random member. Above 32 members the
  /// interval grows with log2(n).
  Duration push_pull_interval = 30s;
  /// A seed is tried again until a living member has its address. The pause between two tries
  /// doubles each time, from join_retry_least up to join_retry_most.
  Duration join_retry_least = 250ms;
  Duration join_retry_most = 30s;

  /// A slow node multiplies its probe interval and timeout by a factor between 1 and this number
  /// (Lifeguard, section IV-A).
  std::uint32_t local_health_most = 8;
  /// If a timer fires too late by more than this, the process was stalled. Probes that were running
  /// then do not count against any member.
  Duration stall_slack = 50ms;

  /// The largest packet that this node makes. A node that encrypts packets needs a lower value.
  std::size_t packet_bytes = limits::gossip_packet_bytes;
};

}  // namespace coterie::gossip
