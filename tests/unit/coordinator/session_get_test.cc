// Tests of the steps by which a get with a context widens, without a cluster.

#include "node/coordinator/reads/session_get.h"

#include <doctest/doctest.h>

#include <array>

namespace coterie::session_get_test {

using namespace coterie::coordinator;
using Read = GetState::Read;

namespace {

/// A get with R = 1 at the first of three owners. Its own copy has no record.
GetState get_without_record() {
  const std::array owners{Owner{NodeId{.low = 1}}, Owner{NodeId{.low = 2}},
                          Owner{NodeId{.low = 3}}};
  const Placement placement{.owners = owners};
  GetState get;
  get.reset();
  get.key = "k";
  get.r = 1;
  get.plan(placement, owners_of(placement, owners[0].node), get, PeerLoad());
  get.take_digest(0, 0);
  return get;
}

SessionGet wanting_a_write(bool is_sloppy) {
  ClientContext context;
  context.seen.add({.actor = ActorId{7}, .sequence = 1});
  Bucket bucket;
  bucket.sloppy = is_sloppy;
  return {Floors::decode({}, "k", encode_context("k", context)).value(), bucket};
}

}  // namespace

TEST_CASE("a get without floors is new enough at once") {
  const SessionGet session(Floors(), Bucket{});
  CHECK(session.next_step(get_without_record()).is_new_enough);
}

TEST_CASE("a get that lacks its context asks one owner after the other, and then waits") {
  const SessionGet session = wanting_a_write(false);
  GetState get = get_without_record();
  for (std::uint8_t owner = 1; owner <= 2; ++owner) {
    CHECK(session.next_step(get).ask == owner);
    get.reads.set(owner, Read::digest);
  }
  const SessionGet::Step waits = session.next_step(get);
  CHECK((!waits.is_new_enough && !waits.ask && waits.failure.empty()));

  get.take_digest(1, 0);
  SUBCASE("the answers of all owners are final if a purge can explain them") {
    get.take_digest(2, 0);
    CHECK_FALSE(session.next_step(get).is_new_enough);
    get.purged = Generation{1};
    CHECK(session.next_step(get).is_new_enough);
  }
  SUBCASE("in a sloppy bucket they are not, because a fallback may have the write") {
    get.purged = Generation{1};
    get.take_digest(2, 0);
    CHECK(wanting_a_write(true).next_step(get).failure.ends_with("; 3 of 3 owners answered"));
  }
  SUBCASE("the get fails if the last owner does") {
    get.drop(2, {.code = ErrorCode::closed, .message = "it is away"});
    CHECK(session.next_step(get).failure.ends_with("; 2 of 3 owners answered: it is away"));
  }
}

}  // namespace coterie::session_get_test
