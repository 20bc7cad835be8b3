#include "node/control/epochs/epoch_fetcher.h"

#include <doctest/doctest.h>

#include <utility>

#include "ring/epoch_codec.h"
#include "tests/unit/node/control/control_world.h"

namespace coterie::epoch_fetcher_test {

TEST_CASE("an epoch is not fetched again while it is being stored") {
  ControlWorld world;
  const auto control = world.control();
  const EpochLog epochs(control->files());
  const Membership members(node_id(1), epochs, control->gossip());
  Calls calls(world.timers, [] { return wire::Hello{}; });
  calls.attach(world.transport);
  EpochLog::Adopted end_storing;
  EpochFetcher fetcher({world.log, calls, members, [&](const auto&, EpochLog::Adopted then) {
                          end_storing = std::move(then);
                        }});
  fetcher.start();
  // Returns the epoch that the node claims to have.
  const auto fetch = [&](BytesView answer) {
    fetcher.fetch(*Address::parse("127.0.0.1:7000"));
    const auto [link, request] = world.transport.sent.back();
    const Bytes reply = wire::encode(wire::EpochReply{.epoch = answer},
                                     {.request_id = wire::decode_header(request)->request_id});
    REQUIRE(calls.on_frame(link, *wire::decode_header(reply),
                           BytesView(reply).substr(wire::header_bytes)));
    return wire::decode<wire::EpochFetch>(BytesView(request).substr(wire::header_bytes))->have;
  };
  CHECK(fetch(encode_epoch(*sample_epoch())) == EpochNumber{});
  CHECK(fetch({}) == sample_epoch()->number());
  // The epoch is still missing, as after a failed write.
  end_storing();
  CHECK(fetch({}) == EpochNumber{});
}

}  // namespace coterie::epoch_fetcher_test
