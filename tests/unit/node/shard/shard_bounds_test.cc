#include <doctest/doctest.h>

#include <cstdint>
#include <memory>
#include <utility>

#include "base/wire/batch.h"
#include "base/wire/feature_bits.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::shard_bounds_test {

TEST_CASE("beside an older member, a bound is refused, and its retry ends as unknown") {
  EpochContents contents = sample_epoch()->contents();
  contents.buckets[0].kind = BucketKind::linearizable;
  ShardWorld world(std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value()));
  auto seen = std::make_shared<RingView>(*world.view());
  for (PeerView& each : seen->peers) each.meta.features = wire::own_features;
  seen->peers.back().meta.features &= ~wire::conditions_feature;
  world.shard.set_view(seen);

  const Bytes bounds = wire::encode(wire::Bounds{.at_least = 1});
  wire::Batch batch;
  batch.steps.push_back({.condition = wire::Condition::bounds,
                         .expected = bounds,
                         .action = wire::Action::add,
                         .amount = -1});
  const Bytes arguments = wire::encode(batch);
  const auto refusal_at = [&](std::uint32_t age_ms) {
    world.hear(ShardWorld::client, wire::Apply{.id = {.high = 1, .low = 1},
                                               .key = ShardWorld::get("a").key,
                                               .function = "batch",
                                               .arguments = arguments,
                                               .age_ms = age_ms});
    const Bytes body = world.take(ShardWorld::client).at(0).substr(wire::header_bytes);
    const wire::ErrorReply reply = wire::decode<wire::ErrorReply>(body).value();
    return std::pair(reply.code, reply.reason);
  };
  CHECK((refusal_at(0) == std::pair(ErrorCode::refused, ErrorReason::none)));
  CHECK((refusal_at(1) == std::pair(ErrorCode::unknown_outcome, ErrorReason::not_repeatable)));
}

}  // namespace coterie::shard_bounds_test
