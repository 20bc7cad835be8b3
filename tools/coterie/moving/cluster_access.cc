#include "tools/coterie/moving/cluster_access.h"

#include <algorithm>
#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <sstream>
#include <thread>
#include <utility>

#include "base/env/posix/system.h"
#include "base/host.h"
#include "client/core/core.h"
#include "client/core/core_access.h"
#include "tools/repeat.h"

namespace coterie::tool {
namespace {

ClusterLayout layout_in_info(const Bytes& info, const std::vector<std::uint32_t>& numbers) {
  ClusterLayout out;
  std::istringstream lines(info);
  for (std::string line; lines >> line;) {
    std::uint32_t number = 0;
    BucketId bucket;
    if (std::sscanf(line.c_str(), "%*[a-z]%9" SCNu32 ":bucket=%9" SCNu32, &number, &bucket.value) !=
        2) {
      continue;
    }
    if (line.starts_with("catalog")) out.catalogs.push_back(bucket);
    if (!line.starts_with("db") || std::ranges::count(numbers, number) == 0) continue;
    for (const KeyLayout layout : {KeyLayout::none, KeyLayout::tags, KeyLayout::atomic}) {
      if (line.contains(",layout=" + Bytes(name_of(layout))))
        out.databases[bucket] = {number, layout};
    }
  }
  return out;
}

Result<ClusterLayout> ask_layout_once(Server& cluster, const std::vector<std::uint32_t>& numbers) {
  // SELECT gives the reason if a database is not served.
  for (const std::uint32_t number : numbers) {
    if (auto good = cluster.select(number); !good) return std::unexpected(good.error());
  }
  const auto answers = cluster.ask_all(std::vector<Words>{{"INFO", "layout"}, {"TIME"}});
  if (!answers) return std::unexpected(answers.error());
  for (const Answer& answer : *answers) {
    if (!answer.is_error()) continue;
    return fail(answer.text.starts_with("NOPERM") ? ErrorCode::forbidden : ErrorCode::refused,
                answer.text);
  }
  const Bytes& info = answers->front().text;
  if (info.empty()) return fail(ErrorCode::unsupported_version, "a node runs an older release");
  ClusterLayout out = layout_in_info(info, numbers);
  const Answer& time = answers->back();
  out.now_ms = std::strtoull(time[0].text.c_str(), nullptr, 10) * 1000 +
               std::strtoull(time[1].text.c_str(), nullptr, 10) / 1000;
  return out;
}

}  // namespace

Result<Server::Options> redis_ports_of(const Arguments& arguments, const client::Client& client) {
  Server::Options out{.tls = arguments.access.public_ports_tls,
                      .account = arguments.access.account,
                      .patience = Patience(std::chrono::seconds(arguments.retry_for_s))};
  std::vector<Address> local;
  for (const client::Client::RedisNode& node : client.redis_nodes()) {
    auto address = Address::parse(node.redis_address);
    if (!address) continue;
    out.node_ids.push_back(node.id);
    // A loopback address is right only if this program runs on the node's machine. Try it last.
    if (is_loopback_host(address->host) && !is_loopback_host(node.client_host)) {
      local.push_back(*address);
      address->host = node.client_host;
    }
    out.addresses.push_back(*std::move(address));
  }
  out.addresses.insert(out.addresses.end(), local.begin(), local.end());
  if (!out.addresses.empty()) return out;
  return fail(ErrorCode::refused,
              "no node of the cluster has a Redis port. Set redis.listen in the files of the "
              "nodes, and upgrade the nodes if they are older than this program");
}

Result<void> connect_to_cluster(Server& server) {
  const auto good = server.connect();
  if (good) return {};
  return fail(good.error().code, "cannot use the Redis port " + good.error().message);
}

Result<std::vector<std::uint32_t>> chosen_databases(const Arguments& arguments,
                                                    const client::Client& client) {
  std::vector<std::uint32_t> out;
  const auto look = [&](const client::Client& at) {
    for (const auto& [bucket, number] : at.redis_databases()) {
      if (!arguments.names_bucket || bucket == arguments.bucket) out.push_back(number);
    }
  };
  look(client);
  // A cluster that has just started takes a moment to give its buckets their numbers.
  const SystemClock clock;
  const Instant end = clock.now() + std::chrono::milliseconds(arguments.deadline_ms);
  while (out.empty() && clock.now() < end) {
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
    if (const auto fresh = client::Client::connect(client_options(arguments))) look(*fresh);
  }
  std::ranges::sort(out);
  if (!out.empty()) return out;
  return fail(
      ErrorCode::unknown_bucket,
      (arguments.names_bucket ? "no Redis database has the bucket \"" + arguments.bucket + '"'
                              : "the cluster has no Redis database") +
          ". cluster-admin bucket list shows the buckets and their numbers");
}

Result<Bucket> bucket_of_database(std::uint32_t number, const Arguments& arguments,
                                  client::Client& client) {
  std::optional<Bucket> found;
  const auto find = [&](const client::ClientCore& core, client::Callback<bool> done) {
    for (const auto& [id, its_number] : core.known_ring().redis_databases) {
      const Bucket* bucket = core.epoch()->bucket(id);
      if (its_number == number && bucket != nullptr) found = *bucket;
    }
    done(true);
  };
  repeat_until({std::chrono::milliseconds(arguments.deadline_ms), outage_retry_pause}, [&] {
    (void)client::CoreAccess::wait(client, find);
    // The database may be newer than the client's ring. An unknown bucket makes it ask again.
    if (!found) (void)client.get({.bucket = "no such bucket", .partition_key = "?"});
    return found.has_value();
  });
  if (found) return *std::move(found);
  return fail(ErrorCode::unavailable,
              "the asked node does not know the bucket of database " + std::to_string(number));
}

Result<ClusterLayout> ask_layout(Server& cluster, const std::vector<std::uint32_t>& numbers) {
  Result<ClusterLayout> out;
  // A new database takes a moment to get its layout.
  const auto good = cluster.repeat([&]() -> Result<void> {
    out = ask_layout_once(cluster, numbers);
    if (!out || out->databases.size() == numbers.size()) return {};
    return fail(ErrorCode::unavailable, "a node does not know the layout of each database");
  });
  if (!good) return std::unexpected(good.error());
  return out;
}

}  // namespace coterie::tool
