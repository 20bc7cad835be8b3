#include <doctest/doctest.h>

#include "node/common/shared_settings.h"
#include "ring/bucket_kinds.h"
#include "tests/unit/node/control/ring_world.h"

namespace coterie::redis_support_test {
namespace {

using namespace std::chrono_literals;

/// Restarts a node with a Redis port and this redis.atomic.
void restart_with(RingWorld& ring, std::size_t number, std::vector<std::string> atomic) {
  auto& node = ring.at(number);
  node.crash();
  node.config.redis = {.listen = Address{.host = node.config.doors.client.host, .port = 6379},
                       .databases = {"first", "second"},
                       .atomic = std::move(atomic)};
  node.start();
  ring.run_for(5s);
}

Result<topology::Answer> create(RingWorld& ring, const char* name) {
  return ring.order(ring.at(1),
                    topology::CreateBucket{{.name = name, .kind = BucketKind::linearizable}});
}

}  // namespace

TEST_CASE("Redis settings of a new bucket come from the files of all nodes, if they agree") {
  RingWorld ring;
  restart_with(ring, 2, {"first", "second"});
  restart_with(ring, 3, {"second"});
  const RedisFiles known = redis_files(*ring.at(1).control().view());
  CHECK(known.is_complete);
  CHECK(known.files.size() == 2);

  const auto disputed = create(ring, "first");
  REQUIRE(disputed);
  CHECK_FALSE(disputed->epoch->bucket("first")->has_database_settings());
  const auto agreed = create(ring, "second");
  REQUIRE(agreed);
  CHECK(agreed->epoch->bucket("second")->database_number == 1U);
  CHECK(agreed->epoch->bucket("second")->key_layout == KeyLayout::atomic);

  topology::SetBucket leave{.name = "second", .settings = {}};
  leave.settings.drops_database_number = true;
  const auto left = ring.order(ring.at(1), leave);
  REQUIRE_FALSE(left);
  CHECK(left.error().message.contains("redis.databases names it"));
}

TEST_CASE("Redis settings enter the epoch only if the builds of all members are known") {
  RingWorld ring;
  const auto created = create(ring, "first");
  REQUIRE(created);
  const topology::AdoptRedis adopt{
      {{.bucket = created->epoch->bucket("first")->id, .layout = KeyLayout::tags}}};
  for (const auto& node : ring.nodes) node->crash();
  ring.run_for(1s);
  ring.at(1).start();
  ring.at(2).start();
  ring.run_for(5s);
  const auto refused = ring.order(ring.at(1), adopt);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().message.contains("the version of these nodes is unknown"));

  ring.at(3).start();
  ring.run_for(5s);
  const auto adopted = ring.order(ring.at(1), adopt);
  REQUIRE(adopted);
  CHECK(bucket_of_database(adopted->epoch->buckets(), 0) != nullptr);

  auto& old = ring.add(4);
  old.is_old = true;
  old.start();
  const auto joined = ring.stage(ring.at(1), topology::JoinAt{.gossip = ring.door_of(old)});
  REQUIRE_FALSE(joined);
  CHECK(joined.error().message.contains("Redis settings"));
}

}  // namespace coterie::redis_support_test
