#pragma once

#include <memory>
#include <vector>

#include "base/address.h"
#include "bench/protocols/session.h"
#include "bench/workload/key_space.h"
#include "client/core/connections/client_tls.h"
#include "client/options.h"

namespace coterie::bench {

struct CoterieTarget {
  std::vector<Address> seeds;
  client::Options client;
  client::Quorum r;
  client::Quorum w;
  bool is_adding = false;  ///< if true, writes add 1 instead of putting a value
  bool has_sessions = false;
  std::shared_ptr<Tls> tls = {};  ///< the TLS setup, or null if TLS is off
};

/// Makes sessions that use the SDK on the driver's thread. Each put uses the newest context that is
/// known for its key. If a key has several concurrent values after a put, the session reads the key
/// again, so that the next put replaces them all. In a linearizable bucket, puts have no context.
/// `space` must outlive the sessions.
[[nodiscard]] MakeSession coterie_sessions(CoterieTarget target, KeySpace& space);

}  // namespace coterie::bench
