#include "node/peers/packing_transport.h"

#include <doctest/doctest.h>

#include "base/packing/compression.h"
#include "base/wire/codec.h"
#include "base/wire/feature_bits.h"
#include "storage/records/key.h"
#include "tests/unit/node/hand_time.h"
#include "tests/unit/node/noting_transport.h"
#include "tests/unit/node/samples.h"

namespace coterie::packing_transport_test {
namespace {

constexpr ConnectionId newer{1};
constexpr ConnectionId older{2};
constexpr ConnectionId client{3};

Bytes key_in(std::uint32_t bucket) {
  return *encode_key(
      {.token = {}, .bucket = BucketId{bucket}, .partition_key = "k", .sort_key = {}});
}

BytesView body_of(BytesView frame) {
  return frame.substr(wire::header_bytes);
}

/// Bucket 1 is compressed, and bucket 2 is not.
struct World {
  explicit World(Compression method = Compression::zstd) {
    EpochContents contents = sample_epoch()->contents();
    contents.buckets[0].compression = method;
    packing.attach(transport);
    packing.set_epoch(std::make_shared<const Epoch>(*Epoch::make(contents)));
    packing.on_open(newer, {.role = wire::Role::peer, .features = wire::own_features});
    packing.on_open(
        older, {.role = wire::Role::peer, .features = wire::own_features & ~wire::packing_feature});
    packing.on_open(client, {.features = wire::own_features});
  }
  /// Sends a frame, checks that the receiver gets it, and returns true if it was compressed.
  bool packs(ConnectionId to, const Bytes& frame) {
    const std::uint64_t saved = packing.saved_bytes();
    REQUIRE(packing.send(to, Bytes(frame)));
    const Bytes& sent = transport.sent.back().second;
    CHECK(packing.saved_bytes() - saved == frame.size() - sent.size());
    if (sent == frame) return false;
    const auto plain = packing.unpack(to, *wire::decode_header(sent), body_of(sent));
    REQUIRE(plain);
    Bytes received(wire::header_bytes, '\0');
    wire::encode_header(plain->header, received.data());
    CHECK(received + plain->body == frame);
    return true;
  }

  NotingTransport transport;
  HandClock clock;
  HandTimers timers{clock};
  PackingTransport packing{NodeId{}, clock, timers};
};

Bytes write_of(std::uint32_t bucket, const Bytes& record, std::uint64_t request_id = 1) {
  return wire::encode(wire::ReplicaWrite{.scope = {}, .key = key_in(bucket), .record = record},
                      {.request_id = request_id, .deadline_ms = 9});
}

}  // namespace

TEST_CASE("only writes to compressed buckets are compressed, and only for nodes that read them") {
  for (const Compression method : {Compression::lz4, Compression::zstd}) {
    World world(method);
    const Bytes record(2000, 'v');
    CHECK(world.packs(newer, write_of(1, record)));
    CHECK(world.packs(newer, write_of(1, record, 2)));
    CHECK(world.packs(newer, write_of(1, Bytes(2000, 'w'))));
    CHECK_FALSE(world.packs(newer, write_of(1, "short")));
    CHECK_FALSE(world.packs(newer, write_of(2, record)));
    CHECK_FALSE(world.packs(older, write_of(1, record)));
    CHECK_FALSE(world.packs(client, write_of(1, record)));
  }
}

TEST_CASE("an answer is compressed as the bucket of its request says") {
  World world;
  const Bytes record(2000, 'v');
  for (const std::uint32_t bucket : {1U, 2U}) {
    const Bytes read =
        wire::encode(wire::ReplicaRead{.scope = {}, .key = key_in(bucket)}, {.request_id = bucket});
    world.packing.on_frame(newer, *wire::decode_header(read), body_of(read));
  }
  const auto answer = [&record](std::uint64_t request_id) {
    return wire::encode(wire::ReplicaReadReply{.record = record}, {.request_id = request_id});
  };
  CHECK_FALSE(world.packs(newer, answer(2)));
  CHECK(world.packs(newer, answer(1)));
}

TEST_CASE("a compressed frame is refused from a client, or if it holds no valid frame") {
  World world;
  const auto opens = [&world](ConnectionId from, std::uint16_t kind, std::size_t bytes) {
    Bytes body;
    REQUIRE(compress(Compression::lz4, Bytes(bytes, 'v'), body));
    const Bytes frame =
        wire::encode(wire::Packed{.inner_kind = kind, .method = 1, .body = body}, {});
    return world.packing.unpack(from, *wire::decode_header(frame), body_of(frame)).has_value();
  };
  CHECK(opens(newer, 30, 1000));
  CHECK_FALSE(opens(client, 30, 1000));
  CHECK_FALSE(opens(newer, 30, 1001));
  CHECK_FALSE(opens(newer, 4, 1000));
  CHECK_FALSE(opens(newer, 999, 1000));
}

}  // namespace coterie::packing_transport_test
