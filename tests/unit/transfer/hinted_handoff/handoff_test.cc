#include "node/transfer/hinted_handoff/handoff.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/wire/site_limits.h"
#include "tests/unit/node/changes.h"
#include "tests/unit/transfer/hinted_handoff/handoff_world.h"

using namespace coterie;
using namespace coterie::transfer;
using namespace std::chrono_literals;

TEST_CASE("a hint waits while its target is away, and is replayed and dropped when it is back") {
  World world;
  world.port.reaches[node_id(2)] = HandoffPort::Reach::away;
  const Bytes key = world.leave();
  world.timers.advance(1h);
  CHECK(world.port.sent.empty());
  CHECK(world.only().state == HandoffStatus::State::away);
  world.port.records[key] = "a newer record";
  world.port.reaches.clear();
  world.handoff->on_view(world.epoch);
  world.timers.advance(1s);
  REQUIRE(world.port.sent.size() == 1);
  const auto& sent = world.port.sent[0];
  CHECK(sent.to == node_id(2));
  CHECK(sent.key == key);
  CHECK(sent.record == "a newer record");
  CHECK_FALSE(sent.is_repair);
  CHECK(sent.durability == wire::Durability::commit);
  CHECK(sent.scope.generation == Generation{5});
  CHECK(world.hints_left() == 1);  // the owner has not confirmed the record yet
  world.port.answer();
  CHECK(world.hints_left() == 0);
  CHECK(world.handoff->status().replayed == 1);
}

TEST_CASE("the replay finds a hint behind many pages of delivered ones") {
  World world;
  world.port.reaches[node_id(2)] = HandoffPort::Reach::away;
  const Bytes key = world.leave();
  for (std::size_t number = 0; number < 20 * limits::walk_page_entries; ++number) {
    const Bytes before = Bytes(sizeof(Token), '\0') + std::to_string(number);
    Write erasure{.space = Space::hints,
                  .key = encode_hint_key({.target = node_id(2), .key = before})};
    REQUIRE(world.store.append({&erasure, 1}));
  }
  world.port.reaches.clear();
  world.handoff->on_view(world.epoch);
  world.timers.advance(1s);
  REQUIRE(world.port.sent.size() == 1);
  CHECK(world.port.sent[0].key == key);
}

TEST_CASE("a write that is missed while the replay is under way keeps the hint") {
  World world;
  const Bytes key = world.leave();
  world.timers.advance(1s);
  REQUIRE(world.port.sent.size() == 1);
  world.port.records[key] = "second";
  world.handoff->leave(world.partition(key), key, node_id(2));
  world.port.answer();
  CHECK(world.hints_left() == 1);
  world.timers.advance(1s);
  REQUIRE(world.port.sent.size() == 1);
  CHECK(world.port.sent[0].record == "second");
  world.port.answer();
  CHECK(world.hints_left() == 0);
}

TEST_CASE("what the target does not answer stays, and is tried again after a growing pause") {
  World world;
  (void)world.leave();
  world.timers.advance(1s);
  Duration before{};
  for (int attempt = 0; attempt < 4; ++attempt) {
    CAPTURE(attempt);
    REQUIRE(world.port.sent.size() == 1);
    world.port.answer(fail(ErrorCode::unavailable, "no answer"));
    CHECK(world.hints_left() == 1);
    CHECK(world.only().state == HandoffStatus::State::refused);
    CHECK(world.only().why == "no answer");
    Duration waited{};
    while (world.port.sent.empty()) {
      world.timers.advance(10ms);
      waited += 10ms;
      REQUIRE(waited < 10s);
    }
    CHECK(waited >= before / 2);
    before = waited;
  }
  world.port.answer();
  CHECK(world.hints_left() == 0);
}

TEST_CASE("all hints get through a window that never overflows, slower while clients wait") {
  World world;
  world.start({.window = 16});
  world.port.reaches[node_id(2)] = HandoffPort::Reach::away;
  for (int i = 0; i < 1000; ++i) (void)world.leave();
  world.port.reaches.clear();
  world.port.busy = true;
  world.handoff->on_view(world.epoch);
  world.timers.advance(1s);
  CHECK(world.port.sent.size() == 2);
  world.port.busy = false;
  std::size_t answered = 0;
  while (world.hints_left() > 0) {
    CHECK(world.port.sent.size() <= 16);
    if (world.port.sent.empty()) {
      world.timers.advance(10ms);
      REQUIRE(world.clock.time < Instant(3h));
    } else {
      world.port.answer();
      ++answered;
    }
  }
  CHECK(answered == 1000);
}

TEST_CASE("records go at the configured rate") {
  World world;
  world.start({.bytes_a_second = 100'000, .window = 1000});
  world.port.reaches[node_id(2)] = HandoffPort::Reach::away;
  for (int i = 0; i < 300; ++i) {
    const Bytes key = world.leave();
    world.port.records[key] = Bytes(1000, 'v');
  }
  world.port.reaches.clear();
  world.handoff->on_view(world.epoch);
  std::size_t sent = 0;
  for (int i = 0; i < 100; ++i) {
    world.timers.advance(10ms);
    sent += world.port.sent.size();
    world.port.answer_all();
  }
  // The limit allows about 95 records of 1,150 bytes in this second. That includes a burst at the
  // beginning.
  CHECK(sent > 85);
  CHECK(sent < 105);
}

TEST_CASE("owners are recomputed: a target that owns the partition no more gets nothing") {
  World world(5);
  Bytes key = world.new_key();
  while (world.epoch->owns(node_id(2), world.partition(key))) {
    key = world.new_key(node_id(1));
  }
  world.handoff->leave(world.partition(key), key, node_id(2));
  world.timers.advance(1s);
  CHECK(world.port.sent.empty());
  CHECK(world.hints_left() == 0);
  CHECK(world.handoff->status().forgotten == 1);
  CHECK(world.handoff->needs_repair().empty());
}

TEST_CASE("a node that owns the partition no more gets no mark") {
  World world(5);
  world.start({.book = {.hints = 0}});  // so a missed write leaves a mark instead of a hint
  Bytes key = world.new_key();
  while (world.epoch->owns(node_id(2), world.partition(key))) key = world.new_key(node_id(1));
  world.handoff->leave(world.partition(key), key, node_id(2));
  CHECK(world.handoff->needs_repair().empty());
  (void)world.leave();
  CHECK(world.handoff->needs_repair().size() == 1);
}

TEST_CASE("a restart forgets the hints for those that are no owners, even of the dead") {
  World world(5);
  world.port.reaches[node_id(2)] = HandoffPort::Reach::away;
  Bytes key = world.new_key();
  while (world.epoch->owns(node_id(2), world.partition(key))) key = world.new_key(node_id(1));
  world.handoff->on_view(sample_epoch(3));  // each of three nodes owns every partition
  world.handoff->leave(world.partition(key), key, node_id(2));
  (void)world.leave();
  CHECK(world.hints_left() == 2);
  world.start();
  CHECK(world.hints_left() == 1);
}

TEST_CASE("a hint whose record is gone is dropped") {
  World world;
  const Bytes key = world.new_key();
  world.port.records.erase(key);
  world.handoff->leave(world.partition(key), key, node_id(2));
  world.timers.advance(1s);
  CHECK(world.port.sent.empty());
  CHECK(world.hints_left() == 0);
}

TEST_CASE("a partition that is refused does not hold up the others") {
  World world;
  world.start({.window = 4});
  world.port.reaches[node_id(2)] = HandoffPort::Reach::away;
  for (int i = 0; i < 200; ++i) (void)world.leave();
  world.port.reaches.clear();
  world.handoff->on_view(world.epoch);
  world.timers.advance(1s);
  REQUIRE_FALSE(world.port.sent.empty());
  const PartitionId bad = world.port.sent[0].scope.partition;
  const auto turn = [&] {
    for (int i = 0; i < 400 && !world.port.sent.empty(); ++i) {
      const bool is_bad = world.port.sent[0].scope.partition == bad;
      world.port.answer(is_bad ? Result<void>(fail(ErrorCode::unsure, "it is being refilled"))
                               : Result<void>());
    }
  };
  turn();
  const std::uint64_t left = world.hints_left();
  CHECK(left > 0);
  CHECK(left < 50);
  CHECK(world.handoff->status().replayed == 200 - left);
  CHECK(world.only().why == "it is being refilled");
  for (int i = 0; i < 10; ++i) {
    world.timers.advance(1s);
    turn();
  }
  CHECK(world.hints_left() == left);
  for (int i = 0; i < 20 && world.hints_left() > 0; ++i) {
    world.timers.advance(5s);
    world.port.answer_all();
  }
  CHECK(world.hints_left() == 0);
}

TEST_CASE("a copy that may lack data is not pushed, one too large is left") {
  World world;
  world.port.copy_error = Error{.code = ErrorCode::unsure, .message = "may lack data"};
  const Bytes key = world.leave();
  world.timers.advance(1s);
  CHECK(world.port.sent.empty());
  CHECK(world.hints_left() == 1);
  CHECK(world.only().why == "this node cannot read its copy: may lack data");
  world.port.copy_error.reset();
  world.port.records[key] = Bytes(limits::frame_bytes, 'v');
  world.port.refuses_sends = true;  // as for a target of an earlier release
  world.timers.advance(1min);
  CHECK(world.only().why == "the record is too large for the target at present");
  CHECK(world.hints_left() == 1);
  world.port.refuses_sends = false;
  world.port.records[key] = "small";
  world.timers.advance(1min);
  CHECK(world.port.sent.size() == 1);
}

TEST_CASE("pause, resume, and what cannot be sent to") {
  World world;
  world.handoff->pause();
  (void)world.leave();
  world.timers.advance(1min);
  CHECK(world.port.sent.empty());
  CHECK(world.only().state == HandoffStatus::State::paused);
  world.start();
  world.timers.advance(1min);
  CHECK(world.port.sent.empty());
  CHECK(world.only().state == HandoffStatus::State::paused);
  CHECK(world.only().hints == 1);
  CHECK(world.handoff->status().needs_repair == 0);  // a target that is only paused needs no repair
  world.port.refuses_sends = true;
  world.handoff->resume();
  world.timers.advance(1s);
  CHECK(world.only().state == HandoffStatus::State::refused);
  world.port.refuses_sends = false;
  world.port.reaches[node_id(2)] = HandoffPort::Reach::unreachable;
  world.timers.advance(10s);
  CHECK(world.only().state == HandoffStatus::State::unreachable);
  CHECK(world.port.sent.empty());
  world.port.reaches.clear();
  world.timers.advance(1s);
  CHECK(world.port.sent.size() == 1);
}

TEST_CASE("cancel gives the hints up and marks their partitions, until those are repaired") {
  World world;
  world.port.reaches[node_id(2)] = HandoffPort::Reach::away;
  const Bytes key = world.leave();
  world.leave(node_id(3));
  CHECK(world.handoff->cancel(node_id(2)) == 1);
  CHECK(world.handoff->cancel(node_id(7)) == 0);
  world.timers.advance(1s);
  REQUIRE(world.hints_left() == 1);
  CHECK(world.only().target == node_id(3));
  const auto marks = world.handoff->needs_repair();
  REQUIRE(marks.size() == 1);
  CHECK(marks[0].partition == world.partition(key));
  CHECK(marks[0].target == node_id(2));
  world.handoff->repaired(marks[0]);
  CHECK(world.handoff->needs_repair().empty());
}

TEST_CASE("after a restart what was left is replayed") {
  World world;
  world.port.reaches[node_id(2)] = HandoffPort::Reach::away;
  for (int i = 0; i < 2100; ++i) (void)world.leave();
  world.port.reaches.clear();
  world.start();
  for (int i = 0; i < 10000 && world.hints_left() > 0; ++i) {
    world.timers.advance(1ms);
    world.port.answer_all();
  }
  CHECK(world.hints_left() == 0);
  CHECK(world.handoff->status().replayed == 2100);
}

TEST_CASE(
    "hints follow the owners: a new one is sent what it missed, and who gave up sends nothing") {
  World world(4);
  const Bytes key = world.new_key();
  const auto partition = world.partition(key);
  NodeId arriving;
  for (const auto& member : world.epoch->members()) {
    if (!world.epoch->owns(member.id, partition)) arriving = member.id;
  }
  world.epoch = opened(world.epoch, partition, node_id(1), arriving);
  world.handoff->on_view(world.epoch);
  world.handoff->leave(partition, key, arriving);
  world.timers.advance(std::chrono::seconds(1));
  REQUIRE(world.port.sent.size() == 1);
  CHECK(world.port.sent[0].to == arriving);
  CHECK(world.hints_left() == 1);
  world.epoch = stepped(world.epoch, transition::Step::cut_over);
  world.handoff->on_view(world.epoch);
  CHECK(world.hints_left() == 1);
  world.epoch = stepped(world.epoch, transition::Step::finish);
  world.handoff->on_view(world.epoch);
  world.timers.advance(std::chrono::seconds(1));
  CHECK(world.hints_left() == 0);
  CHECK(world.handoff->status().forgotten == 1);
}

TEST_CASE("the log tells of dropped hints only when this run has dropped some") {
  World world;
  world.port.reaches[node_id(2)] = HandoffPort::Reach::away;
  world.handoff->mark(PartitionId{1}, node_id(3));
  world.timers.advance(1s);
  world.start();
  CHECK(world.handoff->status().needs_repair == 1);
  CHECK(world.log.warnings.empty());
  (void)world.leave();
  world.timers.advance(limits::hint_age_check);
  CHECK(world.handoff->cancel(node_id(2)) == 1);
  world.timers.advance(1s);
  REQUIRE(world.log.warnings.size() == 1);
  CHECK(world.log.warnings[0].starts_with("1 partitions"));
  CHECK(world.log.warnings[0].contains("dropped hints"));
  world.start();
  CHECK(world.log.warnings.size() == 1);
}

TEST_CASE("a record crosses to another site once, for all owners there that lack it") {
  World world;
  world.epoch = epoch_of_two_sites();
  world.start();
  const Bytes key = world.leave(node_id(4));
  world.handoff->leave(world.partition(key), key, node_id(6));
  world.timers.advance(1s);
  CHECK(world.port.relayed == 1);
  REQUIRE(world.port.sent.size() == 2);
  world.port.answer();
  world.port.answer(fail(ErrorCode::read_only, "the disk is full"));
  CHECK(world.only().target == node_id(6));
  world.timers.advance(10s);
  world.port.answer();
  CHECK(world.port.relayed == 2);
  CHECK(world.hints_left() == 0);
}

TEST_CASE("the owners in other sites share one limit of records in flight") {
  World world;
  world.epoch = epoch_of_two_sites(4);
  world.start();
  for (int i = 0; i < 600; ++i) {
    for (std::uint64_t owner = 4; owner <= 7; ++owner) (void)world.leave(node_id(owner));
  }
  world.timers.advance(1s);
  CHECK(world.port.sent.size() == limits::far_hints_in_flight);
}

TEST_CASE("owners that are away take no share of the records in flight") {
  World world;
  world.epoch = epoch_of_two_sites(6);
  world.start();
  for (std::uint64_t owner = 5; owner <= 9; ++owner) {
    world.port.reaches[node_id(owner)] = HandoffPort::Reach::unreachable;
    (void)world.leave(node_id(owner));
  }
  for (int i = 0; i < 600; ++i) (void)world.leave(node_id(4));
  world.timers.advance(1s);
  CHECK(world.port.sent.size() == Handoff::Options{}.window * limits::far_window_factor);
}

TEST_CASE(
    "a write is unconfirmed while all owners in other sites lack it, also without its hints") {
  World world;
  world.epoch = epoch_of_two_sites();
  world.start();
  const Bytes key = world.new_key();
  for (const std::uint64_t owner : {2U, 4U, 5U}) {
    world.handoff->leave(world.partition(key), key, node_id(owner), 9s);
  }
  CHECK(world.handoff->unconfirmed_since() == WallTime::max());
  world.handoff->leave(world.partition(key), key, node_id(6), 5s);
  CHECK(world.handoff->unconfirmed_since() == world.clock.wall_now() - 5s);
  CHECK(world.handoff->cancel(node_id(6)) == 1);
  world.timers.advance(1s);
  CHECK(world.handoff->unconfirmed_since() == world.clock.wall_now() - 5s);
  world.port.answer_all();
  CHECK(world.handoff->unconfirmed_since() == WallTime::max());
}

TEST_CASE("a write stays unconfirmed when an owner in another site is replaced") {
  for (const bool restarts : {false, true}) {
    World world;
    world.epoch = epoch_of_two_sites();
    world.start();
    world.handoff->pause();
    const Bytes key = world.new_key();
    const PartitionId partition = world.partition(key);
    const WallTime written = world.clock.wall_now() - 9s;
    // The older of two puts ends later.
    for (const Duration age : {2s, 9s}) {
      for (const std::uint64_t owner : {4U, 5U, 6U})
        world.handoff->leave(partition, key, node_id(owner), age);
    }
    CHECK(world.handoff->unconfirmed_since() == written);
    EpochContents next = world.epoch->contents();
    next.members.back().id = node_id(7);
    std::ranges::replace(next.owners, node_id(6), node_id(7));
    std::ranges::replace(next.voters, node_id(6), node_id(7));
    world.epoch = std::make_shared<const Epoch>(Epoch::make(std::move(next)).value());
    if (restarts) world.start();
    world.handoff->on_view(world.epoch);
    world.timers.advance(1s);
    CHECK(world.handoff->unconfirmed_since() == written);

    // A precaution during the repair keeps the mark, but not the time of the write.
    const auto marks = world.handoff->needs_repair();
    REQUIRE(marks.size() == 1);
    world.handoff->mark(partition, node_id(7));
    world.handoff->repaired(marks.front());
    CHECK(world.handoff->unconfirmed_since() == WallTime::max());
  }
}

TEST_CASE("a stored mark keeps its time if it is renewed before it is loaded") {
  World world;
  const WallTime old = world.clock.wall_now() - 9s;
  RepairMarks(world.store).add(PartitionId{1}, node_id(4), old);
  RepairMarks restarted(world.store);
  restarted.add(PartitionId{1}, node_id(4), world.clock.wall_now(), false);
  REQUIRE(restarted.load());
  CHECK(restarted.list().at(0).missed_since == old);
}
