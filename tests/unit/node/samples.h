#pragma once

#include <memory>
#include <string>
#include <vector>

#include "node/config/config.h"
#include "ring/birth.h"
#include "ring/epoch.h"

namespace coterie {

inline NodeId node_id(std::uint64_t number) {
  return {.high = 7, .low = number};
}

/// Returns the first epoch of a cluster of nodes 1..n. It has one bucket for each durability. N is
/// 3, or the number of nodes if that is less.
inline std::shared_ptr<const Epoch> sample_epoch(std::size_t nodes = 3,
                                                 std::uint32_t partitions = 16,
                                                 bool sloppy = false) {
  BirthInput input{.cluster = {.high = 1, .low = 2}, .hash_seed = 3, .partitions = partitions};
  input.replicas = nodes < 3 ? static_cast<std::uint32_t>(nodes) : 3;
  for (std::uint64_t i = 1; i <= nodes; ++i) {
    input.members.push_back({.id = node_id(i), .address = "127.0.0.1:" + std::to_string(7400 + i)});
  }
  Bucket commit{.id = BucketId{1}, .name = "commit"};
  commit.r = commit.w = input.replicas / 2 + 1;
  commit.sloppy = sloppy;
  Bucket interval = commit;
  interval.id = BucketId{2};
  interval.name = "interval";
  interval.durability = Durability::interval;
  input.buckets = {commit, interval};
  return std::make_shared<const Epoch>(*first_epoch(std::move(input)));
}

/// Returns an epoch with the nodes 1 to 3 in the east, and the next ones in the west.
inline std::shared_ptr<const Epoch> epoch_of_two_sites(std::uint32_t west = 3) {
  BirthInput input{.cluster = {.high = 1, .low = 2}, .hash_seed = 3, .partitions = 16};
  input.replicas = 3;
  for (std::uint64_t i = 1; i <= 3 + west; ++i) {
    input.members.push_back({.id = node_id(i),
                             .address = "127.0.0.1:" + std::to_string(7400 + i),
                             .site = i <= 3 ? "east" : "west"});
  }
  input.buckets = {{.id = BucketId{1}, .name = "commit"}};
  input.sites = {{"east", 3}, {"west", west}};
  return std::make_shared<const Epoch>(*first_epoch(std::move(input)));
}

/// Returns the configuration of member `index` of three. Its doors are the ports 74x0 to 74x3 of
/// 127.0.0.1, where x is the index.
inline Config sample_config(std::size_t index) {
  const auto ten = "74" + std::to_string(index);
  const std::string text = "[node]\ndata_directory = \"d\"\n[listen]\nclient = \"127.0.0.1:" + ten +
                           "0\"\npeer = \"127.0.0.1:" + ten + "1\"\ngossip = \"127.0.0.1:" + ten +
                           "2\"\nadmin = \"127.0.0.1:" + ten +
                           "3\"\n[cluster]\ninitial_members = [\"127.0.0.1:7402\", "
                           "\"127.0.0.1:7412\", \"127.0.0.1:7422\"]\npartitions = 16\n";
  return *parse_config(text, "sample.toml");
}

}  // namespace coterie
