#include "node/control/epochs/voting.h"

#include <optional>
#include <vector>

#include <doctest/doctest.h>

#include "tests/sim/env/file.h"
#include "tests/sim/env/worker.h"
#include "tests/sim/env/world.h"
#include "tests/unit/node/control/stored_epochs.h"
#include "tests/unit/node/samples.h"

namespace coterie::voting_test {

namespace {

constexpr paxos::Ballot low{.round = 1, .proposer = {.high = 7, .low = 2}};
constexpr paxos::Ballot high{.round = 2, .proposer = {.high = 7, .low = 2}};

paxos::Value next_of(const Epoch& base) {
  EpochContents contents = base.contents();
  contents.number.number += 1;
  contents.members.front().weight += 1;
  return std::make_shared<const Epoch>(*Epoch::make(std::move(contents)));
}

/// Node 1's disk, which has the sample epoch.
struct World {
  World() {
    StoredEpochs epochs(disk);
    REQUIRE(epochs.open());
    REQUIRE(epochs.add(sample_epoch()));
  }

  sim::SimWorld sim{1};
  sim::NodeIndex node = sim.add_node();
  sim::SimFileSystem disk{sim, node};
  NoLog log;
};

/// One run of the process of node 1. A new run reads what the earlier one has written.
struct Run {
  explicit Run(World& world)
      : epochs(world.disk), voting(node_id(1), epochs.files, epochs.log, world.log) {
    REQUIRE(epochs.open());
    REQUIRE(voting.open());
  }
  void learn(const paxos::Value& epoch) {
    REQUIRE(epochs.add(epoch));
    voting.on_epoch();
  }
  Result<paxos::Vote> prepare(const paxos::Prepare& message) {
    std::optional<Result<paxos::Vote>> out;
    voting.on_prepare(message, [&out](Result<paxos::Vote> vote) { out = std::move(vote); });
    return out.value();
  }
  Result<paxos::Vote> accept(const paxos::Accept& message) {
    std::optional<Result<paxos::Vote>> out;
    voting.on_accept(message, [&out](Result<paxos::Vote> vote) { out = std::move(vote); });
    return out.value();
  }

  StoredEpochs epochs;
  Voting voting;
};

}  // namespace

TEST_CASE("what a voter promised and accepted survives a power loss") {
  World world;
  const auto base = sample_epoch();
  const auto slot = paxos::slot_after(*base);
  {
    Run run(world);
    CHECK(run.prepare({.slot = slot, .ballot = high})->verdict == paxos::Verdict::granted);
    CHECK_FALSE(run.voting.is_undecided());
  }
  world.sim.crash(world.node, sim::Crash::power);
  {
    Run run(world);
    CHECK(run.prepare({.slot = slot, .ballot = low})->verdict == paxos::Verdict::outbid);
    const auto vote = run.accept({.slot = slot, .ballot = high, .value = next_of(*base)});
    CHECK(vote->verdict == paxos::Verdict::granted);
  }
  world.sim.crash(world.node, sim::Crash::power);
  Run run(world);
  CHECK(run.voting.is_undecided());
  const auto vote = run.prepare({.slot = slot, .ballot = {.round = 3, .proposer = node_id(3)}});
  REQUIRE(vote);
  CHECK(vote->accepted == high);
  CHECK(*vote->epoch == *next_of(*base));
}

TEST_CASE("a vote that cannot be made durable is not given, and not remembered") {
  World world;
  Run run(world);
  const auto slot = paxos::slot_after(*sample_epoch());
  world.sim.faults(world.node).disk.sync_error = 1;
  CHECK_FALSE(run.prepare({.slot = slot, .ballot = high}));
  world.sim.faults(world.node).disk.sync_error = 0;
  CHECK(run.prepare({.slot = slot, .ballot = low})->verdict == paxos::Verdict::granted);
}

TEST_CASE("a voter that knows of later epochs tells what became of the one asked about") {
  World world;
  Run run(world);
  const auto base = sample_epoch();
  const auto second = next_of(*base);
  run.learn(second);
  run.learn(next_of(*second));
  const auto vote = run.prepare({.slot = paxos::slot_after(*base), .ballot = low});
  REQUIRE(vote);
  CHECK(vote->verdict == paxos::Verdict::decided);
  CHECK(*vote->epoch == *second);
}

TEST_CASE("a voter whose votes are damaged does not vote until the next epoch is decided") {
  World world;
  const auto base = sample_epoch();
  const auto slot = paxos::slot_after(*base);
  {
    Run run(world);
    REQUIRE(run.prepare({.slot = slot, .ballot = high}));
  }
  REQUIRE(world.disk.flip_bit("vote", 10, 3));
  Run run(world);
  CHECK(run.prepare({.slot = slot, .ballot = low}).error().code == ErrorCode::refused);
  run.learn(next_of(*base));
  const auto later = paxos::slot_after(*next_of(*base));
  CHECK(run.prepare({.slot = later, .ballot = low})->verdict == paxos::Verdict::granted);
  Run again(world);
  CHECK(again.prepare({.slot = later, .ballot = low})->verdict == paxos::Verdict::outbid);
}

TEST_CASE("a voter whose epochs are older than its votes does not vote until it has caught up") {
  World world;
  const auto base = sample_epoch();
  const auto second = next_of(*base);
  const auto later = paxos::slot_after(*second);
  {
    Run run(world);
    run.learn(second);
    REQUIRE(run.prepare({.slot = later, .ballot = high}));
  }
  const auto names = world.disk.list("epochs");
  REQUIRE(world.disk.remove("epochs/" + names->back()));
  Run run(world);
  CHECK(run.prepare({.slot = paxos::slot_after(*base), .ballot = low}).error().code ==
        ErrorCode::refused);
  run.learn(second);
  CHECK(run.prepare({.slot = later, .ballot = low})->verdict == paxos::Verdict::outbid);
}

TEST_CASE("while a vote waits for the disk, it is not sent, and later votes wait behind it") {
  World world;
  StoredEpochs epochs(world.disk);
  REQUIRE(epochs.open());
  sim::SimWorker worker(world.sim, world.node, world.disk);
  FileJobs files(world.disk, &worker);
  Voting voting(node_id(1), files, epochs.log, world.log);
  REQUIRE(voting.open());
  world.sim.faults(world.node).work_stalled_until = world.sim.now() + std::chrono::seconds(5);
  std::vector<paxos::Verdict> verdicts;
  for (const paxos::Ballot& ballot : {high, high, low}) {
    voting.on_prepare(
        {.slot = paxos::slot_after(*sample_epoch()), .ballot = ballot},
        [&](const Result<paxos::Vote>& vote) { verdicts.push_back(vote.value().verdict); });
  }
  world.sim.run_for(std::chrono::seconds(4));
  CHECK(verdicts.empty());
  CHECK(voting.kept()->promised != high);
  world.sim.run_for(std::chrono::seconds(2));
  using enum paxos::Verdict;
  CHECK(verdicts == std::vector{granted, outbid, outbid});
}

}  // namespace coterie::voting_test
