#pragma once

#include <cstdint>

namespace coterie::gossip {

/// Totals since the process started, for /metrics.
struct Counters {
  std::uint64_t packets_in = 0;
  std::uint64_t packets_out = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
  std::uint64_t exchanges_in = 0;
  std::uint64_t exchanges_out = 0;
  std::uint64_t exchanges_failed = 0;

  // Dropped UDP packets and TCP messages, by reason.
  std::uint64_t dropped_malformed = 0;  // truncated, too large, or not a gossip packet
  std::uint64_t dropped_newer_version = 0;
  std::uint64_t dropped_other_cluster = 0;
  std::uint64_t dropped_unverified = 0;   // the gossip key is unknown or the seal is wrong
  std::uint64_t dropped_own = 0;          // this node's own packets that came back to it
  std::uint64_t dropped_misdirected = 0;  // pings addressed to a different node id
  std::uint64_t dropped_table_full = 0;   // new members ignored because MemberTable was full
  std::uint64_t dropped_plain = 0;        // unencrypted packets when tls.mode requires encryption
  std::uint64_t dropped_replayed = 0;     // encrypted packets that are duplicates or may be replays

  std::uint64_t probes = 0;
  std::uint64_t probes_indirect = 0;  // probes that needed the help of other members
  std::uint64_t probes_failed = 0;
  std::uint64_t suspicions = 0;       // suspicions raised by this node or reported by others
  std::uint64_t deaths_declared = 0;  // members that this node itself declared dead
  std::uint64_t refutations = 0;      // times that this node refuted a claim about itself
  // The number of times that this process stalled, as detected by a timer firing late.
  std::uint64_t stalls = 0;
};

}  // namespace coterie::gossip
