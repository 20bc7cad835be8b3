#pragma once

#include <chrono>
#include <string_view>
#include <vector>

#include "base/address.h"
#include "bench/protocols/protocol.h"
#include "bench/protocols/session.h"
#include "bench/workload/key_space.h"

namespace coterie::bench {

/// The servers of a benchmarked system other than Coterie, and how keys are assigned to them.
struct WireTarget {
  /// The IPv4 addresses of the servers.
  std::vector<Address> servers;
  MakeProtocol make_protocol;
  /// Returns the index of the server that is responsible for `key`. If no function is set, session
  /// i sends all its requests to server i % servers.size().
  std::function<std::size_t(std::string_view key)> route;
  std::chrono::milliseconds deadline{5000};
  /// How many connections a session has to its server. An operation takes the one with the fewest
  /// operations in progress. It must be 1 if `route` is set.
  std::size_t pool = 1;
  /// True if a write must name the revision that it replaces. The KeySpace keeps the revisions.
  bool has_revisions = false;
};

/// Returns a factory for sessions that can read, update and insert. A session has a connection to
/// every server that it may use. If a connection breaks or a request times out, the session ends
/// and all its pending operations fail. `space` must outlive the sessions.
[[nodiscard]] MakeSession wire_sessions(WireTarget target, KeySpace& space);

}  // namespace coterie::bench
