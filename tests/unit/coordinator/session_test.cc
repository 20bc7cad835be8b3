// Tests of gets that carry a context, and of the requests of sessions.

#include <doctest/doctest.h>

#include "base/session/limits.h"
#include "base/session/memory.h"
#include "base/wire/merging.h"
#include "storage/records/record.h"
#include "tests/unit/coordinator/cluster.h"

namespace coterie::session_test {

using namespace coterie::test;
using namespace std::chrono_literals;
using Values = std::vector<Bytes>;

namespace {

const Bytes key = Cluster::key("k");

/// Three owners, of which the test can cut some off, and one session.
struct Owners : Cluster {
  explicit Owners(Resolver resolver = Resolver::siblings, std::size_t count = 3)
      : Cluster(count, 2, 2, resolver) {}

  void cut_off(const std::set<std::size_t>& away) {
    for (std::size_t node = 0; node < nodes.size(); ++node) {
      nodes[node]->cut_from = away.contains(node) ? std::set<std::size_t>{0, 1, 2} : away;
    }
  }
  void purge() {
    for (const auto& node : nodes) {
      node->copy.raise_purged(Generation{1});
      node->records.erase(session_test::key);
    }
  }
  const ClientAnswer& get_at_least(std::size_t at, const Bytes& context) {
    return get_now(at, session_test::key, {.r = 1, .at_least = context});
  }

  void note(const session::Memory::Asked& asked, const ClientAnswer& got) {
    if (got.is_ok()) memory.note(asked, session::decode_receipt(got.receipt).value());
  }
  const ClientAnswer& get_in_session(std::size_t at) {
    const auto asked = memory.ask(scope);
    const ClientAnswer& got = get_now(at, session_test::key, {.r = 1, .session = asked.demand});
    note(asked, got);
    return got;
  }
  const ClientAnswer& put_in_session(std::size_t at, BytesView value, PutOptions options = {}) {
    const auto asked = memory.ask(scope);
    options.session = asked.demand;
    const ClientAnswer& got = put_now(at, session_test::key, value, options);
    note(asked, got);
    return got;
  }
  /// Writes more keys with W = 1 than a token remembers, and passes the token on after each.
  void put_many_weakly(std::size_t at) {
    for (int i = 0; i < 100; ++i) {
      const std::string name = "key" + std::to_string(i);
      const auto asked = memory.ask(session::Scope::of_key(BucketId{1}, name, ""));
      const ClientAnswer& got = put_now(at, key(name), "v", {.w = 1, .session = asked.demand});
      REQUIRE(got.is_ok());
      note(asked, got);
      const std::string token = memory.token();
      memory = session::Memory(limits::session_memory_bytes);
      REQUIRE(memory.add_token(token));
    }
  }
  [[nodiscard]] std::uint64_t extra_requests(std::size_t at) {
    const coordinator::Counters& counters = nodes[at]->coordinator().counters();
    return counters.widened + counters.spread;
  }

  const session::Scope scope = session::Scope::of_key(BucketId{1}, "k", "");
  session::Memory memory{limits::session_memory_bytes};
};

}  // namespace

TEST_CASE("a get with a context asks further owners only if its own copy is older") {
  Owners cluster;
  cluster.cut_off({2});
  const Bytes context = cluster.put_now(0, key, "new").context;
  cluster.cut_off({});
  CHECK(cluster.get_at_least(1, context).values == Values{"new"});
  CHECK(cluster.extra_requests(1) == 0);
  cluster.cut_off({2});
  CHECK(cluster.get_now(2, key, {.r = 1}).values.empty());
  CHECK(cluster.get_at_least(2, context).code() == ErrorCode::unavailable);
  cluster.cut_off({0});
  CHECK(cluster.get_at_least(2, context).values == Values{"new"});
  CHECK(cluster.get_at_least(2, "no context").code() == ErrorCode::invalid_argument);
}

TEST_CASE("after a purge, only the answer of all owners is final") {
  Owners cluster;
  const Bytes of_put = cluster.put_now(0, key, "v").context;
  const Bytes of_delete =
      cluster.put_now(0, key, "", {.context = of_put, .is_delete = true}).context;
  cluster.purge();
  for (const Bytes& context : {of_put, of_delete}) {
    const ClientAnswer& read = cluster.get_at_least(1, context);
    CHECK(read.is_ok());
    CHECK(read.values.empty());
  }
  cluster.cut_off({0});
  const Bytes weak = cluster.put_now(0, key, "again", {.w = 1}).context;
  CHECK(cluster.get_at_least(1, weak).code() == ErrorCode::unavailable);
}

TEST_CASE("a get with a context fails instead of showing a value that its version has replaced") {
  for (const Resolver resolver : {Resolver::siblings, Resolver::lww}) {
    Owners cluster(resolver);
    for (const auto& node : cluster.nodes) node->copy.raise_purged(Generation{1});
    const Bytes first = cluster.put_now(1, key, "old").context;
    cluster.now.wall += 1ms;
    cluster.cut_off({0});
    const Bytes weak = cluster.put_now(0, key, "new", {.context = first, .w = 1}).context;
    CHECK(cluster.get_at_least(1, weak).code() == ErrorCode::unavailable);
    // The only copy of the version is lost.
    cluster.nodes[0]->records = cluster.nodes[1]->records;
    cluster.cut_off({});
    CHECK(cluster.get_at_least(1, weak).code() == ErrorCode::unavailable);
  }
}

TEST_CASE("a session goes on writing with W = 1 while owners are away") {
  for (const Resolver resolver : {Resolver::lww, Resolver::merge}) {
    for (const std::set<std::size_t>& away : {std::set<std::size_t>{2}, {1, 2}}) {
      Owners cluster(resolver);
      cluster.cut_off(away);
      cluster.put_many_weakly(0);
      // The session has forgotten its first key, and still reads no older data.
      cluster.cut_off({0});
      const Bytes demand =
          cluster.memory.ask(session::Scope::of_key(BucketId{1}, "key0", "")).demand;
      const ClientAnswer& got =
          cluster.get_now(2, Cluster::key("key0"), {.r = 1, .session = demand});
      CHECK(got.values == (away.size() == 1 ? Values{"v"} : Values{}));
      CHECK(got.is_ok() == (away.size() == 1));
    }
  }
}

TEST_CASE("a session goes on writing with W = 1 after the coordinator of its writes has gone") {
  for (const std::size_t owners : {2U, 3U}) {
    Owners cluster(Resolver::lww, owners);
    cluster.put_many_weakly(0);
    cluster.cut_off({0});
    cluster.put_many_weakly(1);
  }
}

TEST_CASE("a session's put with W = 1 does not wait long for a majority") {
  Owners cluster;
  const Bytes demand = cluster.memory.ask(cluster.scope).demand;
  const std::uint64_t client =
      cluster.put(0, key, "v", {.w = 1, .deadline = 5s, .session = demand});
  CHECK(cluster.answer(client).times == 0);
  cluster.pass(limits::session_spread_timeout);
  REQUIRE(cluster.answer(client).is_ok());
  CHECK(session::decode_receipt(cluster.answer(client).receipt)->floor.excused.size() == 2);

  cluster.owners[1].reach = cluster.owners[2].reach = coordinator::Reach::silent;
  CHECK(cluster.answer(cluster.put(0, key, "v", {.w = 1, .session = demand})).is_ok());
}

TEST_CASE("a read quorum is not final for a context that no purge can explain") {
  Owners cluster;
  const Bytes first = cluster.put_now(1, key, "old").context;
  cluster.cut_off({0});
  SUBCASE("nothing was ever purged") {
    const Bytes weak = cluster.put_now(0, key, "new", {.context = first, .w = 1}).context;
    CHECK(cluster.get_at_least(1, weak).code() == ErrorCode::unavailable);
  }
  SUBCASE("the context has seen the value deleted") {
    for (const auto& node : cluster.nodes) node->copy.raise_purged(Generation{1});
    REQUIRE(cluster.put_now(0, key, "", {.context = first, .is_delete = true, .w = 1}).is_ok());
    const Bytes weak = cluster.get_now(0, key, {.r = 1}).context;
    CHECK(cluster.get_at_least(1, weak).code() == ErrorCode::unavailable);
  }
}

TEST_CASE("the context of a delete that leaves a sibling demands that delete") {
  Owners cluster;
  const Bytes mine = cluster.put_now(0, key, "mine").context;
  REQUIRE(cluster.put_now(1, key, "theirs").siblings == 2);
  cluster.cut_off({2});
  const Bytes deleted = cluster.put_now(0, key, "", {.context = mine, .is_delete = true}).context;
  cluster.cut_off({});
  CHECK(cluster.get_at_least(2, deleted).values == Values{"theirs"});
  REQUIRE(cluster.put_now(0, key, "again", {.context = deleted}).siblings == 2);
  CHECK(decode_record(key, *cluster.nodes[0]->record(key))->context.size() <= 3);
}

TEST_CASE("the version of a change demands that change") {
  Owners cluster(Resolver::merge);
  cluster.cut_off({2});
  const Bytes add =
      merging::encode({.operations = {{.verb = merging::Verb::set_text, .text = "t"}}});
  const ClientAnswer changed = cluster.put_now(0, key, add, {.is_change = true});
  CHECK(changed.context.empty());
  cluster.cut_off({});
  CHECK(cluster.get_at_least(2, changed.version).values == Values{"t"});
}

TEST_CASE("a session's get brings a recent record to a majority, and only once") {
  Owners cluster;
  cluster.cut_off({0});
  REQUIRE(cluster.put_now(0, key, "lonely", {.w = 1}).is_ok());
  cluster.cut_off({2});
  CHECK(cluster.get_in_session(0).values == Values{"lonely"});
  const std::uint64_t extra = cluster.extra_requests(0);
  CHECK(extra > 0);
  CHECK(cluster.get_in_session(0).values == Values{"lonely"});
  CHECK(cluster.extra_requests(0) == extra);
  cluster.cut_off({0});
  CHECK(cluster.get_in_session(2).values == Values{"lonely"});
}

TEST_CASE("a forged floor misleads no other session") {
  Owners cluster;
  cluster.cut_off({0});
  REQUIRE(cluster.put_now(0, key, "lonely", {.w = 1}).is_ok());
  session::Floor claimed = session::decode_receipt(cluster.get_in_session(0).receipt)->floor;
  claimed.holders = session::Holders::majority_in({});
  const Bytes forged = encode(session::Demand{.floors = {claimed}});
  REQUIRE(cluster.get_now(0, key, {.r = 1, .session = forged}).is_ok());
  REQUIRE(cluster.get_in_session(0).is_ok());
  CHECK(cluster.get_in_session(1).code() == ErrorCode::unavailable);
}

TEST_CASE("the retry of a session's put says that a majority holds it") {
  Owners cluster;
  cluster.cut_off({2});
  for (int attempt = 0; attempt < 2; ++attempt) {
    const ClientAnswer& written = cluster.put_in_session(0, "v", {.id = {1, 2}});
    CHECK(session::decode_receipt(written.receipt)->floor.holders ==
          session::Holders::majority_in({}));
  }
}

TEST_CASE("the retry of an old put does not make a session forget its newer one") {
  Owners cluster(Resolver::lww);
  REQUIRE(cluster.put_in_session(0, "old", {.id = {1, 2}}).is_ok());
  cluster.cut_off({2});
  REQUIRE(cluster.put_in_session(0, "new").is_ok());
  REQUIRE(cluster.put_in_session(0, "old", {.id = {1, 2}}).is_ok());
  CHECK_FALSE(cluster.get_in_session(2).is_ok());
}

TEST_CASE("a retry that joins its running put does not replace the floors that it carries") {
  Owners cluster(Resolver::lww);
  const Bytes demand = cluster.memory.ask(cluster.scope).demand;
  (void)cluster.put(0, key, "v", {.id = {1, 2}, .session = demand});
  const ClientAnswer& again = cluster.put_now(0, key, "v", {.id = {1, 2}, .session = demand});
  CHECK_FALSE(session::decode_receipt(again.receipt)->supersedes);
}

TEST_CASE("a session that has read from a lone owner fails without it, and says why") {
  Owners cluster;
  cluster.cut_off({0});
  REQUIRE(cluster.put_now(0, key, "lonely", {.w = 1}).is_ok());
  CHECK(cluster.get_in_session(0).values == Values{"lonely"});
  const ClientAnswer refused = cluster.get_in_session(1);
  REQUIRE(refused.code() == ErrorCode::unavailable);
  CHECK(refused.error->message.contains("it needs all owners"));
  cluster.cut_off({2});
  CHECK(cluster.get_in_session(1).values == Values{"lonely"});
}

TEST_CASE("a session's get does not wait long for silent owners that it does not need") {
  Owners cluster;
  REQUIRE(cluster.put_now(0, key, "v").is_ok());
  const Bytes demand = cluster.memory.ask(cluster.scope).demand;
  const std::uint64_t client = cluster.get(1, key, {.r = 1, .deadline = 5s, .session = demand});
  for (int i = 0; i < 40; ++i) cluster.pass(10ms);
  REQUIRE(cluster.answer(client).values == Values{"v"});
  CHECK(session::decode_receipt(cluster.answer(client).receipt)->floor.holders ==
        session::Holders::some_owner());
}

TEST_CASE(
    "under last write wins, a session's write beats its earlier one from a clock that is ahead") {
  Owners cluster(Resolver::lww);
  cluster.cut_off({2});
  REQUIRE(cluster.put_in_session(0, "first").is_ok());
  cluster.cut_off({});
  cluster.now.wall -= 400ms;
  REQUIRE(cluster.put_in_session(2, "second").is_ok());
  CHECK(cluster.get_now(0, key, {.r = 3}).values == Values{"second"});
}

TEST_CASE("a session's scan stores what only one owner has on a majority, before it answers") {
  Owners cluster;
  cluster.cut_off({0});
  REQUIRE(cluster.put_now(0, key, "lonely", {.w = 1}).is_ok());
  cluster.cut_off({2});
  const Bytes demand = cluster.memory.ask(session::Scope::of_range(BucketId{1}, "")).demand;
  const std::uint64_t client =
      cluster.scan(0, {.bucket = cluster.bucket.id, .r = {1}, .session = demand}, {});
  while (cluster.answer(client).times == 0)
    REQUIRE(cluster.deliver([](const Message&) { return true; }));
  CHECK(cluster.answer(client).rows.size() == 1);
  CHECK(cluster.nodes[1]->record(key).has_value());
}

}  // namespace coterie::session_test
