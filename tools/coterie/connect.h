#pragma once

#include "client/client.h"
#include "tools/coterie/arguments.h"
#include "tools/coterie/outage.h"

namespace coterie::tool {

/// Connects to the cluster, and waits for it while the patience lasts.
[[nodiscard]] inline Result<client::Client> wait_for_cluster(const Arguments& arguments,
                                                             const Patience& patience) {
  Result<client::Client> client = std::unexpected(Error());
  const auto connected = Outage("the cluster", patience).insist([&]() -> Result<void> {
    client = client::Client::connect(client_options(arguments));
    if (!client) return std::unexpected(client.error());
    return {};
  });
  if (!connected) return std::unexpected(connected.error());
  return client;
}

}  // namespace coterie::tool
