#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/ports/admin/health/facts.h"
#include "ring/birth.h"

/// Samples of a cluster, as its admin doors see it.
namespace coterie::admin_samples {

inline NodeId node_id(std::uint64_t number) {
  return {.high = 0x1111111111111111 * number, .low = number};
}

/// Returns an epoch with the nodes 1..n. The zones are given to the nodes in turn.
inline std::shared_ptr<const Epoch> epoch_of(
    std::size_t nodes, const std::vector<std::string>& zones = {"a", "b", "c"}, std::uint32_t r = 2,
    std::uint32_t w = 2, std::uint32_t replicas = 3) {
  BirthInput input{
      .cluster = {.high = 5, .low = 6}, .hash_seed = 7, .partitions = 64, .replicas = replicas};
  for (std::size_t i = 1; i <= nodes; ++i) {
    input.members.push_back({.id = node_id(i),
                             .zone = zones[(i - 1) % zones.size()],
                             .address = "127.0.0.1:" + std::to_string(7002 + 10 * i)});
  }
  Bucket bucket{.name = "default"};
  bucket.r = r;
  bucket.w = w;
  input.buckets.push_back(bucket);
  return std::make_shared<const Epoch>(*first_epoch(std::move(input)));
}

inline PeerView peer_of(const Epoch& epoch, std::uint64_t number, std::uint16_t admin_port = 0) {
  const auto port = static_cast<std::uint16_t>(7000 + 10 * number);
  const auto door = [](int at) {
    return Address{.host = "127.0.0.1", .port = static_cast<std::uint16_t>(at)};
  };
  PeerView peer{.node = node_id(number),
                .gossip = door(port + 2),
                .liveness = wire::Liveness::alive,
                .epoch = epoch.number()};
  peer.meta = {.client = door(port),
               .peer = door(port + 1),
               .admin = door(admin_port == 0 ? port + 3 : admin_port),
               .shards = 2,
               .run = RunId{number},
               .zone = epoch.member(node_id(number))->zone,
               .weight = 1,
               .build = "0.1.0"};
  return peer;
}

/// Returns the status of node `self` in a healthy cluster of three nodes.
inline NodeStatus status_of(std::uint64_t self = 1) {
  NodeStatus status{.node = node_id(self), .run = RunId{self}, .build = "0.1.0"};
  status.uptime = std::chrono::hours(5);
  status.config = *parse_config(
      "[node]\ndata_directory = \"d\"\n[cluster]\ngossip_key = "
      "\"00112233445566778899aabbccddeeff\"\ninitial_members = [\"127.0.0.1:7402\"]\n",
      "sample.toml");
  auto view = std::make_shared<RingView>();
  view->epoch = epoch_of(3);
  for (std::uint64_t i = 1; i <= 3; ++i) view->peers.push_back(peer_of(*view->epoch, i));
  status.view = std::move(view);
  status.shards_total = 2;
  status.shards.resize(2);
  for (std::uint16_t i = 0; i < 2; ++i) {
    auto& shard = status.shards[i];
    shard.shard = ShardIndex{i};
    shard.store.records = 1000;
    shard.store.map_bytes = 1 << 20;
    shard.copies = 32;
    shard.served.gets = 10;
    shard.served.get_latency.add(std::chrono::milliseconds(2));
    shard.served.put_latency.add(std::chrono::milliseconds(3));
  }
  return status;
}

/// Returns the status of node 1 in a healthy cluster with three nodes and three copies in each
/// site. `quorum` is the R and W of its only bucket; `none` means a majority of all copies.
inline NodeStatus status_with_sites(std::initializer_list<const char*> sites,
                                    SiteQuorum quorum = SiteQuorum::none) {
  BirthInput input{.cluster = {.high = 5, .low = 6}, .partitions = 64, .replicas = 3};
  for (const char* site : sites) {
    input.sites.push_back({.name = site, .copies = 3});
    for (const char* zone : {"a", "b", "c"}) {
      const std::size_t number = input.members.size() + 1;
      input.members.push_back({.id = node_id(number),
                               .zone = zone,
                               .address = "127.0.0.1:" + std::to_string(7002 + 10 * number),
                               .site = site});
    }
  }
  input.buckets.push_back({.name = "default"});
  EpochContents contents = first_epoch(std::move(input)).value().contents();
  const std::uint32_t majority = contents.replicas / 2 + 1;
  contents.buckets[0] = {.id = BucketId{1},
                         .name = "default",
                         .r = majority,
                         .w = majority,
                         .r_sites = quorum,
                         .w_sites = quorum};
  auto view = std::make_shared<RingView>();
  view->epoch = std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value());
  for (std::uint64_t i = 1; i <= 3 * sites.size(); ++i)
    view->peers.push_back(peer_of(*view->epoch, i));
  NodeStatus status = status_of();
  status.view = std::move(view);
  return status;
}

/// Gives the first bucket the index "by_city", and returns its id.
inline std::uint64_t add_city_index(NodeStatus& status, TermForm form = TermForm::plain) {
  auto view = std::make_shared<RingView>(*status.view);
  EpochContents contents = view->epoch->contents();
  contents.buckets[0].indexes = {
      {.id = 7, .name = "by_city", .fields = {"address.city", "age"}, .form = form}};
  view->epoch = std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value());
  status.view = std::move(view);
  return 7;
}

/// Sets the liveness of node `number`, as `status` shows it.
inline void see(NodeStatus& status, std::uint64_t number, wire::Liveness liveness) {
  auto view = std::make_shared<RingView>(*status.view);
  for (auto& peer : view->peers) {
    if (peer.node == node_id(number)) peer.liveness = liveness;
  }
  status.view = std::move(view);
}

/// Changes `status` so that node `number` is dead and is being removed.
inline void remove(NodeStatus& status, std::uint64_t number) {
  auto view = std::make_shared<RingView>(*status.view);
  for (auto& peer : view->peers) {
    if (peer.node != node_id(number)) continue;
    peer.liveness = wire::Liveness::dead;
    peer.is_removed = true;
  }
  status.view = std::move(view);
}

/// Changes `status` so that node `number` is refilling its copies of the partitions in `marks`.
inline void refill(NodeStatus& status, std::uint64_t number, BytesView marks = all_partitions) {
  auto view = std::make_shared<RingView>(*status.view);
  for (auto& peer : view->peers) {
    if (peer.node == node_id(number)) peer.meta.unsure = marks;
  }
  status.view = std::move(view);
}

/// Changes `status` so that the copies of node `number` do not vote in linearizable buckets.
inline void pause_votes(NodeStatus& status, std::uint64_t number) {
  auto view = std::make_shared<RingView>(*status.view);
  for (auto& peer : view->peers) {
    if (peer.node == node_id(number)) peer.meta.without_votes = all_partitions;
  }
  status.view = std::move(view);
}

}  // namespace coterie::admin_samples
