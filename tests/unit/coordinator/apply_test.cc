#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "base/limits.h"
#include "base/random.h"
#include "base/wire/batch.h"
#include "base/wire/write_window.h"
#include "node/coordinator/linearizable/apply_calls.h"
#include "node/replica/register_votes.h"
#include "tests/unit/coordinator/cluster.h"

using namespace coterie;
using namespace coterie::test;
using namespace std::chrono_literals;
using wire::Action;
using wire::Condition;

namespace {

wire::Batch one(wire::Step step) {
  wire::Batch batch;
  batch.steps.push_back(step);
  return batch;
}

const wire::Batch reading = one({});
wire::Batch put(BytesView value) {
  return one({.action = Action::put, .value = value});
}
wire::Batch put_if_absent(BytesView value) {
  return one({.condition = Condition::absent, .action = Action::put, .value = value});
}
wire::Batch add(std::int64_t amount) {
  return one({.action = Action::add, .amount = amount});
}

wire::BatchReply reply_of(const ClientAnswer& answer) {
  REQUIRE(answer.times == 1);
  REQUIRE_MESSAGE(!answer.error, answer.error->message);
  return *wire::decode_batch_reply(answer.result);
}

struct World : Cluster {
  World() : Cluster(3, 2, 2) { bucket.kind = BucketKind::linearizable; }

  const ClientAnswer& now_at(std::size_t at, const wire::Batch& steps, std::uint64_t number = 0) {
    const auto client =
        apply(at, "k", steps, {.id = {.high = number == 0 ? 0U : at + 1, .low = number}});
    deliver_all();
    return answer(client);
  }
  /// Like now_at(), but leaves time for the pause after a ballot that was too low.
  const ClientAnswer& soon_at(std::size_t at, const wire::Batch& steps, std::uint64_t number = 0) {
    const ClientAnswer& out = now_at(at, steps, number);
    for (int i = 0; i < 3 && out.times == 0; ++i) {
      pass(10ms);
      deliver_all();
    }
    return out;
  }
};

}  // namespace

TEST_CASE("a change at one node is read at every other") {
  World world;
  CHECK_FALSE(reply_of(world.now_at(1, reading)).results.at(0).is_present);
  const auto& written = world.now_at(0, put("one"), 1);
  CHECK(reply_of(written).is_applied);
  CHECK(written.revision == 1);
  for (std::size_t at = 0; at < 3; ++at) {
    const auto read = reply_of(world.now_at(at, reading)).results.at(0);
    CHECK(read == wire::StepResult{.is_present = true, .revision = 1, .value = "one"});
  }
  CHECK(world.now_at(2, put("two"), 1).revision == 2);
  CHECK(reply_of(world.now_at(0, reading)).results.at(0).value == "two");
}

TEST_CASE("a change with a number that no register can store is refused, and delays no other") {
  World world;
  for (const RequestId id : {RequestId{}, RequestId{7, 0}, RequestId{7, UINT64_MAX}}) {
    const auto client = world.apply(0, "k", put("bad"), {.id = id});
    CHECK(world.queue.empty());
    REQUIRE(world.answer(client).error);
    CHECK(world.answer(client).error->code == ErrorCode::invalid_argument);
  }
  CHECK(world.now_at(0, put("one"), 1).revision == 1);
}

TEST_CASE("extreme client ids and change numbers leave a valid register") {
  World world;
  for (const ApplyOptions& options :
       {ApplyOptions{.id = {0, 1}}, ApplyOptions{.id = {UINT64_MAX, UINT64_MAX - 1}},
        ApplyOptions{.id = {7, 1}, .answered_through = UINT64_MAX}}) {
    const auto client = world.apply(0, "k", add(1), options);
    world.deliver_all();
    CHECK(reply_of(world.answer(client)).is_applied);
  }
  CHECK(world.now_at(1, reading).revision == 3);
}

TEST_CASE("a further change of the same coordinator takes one round of messages") {
  World world;
  (void)world.now_at(0, put("one"), 1);
  const auto client = world.apply(0, "k", put("two"), {.id = {.high = 1, .low = 2}});
  for (const Message& message : world.queue) CHECK(message.as<WriteMessage>() != nullptr);
  world.deliver_all();
  CHECK(world.answer(client).revision == 2);
}

TEST_CASE("further changes take one round however many registers there are") {
  World world;
  for (const auto& node : world.nodes) node->may_crash = false;
  constexpr std::uint64_t keys = 2000;
  std::size_t prepares = 0;
  for (std::uint64_t number = 1; number <= 2 * keys; ++number) {
    (void)world.apply(0, std::to_string(number % keys), put("v"), {.id = {1, number}});
    if (world.queue.at(0).as<PrepareMessage>() != nullptr) ++prepares;
    world.deliver_all();
  }
  CHECK(prepares == keys);
}

TEST_CASE("a change asks for promises if the one before it is in doubt") {
  World world;
  (void)world.now_at(0, put("one"), 1);
  SUBCASE("only the coordinator's copy has it") {
    (void)world.apply(0, "k", put("two"), {.id = {.high = 1, .low = 2}, .deadline = 10ms});
    world.queue.clear();
    world.pass(20ms);
  }
  SUBCASE("only the other copies have it") {
    world.nodes[0]->accept_error = Error{.code = ErrorCode::overloaded, .message = "busy"};
    CHECK(reply_of(world.now_at(0, put("two"), 2)).is_applied);
    world.nodes[0]->accept_error.reset();
  }
  SUBCASE("an earlier run has made it") {
    world.nodes[0]->crash(ActorId{77});
  }
  (void)world.apply(0, "k", put("three"), {.id = {.high = 1, .low = 3}});
  CHECK(world.queue.at(0).as<PrepareMessage>() != nullptr);
}

TEST_CASE("a read asks one other owner, and the last one only if that fails") {
  World world;
  (void)world.now_at(0, put("one"), 1);
  const auto read = world.apply(0, "k", reading);
  REQUIRE(world.queue.size() == 1);
  const std::size_t asked = world.queue[0].to;
  SUBCASE("it answers") {}
  SUBCASE("it refuses") {
    world.nodes[asked]->replica_error = Error{.code = ErrorCode::unsure, .message = "refilled"};
  }
  SUBCASE("its connection is lost") {
    world.queue.clear();
    world.nodes[0]->coordinator().on_peer_lost(world.id_of(asked), all_partitions, world.now);
  }
  SUBCASE("it is slow, so the next read avoids it") {
    world.queue.clear();
    world.pass(50ms);
    world.deliver_all();
    (void)world.apply(0, "k", reading);
    REQUIRE(world.queue.size() == 1);
    CHECK(world.queue[0].to != asked);
  }
  world.deliver_all();
  CHECK(reply_of(world.answer(read)).results.at(0).value == "one");
}

TEST_CASE("a read asks the last owner at once if nothing can be sent to its first choice") {
  for (const std::size_t cut : {1U, 2U}) {
    World world;
    (void)world.now_at(0, put("one"), 1);
    world.nodes[0]->cut_from = {cut};
    CHECK(reply_of(world.now_at(0, reading)).results.at(0).value == "one");
  }
}

TEST_CASE("a coordinator waits for a rival that has lost a round, but not for ever") {
  World world;
  (void)world.now_at(1, put("one"), 1);
  const auto slow = world.apply(0, "k", put("two"), {.id = {1, 1}, .deadline = 5s});
  world.queue.clear();
  world.pass(limits::register_patience + 1ms);
  world.pass(10ms);
  while (world.deliver([](const Message& message) { return message.is_request(); })) {
  }
  const auto promises = std::exchange(world.queue, {});
  const auto quick = world.apply(1, "k", put("three"), {.id = {2, 2}, .deadline = 5s});
  world.pass(400ms);
  CHECK(world.queue.empty());
  SUBCASE("the rival goes on") {
    world.queue = promises;
    world.deliver_all();
    CHECK(world.answer(slow).revision == 2);
    world.pass(100ms);
  }
  SUBCASE("the rival has died") {
    world.nodes[0]->crash(ActorId{77});
    world.pass(limits::register_yield_most);
  }
  world.deliver_all();
  CHECK(reply_of(world.answer(quick)).is_applied);
}

TEST_CASE("the promise to a dead rival does not outlast a call with a short deadline") {
  World world;
  (void)world.now_at(1, put("one"), 1);
  (void)world.apply(0, "k", put("two"), {.id = {1, 1}, .deadline = 5s});
  world.queue.clear();
  world.pass(limits::register_patience + 1ms);
  world.pass(10ms);
  while (world.deliver([](const Message& message) { return message.is_request(); })) {
  }
  world.queue.clear();
  world.nodes[0]->crash(ActorId{77});
  const auto hurried = world.apply(1, "k", put("three"), {.id = {2, 2}, .deadline = 500ms});
  for (int step = 0; step < 40; ++step) {
    world.pass(10ms);
    world.deliver_all();
  }
  CHECK(reply_of(world.answer(hurried)).is_applied);
}

TEST_CASE("a condition that does not hold changes nothing, and shows what is there") {
  World world;
  CHECK(reply_of(world.now_at(0, put_if_absent("first"), 1)).is_applied);
  const auto second = reply_of(world.now_at(1, put_if_absent("second"), 1));
  CHECK_FALSE(second.is_applied);
  CHECK(second.results.at(0).value == "first");
  CHECK(reply_of(world.now_at(2, reading)).results.at(0).value == "first");
}

TEST_CASE("a retry at another coordinator is executed once") {
  World world;
  (void)world.now_at(0, add(5), 1);
  // The first node has executed the change, but its answer is lost.
  const auto lost = world.apply(0, "k", add(1), {.id = {.high = 1, .low = 2}});
  world.deliver_all();
  (void)lost;
  const auto again = world.apply(1, "k", add(1), {.id = {.high = 1, .low = 2}, .age_ms = 10});
  world.deliver_all();
  CHECK(reply_of(world.answer(again)).results.at(0).value == "6");
  CHECK(reply_of(world.now_at(2, reading)).results.at(0).value == "6");
}

TEST_CASE("a coordinator with an unverified clock erases nothing as expired") {
  World world;
  (void)world.now_at(0, one({.action = Action::put, .value = "v", .time_to_live_ms = 60'000}), 1);
  world.now.is_clock_verified = false;
  world.now.wall += 1h;
  const ClientAnswer& read = world.soon_at(1, reading);
  CHECK(read.times == 0);
  world.now.wall -= 1h;
  world.now.is_clock_verified = true;
  for (int i = 0; i < 50 && read.times == 0; ++i) {
    world.pass(10ms);
    world.deliver_all();
  }
  CHECK(reply_of(read).results.at(0).value == "v");
}

TEST_CASE("a register without room for answers forgets no client when the clock jumps") {
  World world;
  const Bytes large(limits::register_outcome_bytes / 4, 'v');
  (void)world.now_at(0, one({.sort_key = "large", .action = Action::put, .value = large}), 1);
  wire::Batch add_and_read = add(1);
  add_and_read.steps.push_back({.sort_key = "large"});
  const auto send = [&](std::uint64_t client) -> const ClientAnswer& {
    const auto sent = world.apply(0, "k", add_and_read, {.id = {.high = client, .low = 1}});
    world.deliver_all();
    return world.answer(sent);
  };
  for (std::uint64_t client = 10; client < 14; ++client) REQUIRE_FALSE(send(client).error);
  world.now.wall += 1h;
  CHECK(send(14).code() == ErrorCode::overloaded);
  CHECK(reply_of(send(10)).results.at(0).value == "1");
  world.pass(limits::register_outcome_kept);
  CHECK_FALSE(send(14).error);
}

TEST_CASE("a coordinator that starts after a clock jump makes room, but repeats no change") {
  World world;
  const Bytes large(limits::register_outcome_bytes / 4, 'v');
  (void)world.now_at(0, one({.sort_key = "large", .action = Action::put, .value = large}), 1);
  wire::Batch add_and_read = add(1);
  add_and_read.steps.push_back({.sort_key = "large"});
  const auto send = [&](std::size_t node, std::uint64_t client) -> const ClientAnswer& {
    const auto sent = world.apply(node, "k", add_and_read, {.id = {.high = client, .low = 1}});
    world.deliver_all();
    return world.answer(sent);
  };
  for (std::uint64_t client = 10; client < 14; ++client) REQUIRE_FALSE(send(0, client).error);
  world.now.wall += 1h;
  world.pass(1s);
  // Node 1 has not read its clock before, as after a start.
  CHECK_FALSE(send(1, 14).error);
  CHECK(send(1, 10).code() == ErrorCode::unknown_outcome);
  CHECK(reply_of(world.now_at(1, reading)).results.at(0).value == "5");
}

TEST_CASE("a silent client is forgotten when its time is over, and not when the clock jumps") {
  for (const bool jumps : {true, false}) {
    World world;
    // A coordinator forgets no client until it has watched its clock for this long.
    world.nodes[0]->coordinator().on_clock(world.now);
    world.pass(limits::register_outcome_kept);
    (void)world.now_at(0, add(1), 1);
    if (jumps) world.now.wall += 1h;
    world.pass(jumps ? 1s : limits::register_outcome_kept + 1s);
    (void)world.apply(0, "k", add(10), {.id = {.high = 7, .low = 1}});
    world.deliver_all();
    CHECK(reply_of(world.now_at(0, add(1), 1)).results.at(0).value == (jumps ? "1" : "12"));
  }
}

TEST_CASE("an owner that was overloaded is asked again before a slow owner answers") {
  World world;
  (void)world.now_at(0, add(1), 1);
  world.owners[2].is_slow = true;
  world.nodes[1]->replica_error = Error{.code = ErrorCode::overloaded, .message = "busy"};
  const auto change = world.apply(0, "k", add(1), {.id = {.high = 1, .low = 2}});
  for (int turn = 0; turn < 5; ++turn) {
    while (world.deliver([](const Message& message) { return message.to != 2; })) {
    }
    world.nodes[1]->replica_error.reset();
    world.pass(10ms);
  }
  CHECK(reply_of(world.answer(change)).results.at(0).value == "2");
}

TEST_CASE("a slow owner does not prolong the overload of a quick one") {
  const Error overload{.code = ErrorCode::overloaded, .message = "busy"};
  // Node 0 has the lease, so node 1 asks for promises first.
  for (const std::size_t at : {0U, 1U}) {
    for (const bool is_own_copy : {false, true}) {
      CAPTURE(at);
      CAPTURE(is_own_copy);
      World world;
      (void)world.now_at(0, add(1), 1);
      world.owners[2].is_slow = true;
      auto& error = is_own_copy ? world.nodes[at]->local_error : world.nodes[1 - at]->replica_error;
      error = overload;
      const auto change = world.apply(at, "k", add(1), {.id = {.high = 9, .low = 1}});
      for (int turn = 0; turn < 40; ++turn) {
        while (world.deliver([](const Message& message) { return message.to != 2; })) {
        }
        if (turn == 30) error.reset();
        world.pass(10ms);
      }
      CHECK(reply_of(world.answer(change)).results.at(0).value == "2");
    }
  }
}

TEST_CASE("a slow owner's vote counts while a quick one stays overloaded") {
  World world;
  (void)world.now_at(0, add(1), 1);
  world.owners[2].is_slow = true;
  world.nodes[1]->replica_error = Error{.code = ErrorCode::overloaded, .message = "busy"};
  const auto change = world.apply(0, "k", add(1), {.id = {.high = 1, .low = 2}});
  for (int turn = 0; turn < 50; ++turn) {
    while (world.deliver([](const Message& message) { return message.to != 2; })) {
    }
    world.pass(10ms);
  }
  CHECK(world.answer(change).times == 0);
  world.deliver_all();
  CHECK(reply_of(world.answer(change)).results.at(0).value == "2");
}

TEST_CASE("without a majority nothing is answered before the deadline, and then truthfully") {
  World world;
  (void)world.now_at(0, put("one"), 1);
  world.nodes[0]->cut_from = {1, 2};
  const auto read = world.apply(0, "k", reading);
  const auto change = world.apply(0, "k", put("two"), {.id = {.high = 1, .low = 2}});
  world.deliver_all();
  CHECK(world.answer(read).times == 0);
  world.pass(2s);
  CHECK(world.answer(read).code() == ErrorCode::unavailable);
  CHECK(world.answer(change).code() == ErrorCode::unknown_outcome);
  // The others know nothing of the change, and go on.
  CHECK(reply_of(world.now_at(1, reading)).results.at(0).value == "one");
  CHECK(reply_of(world.now_at(1, put("three"), 1)).is_applied);
  world.nodes[0]->cut_from.clear();
  CHECK(reply_of(world.now_at(0, reading)).results.at(0).value == "three");
}

TEST_CASE("a coordinator with a full disk never uses one ballot for two changes") {
  World world;
  (void)world.now_at(0, put("one"), 1);
  // Only node 1 accepts the next change. The coordinator itself keeps the register as it was.
  world.nodes[0]->accept_error = Error{.code = ErrorCode::read_only, .message = "disk full"};
  world.nodes[0]->cut_from = {2};
  const auto lost = world.apply(0, "k", put("two"), {.id = {.high = 1, .low = 2}, .deadline = 1s});
  world.deliver_all();
  world.pass(1s);
  CHECK(world.answer(lost).code() == ErrorCode::unknown_outcome);

  world.nodes[0]->accept_error.reset();
  world.nodes[0]->cut_from = {1};
  const auto let_rounds_pass = [&world] {
    for (int i = 0; i < 10; ++i) {
      world.deliver_all();
      world.pass(100ms);
    }
  };
  const auto change =
      world.apply(0, "k", put("three"), {.id = {.high = 1, .low = 3}, .deadline = 5s});
  let_rounds_pass();
  CHECK(reply_of(world.answer(change)).is_applied);
  world.nodes[0]->cut_from.clear();
  const auto read = world.apply(1, "k", reading, {.deadline = 5s});
  let_rounds_pass();
  CHECK(reply_of(world.answer(read)).results.at(0).value == "three");
}

TEST_CASE("owners with full disks refuse growth at once, but serve reads and deletes") {
  World world;
  world.nodes[1]->cut_from = {0};  // so a read at node 0 needs promises
  (void)world.now_at(1, put("one"), 1);
  world.nodes[1]->cut_from.clear();
  world.nodes[1]->is_disk_full = true;
  SUBCASE("all of them") {
    world.nodes[0]->is_disk_full = world.nodes[2]->is_disk_full = true;
  }
  SUBCASE("only the others") {
    world.nodes[2]->is_disk_full = true;
  }
  SUBCASE("one, while another is away") {
    world.nodes[0]->cut_from = {2};
  }
  CHECK(reply_of(world.soon_at(0, reading)).results.at(0).value == "one");
  const auto& refused = world.now_at(0, put("a longer one"), 1);
  REQUIRE(refused.code() == ErrorCode::read_only);
  CHECK(refused.error->message.ends_with("is full"));
  CHECK(refused.error->retry_after_ms == coordinator::full_disk_retry_ms);
  CHECK(reply_of(world.now_at(0, reading)).results.at(0).value == "one");
  CHECK(reply_of(world.now_at(0, one({.action = Action::remove}), 2)).is_applied);
  CHECK_FALSE(reply_of(world.now_at(0, reading)).results.at(0).is_present);
  CHECK(world.now_at(0, put("two"), 3).code() == ErrorCode::read_only);
  for (auto& node : world.nodes) node->is_disk_full = false;
  CHECK(reply_of(world.now_at(0, put("two"), 4)).is_applied);
}

TEST_CASE("one full disk of three refuses nothing") {
  for (std::size_t full = 0; full < 3; ++full) {
    World world;
    world.nodes[full]->is_disk_full = true;
    CHECK(reply_of(world.now_at(0, put("one"), 1)).is_applied);
    CHECK(reply_of(world.soon_at(0, put("a longer one"), 2)).is_applied);
  }
}

TEST_CASE("a change that one owner has accepted before the others were full is not refused") {
  World world;
  (void)world.now_at(0, put("one"), 1);
  world.nodes[1]->is_disk_full = world.nodes[2]->is_disk_full = true;
  SUBCASE("it is finished") {
    CHECK(reply_of(world.now_at(0, put("a longer one"), 2)).is_applied);
    CHECK(reply_of(world.now_at(1, reading)).results.at(0).value == "a longer one");
    CHECK(world.now_at(0, put("an even longer one"), 3).code() == ErrorCode::read_only);
  }
  SUBCASE("its outcome is unknown if the others take nothing at all") {
    for (const std::size_t other : {1U, 2U}) {
      world.nodes[other]->replica_error = Error{.code = ErrorCode::read_only, .message = "full"};
    }
    CHECK(world.now_at(0, put("a longer one"), 2).code() == ErrorCode::unknown_outcome);
    CHECK(world.now_at(0, put("another one"), 3).code() == ErrorCode::read_only);
  }
}

TEST_CASE("a coordinator whose own copy does not answer goes on after a purge") {
  World world;
  world.nodes[0]->local_error = Error{.code = ErrorCode::unsure, .message = "refilled"};
  for (const std::size_t other : {1U, 2U}) world.nodes[other]->copy.raise_purged(Generation{1});
  const auto change =
      world.apply(0, "k", put("one"), {.id = {.high = 1, .low = 1}, .deadline = 5s});
  for (int i = 0; i < 10; ++i) {
    world.deliver_all();
    world.pass(100ms);
  }
  CHECK(reply_of(world.answer(change)).is_applied);
  CHECK(world.answer(change).revision > replica::register_floor(Generation{1}));
}

TEST_CASE("a call that waits for a revision is answered when the revision has passed") {
  World world;
  CHECK(world.now_at(0, put("one"), 1).revision == 1);
  const auto waiting = world.apply(1, "k", reading, {.until_revision = 2, .deadline = 10s});
  world.deliver_all();
  CHECK(world.answer(waiting).times == 0);
  (void)world.now_at(0, put("two"), 2);
  world.pass(1ms);
  world.deliver_all();
  CHECK(reply_of(world.answer(waiting)).results.at(0).value == "two");

  const auto in_vain = world.apply(1, "k", reading, {.until_revision = 3, .deadline = 3s});
  world.deliver_all();
  for (int i = 0; i < 30; ++i) {
    world.pass(100ms);
    world.deliver_all();
  }
  CHECK(world.answer(in_vain).revision == 2);
}

TEST_CASE("changes of all nodes at once are executed once each, in one order") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    World world;
    std::vector<std::uint64_t> clients;
    for (std::uint64_t number = 1; number <= 20; ++number) {
      for (std::size_t at = 0; at < 3; ++at) {
        clients.push_back(
            world.apply(at, "k", add(1), {.id = {.high = at + 1, .low = number}, .deadline = 60s}));
        while (!world.queue.empty() && random.below(4) != 0) {
          const std::size_t next = random.below(world.queue.size());
          const Message message = world.queue[next];
          world.queue.erase(world.queue.begin() + static_cast<std::ptrdiff_t>(next));
          if (random.below(20) != 0) world.deliver(message);  // a few are lost
        }
        if (random.below(5) == 0) world.pass(std::chrono::milliseconds(random.below(50)));
      }
    }
    for (int i = 0; i < 600; ++i) {
      world.deliver_all();
      world.pass(50ms);
    }
    std::vector<std::string> sums;
    for (const auto client : clients) {
      sums.emplace_back(reply_of(world.answer(client)).results.at(0).value);
    }
    std::ranges::sort(sums, {}, [](const std::string& sum) { return std::stoi(sum); });
    for (std::size_t i = 0; i < sums.size(); ++i) CHECK(sums[i] == std::to_string(i + 1));
  }
}

TEST_CASE("a change that is passed on cannot arrive after its answer is forgotten") {
  const WallTime began(1000s);
  const registers::Call call{.function = registers::find_function("batch", {}),
                             .priority = coordinator::milliseconds_of(began)};
  const wire::Apply retry = coordinator::retry_of(call, {}, {.time = {}, .wall = began + 1s});
  const auto may_run_at = [&](WallTime time) {
    return check_window(retry.not_after_ms, coordinator::milliseconds_of(time)).has_value();
  };
  CHECK(may_run_at(began + limits::request_deadline_most));
  CHECK_FALSE(may_run_at(began + limits::register_outcome_kept));
}

TEST_CASE("a coordinator that is short of memory refuses reads, but not changes") {
  World world;
  bool is_short = true;
  world.nodes[0]->set_options({.memory = {[&is_short] { return is_short; }, nullptr}});
  CHECK(reply_of(world.now_at(0, put("one"), 1)).is_applied);
  CHECK(world.now_at(0, reading).error.value().code == ErrorCode::overloaded);
  CHECK(world.nodes[0]->coordinator().operations() == 0);
  is_short = false;
  CHECK(reply_of(world.now_at(0, reading)).results.at(0).value == "one");
}

TEST_CASE("a coordinator begins no further register while its rounds could fill the memory") {
  World world;
  const Bytes value(10'000, 'v');
  CHECK(reply_of(world.now_at(0, put(value), 1)).is_applied);
  world.nodes[0]->set_options(
      {.memory = {nullptr, [](std::size_t bytes) { return bytes < 20'000; }}});
  const auto large = world.apply(0, "k", reading);
  CHECK(world.answer(world.apply(0, "other", reading)).code() == ErrorCode::overloaded);
  world.deliver_all();
  CHECK(reply_of(world.answer(large)).results.at(0).value == value);
  const auto later = world.apply(0, "other", reading);
  world.deliver_all();
  CHECK_FALSE(reply_of(world.answer(later)).results.at(0).is_present);
}

TEST_CASE("the time that a call computes does not count against the other owners") {
  World world;
  const Instant sent = world.now.time + limits::register_patience;
  world.nodes[0]->set_options({.running_now = [sent] { return sent; }});
  const auto client =
      world.apply(0, "k", put("one"), {.id = {.high = 1, .low = 1}, .deadline = 5s});
  world.pass(limits::register_patience + 1ms);
  world.deliver_all();
  CHECK(reply_of(world.answer(client)).is_applied);
}
