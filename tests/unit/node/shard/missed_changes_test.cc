#include "node/shard/missed_changes.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/wire/batch.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::missed_changes_test {
namespace {

using namespace std::chrono_literals;

std::shared_ptr<const Epoch> linearizable_epoch() {
  EpochContents contents = sample_epoch(3)->contents();
  contents.buckets[0].kind = BucketKind::linearizable;
  return std::make_shared<const Epoch>(*Epoch::make(std::move(contents)));
}

struct Setup {
  bool has_anti_entropy = true;
  bool has_link = true;  // to node 3, when the proposal is sent
};

/// Nodes 1 and 2 have decided a change. Node 3 has not answered its proposal yet.
struct Decided : ShardWorld {
  explicit Decided(const Setup& setup = {})
      : ShardWorld(linearizable_epoch(), 1, {.enabled = setup.has_anti_entropy}) {
    timers.advance(1ms);
    wire::Batch batch;
    batch.steps.push_back({.action = wire::Action::put, .value = "value"});
    const Bytes arguments = wire::encode(batch);
    hear(client, wire::Apply{.id = {.high = 1, .low = 1},
                             .key = get("a").key,
                             .function = "batch",
                             .arguments = arguments,
                             .forwarded = true});
    store.sync();
    if (!setup.has_link) shard.on_closed(link_to(3), {});
    answer(2, wire::Kind::register_prepare, wire::RegisterPrepareReply{.is_granted = true});
    store.sync();
    answer(2, wire::Kind::replica_write, wire::ReplicaWriteReply{});
    const auto frames = take(client);
    REQUIRE((frames.size() == 1 && kind(frames[0]) == wire::Kind::apply_reply));
  }

  template <class Reply>
  void answer(std::uint64_t node, wire::Kind request, const Reply& reply) {
    for (const Bytes& frame : take(link_to(node))) {
      if (kind(frame) == request) {
        return hear(link_to(node), reply, wire::decode_header(frame)->request_id);
      }
    }
    FAIL("the node has got no such request");
  }
  std::uint64_t marks_after(Duration time) {
    timers.advance(time);
    return shard.status().handoff.needs_repair;
  }
};

TEST_CASE("an owner that does not answer a proposal is marked for anti-entropy") {
  Decided world;
  SUBCASE("if it is silent") {
    CHECK(world.marks_after(MissedChanges::answer_within - 1s) == 0);
    CHECK(world.marks_after(1s) == 1);
  }
  SUBCASE("if it is overloaded") {
    world.answer(3, wire::Kind::replica_write, wire::ErrorReply{.code = ErrorCode::overloaded});
    CHECK(world.marks_after(MissedChanges::answer_within) == 1);
  }
  SUBCASE("if it has a newer epoch, as during a flush") {
    world.answer(3, wire::Kind::replica_write,
                 wire::ErrorReply{.code = ErrorCode::stale_configuration});
    CHECK(world.marks_after(MissedChanges::answer_within) == 1);
  }
}

TEST_CASE("an owner that was away is marked when it returns, unless it has restarted") {
  for (const bool has_restarted : {false, true}) {
    Decided world;
    auto without = std::make_shared<RingView>(*world.view());
    without->peers[2].liveness = wire::Liveness::dead;
    world.shard.set_view(without);
    CHECK(world.marks_after(MissedChanges::answer_within) == 0);
    auto with = std::make_shared<RingView>(*world.view());
    if (has_restarted) with->peers[2].meta.run = RunId{77};
    world.shard.set_view(with);
    CHECK(world.marks_after(MissedChanges::answer_within) == (has_restarted ? 0 : 1));
  }
}

TEST_CASE("an owner that answers a proposal after its round is not marked") {
  Decided world;
  SUBCASE("with its vote") {
    world.answer(3, wire::Kind::replica_write, wire::ReplicaWriteReply{});
  }
  SUBCASE("with a rival's ballot") {
    world.answer(3, wire::Kind::replica_write, wire::ErrorReply{.code = ErrorCode::outbid});
  }
  CHECK(world.marks_after(MissedChanges::answer_within) == 0);
}

TEST_CASE("an owner to which a proposal could not be sent is marked after the same time") {
  Decided world({.has_link = false});
  CHECK(world.marks_after(MissedChanges::answer_within - 1s) == 0);
  CHECK(world.marks_after(1s) == 1);
}

TEST_CASE("a missed proposal leaves no mark while anti-entropy is off") {
  CHECK(Decided({.has_anti_entropy = false}).marks_after(MissedChanges::answer_within) == 0);
}

TEST_CASE("too many unanswered proposals count as missed, even if their answers come") {
  HandClock clock;
  HandTimers timers(clock);
  std::vector<PartitionId> missed;
  MissedChanges changes(clock, timers, [&missed](const MissedChanges::Copy& copy) {
    missed.push_back(copy.partition);
    return true;
  });
  const std::uint64_t most = MissedChanges::unanswered_most;
  for (std::uint64_t tag = 0; tag <= most; ++tag) {
    changes.on_sent(tag, {.partition = PartitionId{tag < most ? 1U : 2U}, .owner = node_id(2)});
  }
  for (std::uint64_t tag = 0; tag <= most; ++tag) changes.on_answer(tag);
  timers.advance(MissedChanges::answer_within);
  CHECK(missed == std::vector{PartitionId{1}});
  CHECK(timers.waiting() == 0);
}

}  // namespace
}  // namespace coterie::missed_changes_test
