// Tests that no cluster has both a linearizable bucket and a node that does not know the kind.

#include <doctest/doctest.h>

#include "base/wire/feature_bits.h"
#include "node/common/features.h"
#include "tests/unit/node/control/ring_world.h"

namespace coterie::linearizable_support_test {

namespace {

topology::CreateBucket create(std::string name, BucketKind kind) {
  return {.bucket = {.id = {}, .name = std::move(name), .kind = kind}};
}

/// Makes the node run another version from now on.
void install(RingWorld& ring, RingWorld::Node& node, bool is_old) {
  node.crash();
  node.is_old = is_old;
  node.start();
  ring.run_for(std::chrono::seconds(2));
}

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

}  // namespace

TEST_CASE("a linearizable bucket is created only when all members know the kind") {
  RingWorld ring;
  const auto locks = create("locks", BucketKind::linearizable);
  install(ring, ring.at(2), true);
  auto refused = ring.order(ring.at(1), locks);
  REQUIRE(!refused);
  CHECK(refused.error().code == ErrorCode::refused);
  CHECK(has(refused.error().message,
            "install a newer version on these nodes first: " + to_hex(node_id(2)) + " at "));
  CHECK(!has(refused.error().message, to_hex(node_id(3))));
  CHECK(ring.order(ring.at(1), create("plain", BucketKind::eventual)));

  ring.at(2).crash();
  refused = ring.order(ring.at(1), locks);
  REQUIRE(!refused);
  CHECK(has(refused.error().message, "the version of these nodes is unknown"));
  CHECK(has(refused.error().message, to_hex(node_id(2))));

  ring.at(2).is_old = false;
  ring.at(2).start();
  ring.run_for(std::chrono::seconds(2));
  const auto done = ring.order(ring.at(1), locks);
  REQUIRE_MESSAGE(done, (done ? "" : done.error().message));
  CHECK(done->epoch->bucket("locks")->is_linearizable());
  CHECK(done->epoch->contents().has_transactions);
}

TEST_CASE("a node that does not know linearizable buckets cannot join a cluster with one") {
  RingWorld ring;
  auto& fresh = ring.add(4);
  fresh.is_old = true;
  fresh.start();
  ring.run_for(std::chrono::seconds(1));
  const topology::JoinAt join{.gossip = ring.door_of(fresh)};
  const auto staged = ring.stage(ring.at(1), join);
  REQUIRE(staged);
  REQUIRE(staged->plan);
  REQUIRE(ring.order(ring.at(2), create("locks", BucketKind::linearizable)));
  ring.run_for(std::chrono::seconds(1));
  const auto now = ring.order(ring.at(1), topology::Look{});
  REQUIRE(now->plan);
  CHECK(has(now->report.why_never, "install a newer version there"));
  const auto forced =
      ring.order(ring.at(1), topology::Commit{.hash = now->plan->hash, .is_forced = true});
  REQUIRE(!forced);
  CHECK(has(forced.error().message, "which does not know them"));
  const auto again = ring.stage(ring.at(3), join);
  REQUIRE(!again);
  CHECK(again.error().code == ErrorCode::refused);

  install(ring, fresh, false);
  CHECK(ring.commit(ring.at(3), join)->member(fresh.identity.node) != nullptr);
}

TEST_CASE("a bucket is compressed only when all members know compression") {
  RingWorld ring;
  auto created = create("pages", BucketKind::eventual);
  REQUIRE(ring.order(ring.at(1), created));
  created.bucket.name = "documents";
  created.bucket.compression = Compression::zstd;
  topology::SetBucket set{.name = "pages", .settings = {}};
  set.settings.compression = Compression::lz4;
  for (const auto& node : ring.nodes) node->crash();
  ring.run_for(std::chrono::seconds(1));
  ring.at(1).start();
  ring.at(2).start();
  ring.run_for(std::chrono::seconds(5));
  for (const auto& refused : {ring.order(ring.at(1), created), ring.order(ring.at(1), set)}) {
    REQUIRE(!refused);
    CHECK(has(refused.error().message, "compressed buckets only when all members know"));
  }

  ring.at(3).start();
  ring.run_for(std::chrono::seconds(5));
  REQUIRE(ring.order(ring.at(1), set));
  const auto done = ring.order(ring.at(1), created);
  REQUIRE(done);
  CHECK(done->epoch->bucket("pages")->compression == Compression::lz4);
  CHECK(done->epoch->bucket("documents")->compression == Compression::zstd);

  CHECK(check_newcomer_knows(*done->epoch, wire::own_features, "new:1"));
  CHECK(!check_newcomer_knows(*done->epoch, wire::own_features & ~wire::packing_feature, "new:1"));
}

TEST_CASE("not even force begins a resize while a member runs an older version") {
  RingWorld ring;
  install(ring, ring.at(2), true);
  const auto staged =
      ring.order(ring.at(1), topology::Stage{plan::StagedChange{plan::Replicas{2}}});
  REQUIRE(staged);
  const topology::Commit commit{.hash = staged->plan->hash, .is_forced = true};
  const auto refused = ring.order(ring.at(1), commit);
  REQUIRE(!refused);
  CHECK(has(refused.error().message, "on these nodes first: " + to_hex(node_id(2))));
  install(ring, ring.at(2), false);
  CHECK(ring.order(ring.at(1), commit));
}

}  // namespace coterie::linearizable_support_test
