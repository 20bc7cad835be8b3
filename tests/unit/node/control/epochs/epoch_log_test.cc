#include "node/control/epochs/epoch_log.h"

#include <doctest/doctest.h>

#include "ring/epoch_codec.h"
#include "tests/sim/env/file.h"
#include "tests/sim/env/world.h"
#include "tests/unit/node/control/stored_epochs.h"
#include "tests/unit/node/samples.h"

namespace coterie::epoch_log_test {

namespace {

struct World {
  sim::SimWorld sim{1};
  sim::NodeIndex node = sim.add_node();
  sim::SimFileSystem disk{sim, node};
};

std::shared_ptr<const Epoch> second_epoch(ClusterId cluster) {
  EpochContents contents = sample_epoch()->contents();
  contents.number.number = 2;
  contents.cluster = cluster;
  return std::make_shared<const Epoch>(*Epoch::make(std::move(contents)));
}

}  // namespace

TEST_CASE("an epoch that was added survives a power loss") {
  World world;
  StoredEpochs epochs(world.disk);
  REQUIRE(epochs.open());
  CHECK(epochs.log.newest() == nullptr);
  REQUIRE(epochs.add(sample_epoch()));
  world.sim.crash(world.node, sim::Crash::power);
  StoredEpochs again(world.disk);
  REQUIRE(again.open());
  REQUIRE(again.log.newest() != nullptr);
  CHECK(*again.log.newest() == *sample_epoch());
}

TEST_CASE("old epochs are deleted, but former members are remembered") {
  World world;
  const EpochContents three = sample_epoch(3)->contents();
  const EpochContents four = sample_epoch(4)->contents();
  for (std::uint64_t run = 0; run < 2; ++run) {
    StoredEpochs epochs(world.disk);
    REQUIRE(epochs.open());
    for (std::uint64_t number = run * 200 + 1; number <= run * 200 + 200; ++number) {
      EpochContents contents = number <= 5 ? four : three;
      contents.number.number = number;
      REQUIRE(epochs.add(std::make_shared<const Epoch>(*Epoch::make(std::move(contents)))));
    }
  }
  CHECK(world.disk.list("epochs")->size() == EpochLog::kept_most + 2);
  StoredEpochs again(world.disk);
  REQUIRE(again.open());
  CHECK(again.log.newest()->number().number == 400);
  CHECK(again.log.former() == std::vector{node_id(4)});
}

TEST_CASE("an epoch is whole after a longer one that a crash cut short") {
  World world;
  StoredEpochs epochs(world.disk);
  REQUIRE(epochs.open());
  auto left = world.disk.open("epochs/new", FileSystem::Mode::create);
  REQUIRE(left);
  REQUIRE((*left)->write_at(0, Bytes(2 * encode_epoch(*sample_epoch()).size(), 'x')));
  REQUIRE(epochs.add(sample_epoch()));
  StoredEpochs again(world.disk);
  CHECK(again.open());
}

TEST_CASE("the newest of several is read") {
  World world;
  StoredEpochs epochs(world.disk);
  REQUIRE(epochs.open());
  REQUIRE(epochs.add(sample_epoch()));
  REQUIRE(epochs.add(second_epoch(sample_epoch()->cluster())));
  StoredEpochs again(world.disk);
  REQUIRE(again.open());
  CHECK(again.log.newest()->number().number == 2);
}

TEST_CASE("an older or equal epoch changes nothing, a contradicting one is refused") {
  World world;
  StoredEpochs epochs(world.disk);
  REQUIRE(epochs.open());
  REQUIRE(epochs.add(sample_epoch()));
  CHECK(epochs.add(sample_epoch()));
  CHECK_FALSE(epochs.add(sample_epoch(4)));
  CHECK_FALSE(epochs.add(second_epoch({.high = 9, .low = 9})));
  CHECK(*epochs.log.newest() == *sample_epoch());
}

TEST_CASE("a damaged epoch is an error that names the file") {
  World world;
  StoredEpochs epochs(world.disk);
  REQUIRE(epochs.open());
  REQUIRE(epochs.add(sample_epoch()));
  const std::string path = world.disk.files().begin()->first;
  REQUIRE(world.disk.flip_bit(path, 20, 3));
  StoredEpochs again(world.disk);
  const auto opened = again.open();
  REQUIRE_FALSE(opened);
  CHECK(opened.error().message.find(path) != std::string::npos);
}

}  // namespace coterie::epoch_log_test
