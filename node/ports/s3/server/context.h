#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/env/byte_streams.h"
#include "base/env/worker.h"
#include "base/random.h"
#include "node/accounts/accounts.h"
#include "node/config/host_rules.h"
#include "node/ports/s3/server/slots.h"
#include "node/ports/s3/server/store_opener.h"
#include "node/ports/s3/server/viewer.h"
#include "node/ports/s3/store/ledger.h"

namespace coterie::s3 {

/// The state that the connections of one shard share.
struct Context {
  const StoreParts& store;
  ByteStreams& streams;
  Worker& hasher;
  accounts::Accounts& accounts;
  Ledger& ledger;
  /// Without accounts, only these host names may be used.
  HostRules hosts;
  /// Knows the names of the public certificate.
  IsOwnHost is_certified = [](std::string_view) { return false; };
  /// A host name that ends with a dot and one of these begins with the name of a bucket.
  std::vector<std::string> domains;
  Random random;
  StoreOpener opener;
  MemoryPlan memory = {};
  Slots slots{store.clock, store.timers, memory};
  /// Downloads have slots of their own, so that slow readers cannot hold up all other requests.
  Slots download_slots{store.clock, store.timers, memory};
  Viewer::All viewers = {};
  std::size_t room_for_paused_extents = memory.s3_slots * shared_paused_extents_a_slot;

  [[nodiscard]] service::Standing standing() const {
    return store.requests.standing(service::Audience::files);
  }
  [[nodiscard]] std::uint64_t now_ms() const {
    return static_cast<std::uint64_t>(store.clock.wall_now().time_since_epoch().count());
  }
};

}  // namespace coterie::s3
