#include "node/ports/redis/keyless/key_events.h"

#include <doctest/doctest.h>

#include <array>

#include "tests/unit/node/shard/shard_world.h"
#include "tests/unit/redis/server/rig.h"

namespace coterie::redis::key_events_test {
namespace {

using namespace std::chrono_literals;

/// A clock whose wall time moves, too. The number of its readings is a measure of work.
struct CountingClock final : Clock {
  explicit CountingClock(const HandClock& followed) : hand(followed) {}
  [[nodiscard]] Instant now() const override { return hand.now(); }
  [[nodiscard]] WallTime wall_now() const override {
    ++readings;
    return WallTime(std::chrono::floor<std::chrono::milliseconds>(now().time_since_epoch()));
  }
  const HandClock& hand;
  mutable std::size_t readings = 0;
};

}  // namespace

TEST_CASE("hashes that nobody listens to cost nothing until a client subscribes to their events") {
  const Context* served = nullptr;
  test::Rig rig(nullptr, {}, {}, [&served](Context& context) {
    served = &context;
    return Extensions();
  });
  CountingClock clock(rig.clock);
  Context context{.clock = clock,
                  .timers = rig.timers,
                  .requests = *rig.requests,
                  .config = served->config,
                  .counters = served->counters,
                  .random = Random(1),
                  .view = served->view};
  ShardWorld world;
  const auto broadcasts = std::make_shared<Broadcasts>(context, world.shard.shard_calls());
  const auto requests = std::make_shared<test::HandRequests>();
  Channels channels(context, broadcasts);
  const KeyEvents events(context, requests, broadcasts, channels);
  Caller caller;
  const auto run = [&](BytesView verb, BytesView name) {
    Done done = [](const Bytes&) {};
    channels.execute(*find_command(verb), std::array{verb, name}, caller, done);
    rig.timers.advance(100ms);
  };

  constexpr std::size_t hashes = limits::redis_batch_commands + 10;
  Bytes notices;
  for (std::size_t i = 0; i < hashes; ++i) {
    append_notice(notices, {.kind = Notice::Kind::event,
                            .subject = std::to_string(i),
                            .text = "hexpire",
                            .event_class = EventClass::hash,
                            .fields = {.revision = 1, .first_ms = 1, .last_ms = 86'400'000}});
  }
  broadcasts->send({Broadcasts::Topic::key_events, {"KEh", "0", notices}});
  rig.timers.advance(1s);
  clock.readings = 0;
  for (int i = 0; i < 20; ++i) run("subscribe", "reply:" + std::to_string(i));
  CHECK(clock.readings < 10);
  CHECK(requests->sent == 0);

  run("subscribe", "__keyspace@0__:7");
  CHECK(requests->sent == 1);
  run("psubscribe", "__key*@0__:999");
  CHECK(requests->sent == 2);
  run("subscribe", "__keyevent@0__:hexpired");
  rig.timers.advance(1s);
  CHECK(requests->sent == std::min<std::size_t>(hashes, limits::redis_expiry_looks));
}

}  // namespace coterie::redis::key_events_test
