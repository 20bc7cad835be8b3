#include "node/common/identity.h"

#include <doctest/doctest.h>

#include <utility>

#include "tests/sim/env/file.h"
#include "tests/sim/env/world.h"

namespace coterie::identity_test {

namespace {

struct World {
  sim::SimWorld sim{1};
  sim::NodeIndex node = sim.add_node();
  sim::SimFileSystem disk{sim, node};
  Random random{1};
};

}  // namespace

TEST_CASE("a node keeps its id, and its incarnation rises with each start") {
  World world;
  const auto first = open_identity(world.disk, 2, world.random);
  REQUIRE(first);
  CHECK_FALSE(first->node.is_zero());
  CHECK(first->shards == 2);
  world.sim.crash(world.node, sim::Crash::power);
  const auto second = open_identity(world.disk, 2, world.random);
  REQUIRE(second);
  CHECK(second->node == first->node);
  CHECK(second->incarnation > first->incarnation);
}

TEST_CASE("the number of shards is fixed; not to say one takes what there is") {
  World world;
  REQUIRE(open_identity(world.disk, 2, world.random));
  const auto other = open_identity(world.disk, 4, world.random);
  REQUIRE_FALSE(other);
  CHECK(other.error().code == ErrorCode::refused);
  const auto any = open_identity(world.disk, 0, world.random);
  REQUIRE(any);
  CHECK(any->shards == 2);
}

TEST_CASE("every damaged bit is noticed") {
  World world;
  REQUIRE(open_identity(world.disk, 2, world.random));
  const auto bytes = read_file(world.disk, "identity");
  REQUIRE(bytes);
  for (std::uint64_t offset = 0; offset < (*bytes)->size(); ++offset) {
    REQUIRE(world.disk.flip_bit("identity", offset, 1));
    CHECK_FALSE(open_identity(world.disk, 2, world.random));
    REQUIRE(world.disk.flip_bit("identity", offset, 1));
  }
  CHECK(open_identity(world.disk, 2, world.random));
}

TEST_CASE("a replaced file holds the old or the new content after any crash") {
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    CAPTURE(seed);
    sim::SimWorld sim(seed);
    const auto node = sim.add_node();
    sim::SimFileSystem disk(sim, node);
    REQUIRE(replace_file(disk, "f", "old"));
    sim.faults(node).disk.write_error = 0.3;
    sim.faults(node).disk.sync_error = 0.3;
    const bool replaced = replace_file(disk, "f", "newer").has_value();
    sim.crash(node, sim::Crash::power);
    const auto content = read_file(disk, "f");
    REQUIRE(content);
    REQUIRE(*content);
    CHECK((**content == "newer" || (!replaced && **content == "old")));
  }
}

TEST_CASE("a file is replaced whole, also after a crash left a longer one half written") {
  World world;
  auto left = world.disk.open("vote.new", FileSystem::Mode::create);
  REQUIRE(left);
  REQUIRE((*left)->write_at(0, "longer than what comes"));
  REQUIRE(replace_file(world.disk, "vote", "short"));
  CHECK(read_file(world.disk, "vote") == Bytes("short"));
}

TEST_CASE("a full disk keeps a new node from starting, and no other") {
  World world;
  auto& capacity = world.sim.faults(world.node).disk.capacity_bytes;
  const auto plenty = std::exchange(capacity, 0);
  CHECK(open_identity(world.disk, 2, world.random).error().code == ErrorCode::read_only);
  capacity = plenty;
  const auto first = open_identity(world.disk, 2, world.random);
  REQUIRE(first);
  capacity = 0;
  std::uint64_t last = first->incarnation;
  for (int start = 0; start < 3; ++start) {
    const auto next = open_identity(world.disk, 2, world.random);
    REQUIRE(next);
    CHECK(next->node == first->node);
    CHECK(next->incarnation > last);
    last = next->incarnation;
    world.sim.crash(world.node, sim::Crash::clean_power);
  }
  capacity = plenty;
  keep_ballast(world.disk);
  CHECK(load_identity(world.disk).value()->incarnation == last);
  CHECK(world.disk.list("") == std::vector<std::string>{"ballast", "identity"});
}

TEST_CASE("on a full disk small files take the room that was kept for them") {
  World world;
  keep_ballast(world.disk);
  keep_ballast(world.disk);  // does nothing, because the ballast exists already
  auto& capacity = world.sim.faults(world.node).disk.capacity_bytes;
  capacity = 4 << 20;
  CHECK(world.disk.free_bytes() == 0);
  CHECK(replace_file(world.disk, "vote", "for it"));
  CHECK(read_file(world.disk, "vote") == Bytes("for it"));
  keep_ballast(world.disk);  // takes only a part, because the disk has almost no room
  CHECK(*world.disk.free_bytes() > 0);
  capacity -= *world.disk.free_bytes();  // another program takes the rest
  CHECK(replace_file(world.disk, "epoch", "without a bucket"));
}

}  // namespace coterie::identity_test
