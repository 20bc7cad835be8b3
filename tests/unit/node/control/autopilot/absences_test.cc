#include "node/control/autopilot/absences.h"

#include <doctest/doctest.h>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "ring/birth.h"
#include "tests/sim/env/file.h"
#include "tests/sim/env/world.h"
#include "tests/unit/gossip/world.h"

namespace coterie::absences_test {
namespace {

using namespace std::chrono_literals;
using Cluster = gossip::test::World;

Epoch epoch_of(std::size_t nodes) {
  BirthInput input{.cluster = {.high = 1, .low = 2}, .hash_seed = 3, .partitions = 16};
  input.replicas = 2;
  for (std::size_t i = 0; i < nodes; ++i) {
    input.members.push_back({.id = Cluster::id_of(i), .address = Cluster::address_of(i).text()});
  }
  input.buckets = {{.id = BucketId{1}, .name = "carts", .r = 1, .w = 2}};
  return first_epoch(std::move(input)).value();
}

/// Three nodes that gossip. Node 0 watches the others, and node 2 comes and goes.
struct Watcher final : Log {
  Watcher() {
    cluster.introduce_all();
    open();
    watch(5s);
  }
  void write(LogLevel /*level*/, std::string_view /*part*/, std::string_view line) override {
    lines.emplace_back(line);
  }

  void open() {
    absences.emplace(files, *this, cluster.at(0));
    absences->open();
  }
  void watch(Duration time) {
    for (const Instant end = cluster.now() + time; cluster.now() < end;) {
      cluster.run_for(1s);
      absences->look(epoch, cluster.now());
      absences->keep();
    }
  }
  void stop_other() {
    cluster.leave(2);
    watch(3s);
    cluster.crash(2);
  }
  /// Restarts node 0 after a power loss. It meets no node that could tell it about node 2.
  void restart() {
    cluster.crash(1);
    cluster.crash(0);
    sim.crash(node, sim::Crash::power);
    cluster.restart(0, {});
    open();
    watch(1s);
  }
  std::optional<wire::NodeAbsence> other() const {
    for (const wire::NodeAbsence& absence : absences->report(cluster.now())) {
      if (absence.node == Cluster::id_of(2)) return absence;
    }
    return std::nullopt;
  }

  Cluster cluster{3, 1, {}, {.forget_after = 2min}};
  Epoch epoch = epoch_of(3);
  sim::SimWorld sim{1};
  sim::NodeIndex node = sim.add_node();
  sim::SimFileSystem disk{sim, node};
  FileJobs files{disk};
  std::optional<Absences> absences;
  std::vector<std::string> lines;
};

}  // namespace

TEST_CASE("an absence lasts from a member's death, also after gossip has forgotten the member") {
  Watcher world;
  CHECK(world.absences->report(world.cluster.now()).empty());
  world.cluster.crash(2);
  world.watch(20s);
  const auto early = world.other().value();
  CHECK(early.lasted_s > 0);
  CHECK(early.lasted_s < 20);
  world.watch(200s);
  REQUIRE(world.cluster.at(0).find(Cluster::id_of(2)) == nullptr);
  const auto late = world.other().value();
  CHECK(late.lasted_s == early.lasted_s + 200);
  CHECK(late.incarnation == early.incarnation);
  CHECK(!late.is_stopped);
  CHECK(!late.is_over);
  CHECK(world.disk.files().empty());
}

TEST_CASE("an absence is reported until the member has been back for as long") {
  Watcher world;
  world.cluster.crash(2);
  world.watch(60s);
  world.cluster.restart(2, {0});
  world.watch(30s);
  CHECK(world.other().value().is_over);
  CHECK(world.other().value().back_for_s >= 25);
  CHECK(world.other().value().lasted_s >= 45);
  world.watch(35s);
  CHECK(!world.other());
}

TEST_CASE("an absence begins again if the member has run between two looks") {
  Watcher world;
  world.cluster.crash(2);
  world.watch(60s);
  const auto first = world.other().value();
  world.cluster.restart(2, {0});
  world.cluster.run_for(3s);
  world.cluster.crash(2);
  world.cluster.run_for(20s);
  world.watch(3s);
  CHECK(world.other().value().lasted_s == 2);
  CHECK(world.other().value().incarnation > first.incarnation);
}

TEST_CASE("a goodbye outlasts the memory of gossip, and a restart") {
  Watcher world;
  world.stop_other();
  const auto goodbye = world.other().value();
  CHECK(goodbye.is_stopped);
  world.watch(200s);
  REQUIRE(world.cluster.at(0).find(Cluster::id_of(2)) == nullptr);
  CHECK(world.other().value().is_stopped);
  world.restart();
  REQUIRE(world.cluster.at(0).find(Cluster::id_of(2)) == nullptr);
  CHECK(world.other().value().is_stopped);
  CHECK(world.other().value().incarnation == goodbye.incarnation);
  CHECK(world.other().value().lasted_s == 0);
  CHECK(world.lines.empty());
}

TEST_CASE("a goodbye does not excuse a later run of the member") {
  Watcher world;
  world.stop_other();
  world.cluster.restart(2, {0});
  SUBCASE("the watcher sees that run") {
    world.watch(3s);
  }
  SUBCASE("the watcher sees only its end") {
    world.cluster.run_for(3s);
  }
  world.cluster.crash(2);
  world.cluster.run_for(20s);
  world.watch(1s);
  CHECK(!world.other().value().is_stopped);
  world.restart();
  CHECK(!world.other().value().is_stopped);
}

TEST_CASE("a goodbye does not excuse a member that has recovered with an empty disk") {
  Watcher world;
  world.stop_other();
  world.watch(200s);
  world.cluster.restart(2, {0}, -999);
  world.watch(130s);
  world.cluster.crash(2);
  world.watch(20s);
  CHECK(!world.other().value().is_stopped);
}

TEST_CASE("a member that leaves the epoch is forgotten, with its goodbye") {
  Watcher world;
  world.stop_other();
  world.epoch = epoch_of(2);
  world.watch(1s);
  CHECK(!world.other());
  world.epoch = epoch_of(3);
  world.restart();
  CHECK(!world.other().value().is_stopped);
}

TEST_CASE("a damaged file of goodbyes is logged once, and replaced") {
  Watcher world;
  world.stop_other();
  REQUIRE(world.disk.flip_bit("stopped", world.disk.files().at("stopped") / 2, 3));
  world.restart();
  CHECK(!world.other().value().is_stopped);
  REQUIRE(world.lines.size() == 1);
  CHECK(world.lines[0].contains("`stopped`"));
  world.restart();
  CHECK(world.lines.size() == 1);
}

}  // namespace coterie::absences_test
