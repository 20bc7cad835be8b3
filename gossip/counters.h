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

  // Dropped packets and stream messages, by reason.
  std::uint64_t dropped_malformed = 0;  // truncated, too large, or not a gossip packet
  std::uint64_t dropped_newer_version = 0;
  std::uint64_t dropped_other_cluster = 0;
  std::uint64_t dropped_unverified = 0;   // the key is unknown or the seal is wrong
  std::uint64_t dropped_own = 0;          // packets that this node sent and received back
  std::uint64_t dropped_misdirected = 0;  // pings that reached this node but name another node id
  std::uint64_t dropped_table_full = 0;   // new members refused by a full member table
  std::uint64_t dropped_plain = 0;        // not encrypted, although tls.mode requires it
  std::uint64_t dropped_replayed = 0;     // encrypted packets that came twice or may be old

  std::uint64_t probes = 0;
  std::uint64_t probes_indirect = 0;  // probes that needed the help of other members
  std::uint64_t probes_failed = 0;
  std::uint64_t suspicions = 0;       // suspicions that began here or were heard from others
  std::uint64_t deaths_declared = 0;  // members that this node itself declared dead
  std::uint64_t refutations = 0;      // times that this node refuted a claim about itself
  // How often this process stood still for a moment. It notices this when a timer fires late.
  std::uint64_t stalls = 0;
};

}  // namespace coterie::gossip
