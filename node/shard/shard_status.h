#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/env/traffic.h"
#include "base/histogram.h"
#include "base/ids.h"
#include "base/instant.h"
#include "node/common/ring_view.h"
#include "node/coordinator/common/parts.h"
#include "node/index/status.h"
#include "node/service/activity/report.h"
#include "node/service/service.h"
#include "node/service/standing.h"
#include "node/service/tenants/held_back.h"
#include "node/shard/copies/local_replicas.h"
#include "node/transfer/anti_entropy/anti_entropy.h"
#include "node/transfer/hinted_handoff/handoff.h"
#include "node/transfer/purge/purge.h"
#include "node/transfer/scrub/scrub.h"
#include "node/transfer/stream/stream_status.h"
#include "storage/store.h"

namespace coterie {

/// The state and the counters of a shard at one moment, for status and metrics.
struct ShardStatus {
  ShardIndex shard;
  StoreStatus store;
  std::size_t copies = 0;
  std::size_t unsure_copies = 0;
  // The number of copies that may have lost writes in a power failure. They refuse reads only for
  // buckets with interval durability.
  std::size_t copies_in_doubt = 0;
  service::Standing standing = service::Standing::serving;
  std::size_t connections = 0;
  std::size_t operations = 0;
  std::size_t waiting_for_log = 0;
  std::uint64_t refused = 0;  // requests that admission control refused
  std::uint64_t forwarded = 0;
  std::uint64_t hints_left = 0;
  std::uint64_t evicted = 0;
  std::uint64_t leftover_bytes = 0;  // of flushed keys
  // All requests that were dropped because their deadline had passed. Includes `served.expired`.
  std::uint64_t expired = 0;
  // The number of requests that are waiting for their records to be read from disk.
  std::size_t parked = 0;
  // The number of requests refused because too many others were waiting for the disk.
  std::uint64_t parked_refused = 0;
  std::size_t snapshots = 0;
  std::uint64_t frames_undecodable = 0;
  std::uint64_t compression_saved_bytes = 0;  ///< in messages to other nodes
  // Clients that were disconnected because they did not read their answers.
  std::uint64_t clients_cut_off = 0;
  std::uint64_t clock_readings_clamped = 0;
  WallTime wall;  // the current time on the clock that the shard uses for timestamps
  std::optional<WallTime> unconfirmed_since;  ///< see Shard::unconfirmed_since()
  bool are_owners_new = false;                ///< see UncheckedCopies::are_owners_new()
  std::vector<Unreached> unreached;           ///< see PeerLinks::unreached()
  std::vector<BucketId> full_buckets;         ///< the buckets that refuse data at their size limit
  std::vector<tenants::HeldBack> held_back;   ///< sorted by bucket
  service::Service::Counters served;
  LocalCopies::Counters local;
  HeldCopies::Counters held;
  CopyPurges::Counters purged;
  FallbackCopies::Counters fallback;
  transfer::HandoffStatus handoff;
  transfer::PurgeStatus purge;
  transfer::AntiEntropyStatus anti_entropy;
  transfer::ScrubStatus scrub;
  transfer::StreamsStatus streams;
  std::vector<feed::NoteLogs::Status> feeds;
  std::vector<index::Status> indexes;
  coordinator::Counters coordinator;
  activity::Report requests;
  std::vector<coordinator::OwnerTimes::Owner> owner_times;
  Traffic traffic;
  Histogram turns;  // how long each iteration of the shard's event loop took
};

}  // namespace coterie
