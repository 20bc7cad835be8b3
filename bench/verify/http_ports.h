#pragma once

#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/address.h"
#include "base/error.h"
#include "base/random.h"
#include "bench/verify/judge/history.h"
#include "client/client.h"
#include "tools/cli/access.h"
#include "tools/cluster_admin/fetch.h"

namespace coterie::bench::verify {

/// The HTTP ports of a cluster, and which of them belong to the owners of a key. Any thread may use
/// this object.
class HttpPorts {
 public:
  /// `ring_reader` must have a background thread.
  HttpPorts(client::Client ring_reader, tool::Access access, std::chrono::milliseconds deadline)
      : ring_reader_(std::move(ring_reader)), access_(std::move(access)), deadline_(deadline) {}

  /// Replaces all addresses. The list must not be empty.
  void set(const std::vector<std::string>& addresses);
  /// Asks each port for the id of its node, unless that is known. Fails if no id is known then.
  [[nodiscard]] Result<void> identify_all();
  [[nodiscard]] std::string draw(Random& random) const;
  /// Returns the known ports of the key's owners. The preferred coordinator is first.
  [[nodiscard]] std::vector<std::string> owners_of(const client::Key& key);

  /// Sends a request once, and only to a member of the cluster, because it may carry a password.
  /// Sets `route`. The errors are those of admin_tool::fetch().
  [[nodiscard]] Result<admin_tool::Fetched> send(const std::string& address, const client::Key& key,
                                                 const admin_tool::HttpRequest& request,
                                                 Route& route);

 private:
  [[nodiscard]] Result<Address> identify(const std::string& address);

  client::Client ring_reader_;
  tool::Access access_;
  std::chrono::milliseconds deadline_;
  mutable std::mutex mutex_;
  std::map<std::string, std::optional<NodeId>> nodes_;  ///< by address
};

}  // namespace coterie::bench::verify
