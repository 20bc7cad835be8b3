// Tests of which epoch a client gets.

#include "node/ports/native/native_protocol.h"

#include <doctest/doctest.h>

#include "base/wire/feature_bits.h"
#include "ring/birth.h"
#include "ring/epoch_codec.h"
#include "ring/plan/plan.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::native_protocol_test {

namespace {

constexpr ConnectionId newer_client{11};

/// Returns the epoch that the shard sends over this connection.
Bytes epoch_sent_to(ShardWorld& world, ConnectionId client) {
  world.hear(client, wire::RingRequest{});
  const auto answers = world.take(client);
  REQUIRE(answers.size() == 1);
  const Bytes body = answers[0].substr(wire::header_bytes);
  const auto reply = wire::decode<wire::RingReply>(body);
  REQUIRE(reply);
  CHECK(reply->number == world.epoch->number());
  return Bytes(reply->epoch);
}

}  // namespace

TEST_CASE("clients that do not know linearizable buckets get the epoch without them") {
  ShardWorld world;
  world.shard.on_open(newer_client, wire::Hello{.features = wire::own_features});
  const Bytes plain = encode_epoch(*world.epoch);
  CHECK(epoch_sent_to(world, ShardWorld::client) == plain);
  CHECK(epoch_sent_to(world, newer_client) == plain);

  EpochContents contents = world.epoch->contents();
  const auto before = contents.buckets;
  contents.number.number += 1;
  contents.buckets.push_back(
      {.id = BucketId{3}, .name = "locks", .kind = BucketKind::linearizable});
  world.epoch = std::make_shared<const Epoch>(*Epoch::make(contents));
  world.shard.set_view(world.view());
  CHECK(epoch_sent_to(world, newer_client) == encode_epoch(*world.epoch));
  const auto theirs = decode_epoch(epoch_sent_to(world, ShardWorld::client));
  REQUIRE(theirs);
  contents.buckets = before;
  CHECK(theirs->contents() == contents);
}

TEST_CASE(
    "clients get epochs without Redis settings and compression, which older ones could not read") {
  ShardWorld world;
  world.shard.on_open(newer_client, wire::Hello{.features = wire::own_features});
  EpochContents contents = world.epoch->contents();
  contents.number.number += 1;
  contents.buckets.push_back(
      {.id = BucketId{3}, .name = "redis", .kind = BucketKind::linearizable});
  const Bytes without = encode_epoch(*Epoch::make(contents));
  contents.buckets.back().database_number = 0;
  contents.buckets.back().key_layout = KeyLayout::atomic;
  contents.buckets.back().compression = Compression::zstd;
  world.epoch = std::make_shared<const Epoch>(*Epoch::make(contents));
  world.shard.set_view(world.view());
  CHECK(epoch_sent_to(world, newer_client) == without);
}

TEST_CASE("clients that do not know merging buckets get the epoch without them") {
  EpochContents contents = sample_epoch()->contents();
  const std::size_t others = contents.buckets.size();
  contents.buckets.push_back({.id = BucketId{90}, .name = "carts", .resolver = Resolver::merge});
  ClientEpochs epochs;
  epochs.set(std::make_shared<const Epoch>(Epoch::make(contents).value()));
  CHECK(decode_epoch(epochs.encoded_for(~wire::merging_feature))->buckets().size() == others);
  CHECK(decode_epoch(epochs.encoded_for(wire::own_features))->buckets().size() == others + 1);
}

TEST_CASE("no client gets the format of rate limits") {
  EpochContents contents = sample_epoch()->contents();
  contents.buckets[0].max_requests_per_second = contents.buckets[1].max_bytes_per_second = 5;
  ClientEpochs epochs;
  epochs.set(std::make_shared<const Epoch>(Epoch::make(contents).value()));
  CHECK(epochs.encoded_for(0) == encode_epoch(*sample_epoch()));
  CHECK(epochs.encoded_for(wire::own_features) == encode_epoch(*sample_epoch()));
}

TEST_CASE("clients that do not know sites get at most seven owners, and no local buckets") {
  BirthInput input{.cluster = {.high = 1, .low = 2}, .partitions = 16, .replicas = 3};
  for (std::uint64_t i = 0; i < 9; ++i) {
    input.members.push_back(
        {.id = {.high = 1, .low = i}, .address = "a:1", .site = "site" + std::to_string(i % 3)});
  }
  input.buckets = {
      {.id = {}, .name = "all"},
      {.id = {}, .name = "near", .r_sites = SiteQuorum::local, .w_sites = SiteQuorum::local}};
  input.sites = *first_sites(input.members, 3);
  const auto epoch = std::make_shared<const Epoch>(*first_epoch(input));
  ClientEpochs epochs;
  epochs.set(epoch);
  CHECK(epochs.encoded_for(wire::own_features) == encode_epoch(*epoch));
  const Bytes older = epochs.encoded_for(wire::own_features & ~wire::sites_feature);
  CHECK(older.starts_with(BytesView("\1\0", 2)));
  const auto theirs = decode_epoch(older);
  REQUIRE(theirs);
  CHECK(std::ranges::equal(theirs->owners(PartitionId{3}), epoch->owners(PartitionId{3}).first(7)));
  CHECK(theirs->bucket("all") != nullptr);
  CHECK(theirs->bucket("near") == nullptr);
}

TEST_CASE("during a resize, clients get the old owners in the first format of epochs") {
  ShardWorld world;
  const auto before = world.epoch;
  const plan::StagedChange fewer = plan::Replicas{2};
  world.epoch = std::make_shared<const Epoch>(plan::make_plan(*before, {&fewer, 1}, {})->next);
  world.shard.set_view(world.view());
  const Bytes sent = epoch_sent_to(world, ShardWorld::client);
  CHECK(sent[0] == 1);
  CHECK(decode_epoch(sent)->contents().owners == before->contents().owners);
}

}  // namespace coterie::native_protocol_test
