#include "node/control/members/known_names.h"

#include <doctest/doctest.h>

#include "base/wire/feature_bits.h"
#include "tests/unit/node/control/ring_world.h"

namespace coterie::known_names_test {
namespace {

using namespace std::chrono_literals;

void restart(RingWorld& ring, std::size_t number, const std::string& name) {
  ring.at(number).crash();
  ring.at(number).config.node.name = name;
  ring.at(number).start();
  ring.run_for(3s);
}

void name_all(RingWorld& ring) {
  for (const std::size_t number : {1U, 2U, 3U}) restart(ring, number, "n" + std::to_string(number));
}

/// Kills node 3, and restarts the others together, so that gossip forgets it.
void forget_third(RingWorld& ring) {
  for (const auto& node : ring.nodes) node->crash();
  ring.at(1).start();
  ring.at(2).start();
  ring.run_for(3s);
  REQUIRE(ring.at(1).control().gossip().find(node_id(3)) == nullptr);
}

std::string name_at(const RingWorld::Node& node, std::uint64_t of) {
  return node.control().names().name_of(to_hex(node_id(of)));
}

}  // namespace

TEST_CASE("names spread and change, also beside a node without one") {
  RingWorld ring;
  restart(ring, 1, "before");
  CHECK(name_at(ring.at(2), 1) == "before");
  CHECK(name_at(ring.at(1), 2).empty());
  restart(ring, 1, "after");
  CHECK(name_at(ring.at(2), 1) == "after");
}

TEST_CASE("the name of a dead node outlasts restarts, and reaches nodes that never met it") {
  RingWorld ring;
  name_all(ring);
  forget_third(ring);
  CHECK(name_at(ring.at(1), 3) == "n3");

  auto& fresh = ring.add(4);
  fresh.config.node.name = "n4";
  fresh.start();
  REQUIRE(ring.stage(ring.at(1), topology::JoinAt{.gossip = RingWorld::door_of(fresh)}));
  CHECK(name_at(ring.at(1), 4) == "n4");
  const auto staged = ring.order(ring.at(1), topology::Look{});
  REQUIRE(ring.order(ring.at(1), topology::Commit{.hash = staged->plan->hash, .is_forced = true}));
  ring.run_for(10s);
  CHECK(name_at(fresh, 3) == "n3");
}

TEST_CASE("an empty node at the address of a dead member learns its name, and stores nothing") {
  RingWorld ring;
  name_all(ring);
  forget_third(ring);
  auto& empty = ring.add_at(ring.at(3).index, 9);
  empty.config.node.name = "n3";
  empty.start();
  ring.run_for(20s);
  const auto found = empty.control().names().find("n3");
  REQUIRE(found);
  CHECK(found->id == to_hex(node_id(3)));
  CHECK(load_names(empty.disk)->empty());
}

TEST_CASE("a damaged file of names is made anew") {
  RingWorld ring;
  name_all(ring);
  REQUIRE(replace_file(ring.at(1).disk, names_path, "damaged"));
  restart(ring, 1, "n1");
  CHECK(load_names(ring.at(1).disk).value().size() == 3);
}

TEST_CASE("older nodes can read gossip that has a name") {
  const MemberMeta old{.shards = 1, .features = 7};
  MemberMeta named = old;
  named.features |= wire::node_name_feature;
  named.name = "n1";
  // An older node reads up to the features, which are the last byte here, and ignores the rest.
  const Bytes known = encode_meta(old);
  CHECK(encode_meta(named).starts_with(known.substr(0, known.size() - 1)));
  CHECK(encode_meta(named).ends_with("n1"));
  CHECK(*decode_meta(encode_meta(named)) == named);
  CHECK(*decode_meta(encode_meta(old)) == old);
}

}  // namespace coterie::known_names_test
