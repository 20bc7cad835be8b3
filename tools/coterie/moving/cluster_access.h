#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "client/client.h"
#include "ring/bucket.h"
#include "tools/coterie/arguments.h"
#include "tools/coterie/moving/server.h"

namespace coterie::tool {

/// Returns the options for a connection to any Redis port of the cluster.
[[nodiscard]] Result<Server::Options> redis_ports_of(const Arguments& arguments,
                                                     const client::Client& client);
[[nodiscard]] Result<void> connect_to_cluster(Server& server);

/// Returns the number of the database that --bucket names, or else those of all databases.
[[nodiscard]] Result<std::vector<std::uint32_t>> chosen_databases(const Arguments& arguments,
                                                                  const client::Client& client);

/// Returns the bucket that is the database with this number. Error: `unavailable`.
[[nodiscard]] Result<Bucket> bucket_of_database(std::uint32_t number, const Arguments& arguments,
                                                client::Client& client);

/// What a reader of stored records must know to see the same keys as Redis clients.
struct ClusterLayout {
  struct Database {
    std::uint32_t number = 0;
    KeyLayout layout = KeyLayout::none;  ///< `none` in an eventual bucket
  };

  std::map<BucketId, Database> databases = {};
  std::vector<BucketId> catalogs = {};  ///< the buckets that may have the catalog; the first counts
  std::uint64_t now_ms = 0;             ///< the time of a node, which decides what has expired
};
/// Asks a node about the databases with these numbers. Errors: also `unsupported_version` from an
/// older node, and `forbidden`.
[[nodiscard]] Result<ClusterLayout> ask_layout(Server& cluster,
                                               const std::vector<std::uint32_t>& numbers);

}  // namespace coterie::tool
