// Tests of CLIENT TRACKING on one shard. Client 1 caches, and client 2 writes.

#include <doctest/doctest.h>

#include "node/ports/redis/tracking/tracking_limits.h"
#include "tests/unit/redis/server/tracking_rig.h"

using namespace coterie;
using namespace std::chrono_literals;
using coterie::redis::test::TrackingRig;

namespace {

Bytes invalidation(const Bytes& key) {
  return ">2 invalidate *1 " + key + " ";
}

constexpr BytesView flushed = ">2 invalidate _ ";

}  // namespace

TEST_CASE("a tracking client hears once of the next change of each key that it has read") {
  TrackingRig at;
  at.track();
  at("SET {t}a 1\nHSET h f 1\n", 2);
  CHECK(at("GET {t}a\nHGET h f\nGET absent\n") == "1 1 _ ");
  at("SET {t}other 1\nSELECT 1\nSET h 1\nSELECT 0\n", 2);
  CHECK(at("").empty());
  at("INCR {t}a\nINCR {t}a\n", 2);
  CHECK(at("") == invalidation("{t}a"));
  at("MULTI\nHDEL h f\nEXEC\n", 2);
  CHECK(at("") == invalidation("h"));
  at("EVAL \"return redis.call('set', KEYS[1], 1)\" 1 absent\nINCR {t}a\n", 2);
  CHECK(at("") == invalidation("absent"));
}

TEST_CASE("the reads of scripts and transactions are tracked, but no other keys of theirs") {
  TrackingRig at;
  at.track();
  at("EVAL_RO \"return redis.call('get', KEYS[1])\" 2 {t}a {t}b\nMULTI\nGET c\nEXEC\nINCR d\n");
  at("MSET {t}a 1 {t}b 1\nSET c 1\nSET d 1\n", 2);
  CHECK(at("") == invalidation("{t}a") + invalidation("c"));
}

TEST_CASE("a late note of a change that the client has read invalidates nothing") {
  TrackingRig at;
  at.track();
  at.owners[2].is_late = true;
  at("SET a 1\nSET b 1\n", 2);
  at("DEL b\n", 2);
  CHECK(at("GET a\nGET b\n") == "1 _ ");
  TrackingRig::catch_up(at.owners[2]);
  CHECK(at("").empty());
}

TEST_CASE("an invalidation follows a reply that a change has overtaken") {
  TrackingRig at;
  SUBCASE("by default") {
    at.track();
  }
  SUBCASE("with BCAST") {
    at.track("BCAST");
  }
  // The reply about `a` is ready, but it waits for the one about `slow`.
  at.rig.requests->is_reversed = true;
  at.rig.write("GET slow\nGET a\n");
  REQUIRE(at.rig.requests->answer_one());
  at.rig.write("SET a 1\n", 2);
  REQUIRE(at.rig.requests->answer_one());
  at.rig.timers.advance(5ms);
  CHECK(at.rig.clients[1].received.empty());
  CHECK(at("") == "_ _ " + invalidation("a"));
}

TEST_CASE("a slow command holds messages back only for a while, and its reads are then void") {
  TrackingRig at;
  at.track();
  at("GET a\n");
  at.rig.requests->is_reversed = true;
  at.rig.write("GET slow\n");
  at.rig.write("SET a 1\n", 2);
  REQUIRE(at.rig.requests->answer_one());
  at.rig.timers.advance(limits::tracking_hold + limits::tracking_look);
  CHECK(at("") == invalidation("a") + "_ " + invalidation("slow"));
}

TEST_CASE("a client hears of its own write right after the reply, unless it says NOLOOP") {
  for (const Bytes mode : {"", "BCAST"}) {
    CAPTURE(mode);
    TrackingRig at;
    at.track(mode);
    at.track(mode + " NOLOOP", 3);
    at("GET a\n");
    CHECK(at.rig("SET a 1\n") == "+OK >2 $10 invalidate *1 $1 a ");
    CHECK(at("").empty());
    at("", 3);
    CHECK(at("GET b\nSET b 1\n", 3) == "_ +OK ");
    at("GET b\n", 3);
    at("SET b 2\n", 2);
    CHECK(at("", 3) == invalidation("b"));
    at.rig.timers.advance(1s);
    CHECK(at("", 3).empty());
  }
}

TEST_CASE("the order of reads and writes in one request decides what is stale") {
  TrackingRig at;
  at.track();
  CHECK(at("SET a 1\nGET a\n") == "+OK 1 ");
  CHECK(at("SET b 1\nGET b\nSET b 2\n") == "+OK 1 +OK " + invalidation("b"));
  at("SET a 2\n", 2);
  CHECK(at("") == invalidation("a"));
}

TEST_CASE("OPTIN and OPTOUT apply CLIENT CACHING to one command or transaction") {
  TrackingRig at;
  at.track("OPTIN");
  at.track("OPTOUT", 3);
  at("GET a\nCLIENT CACHING yes\nGET b\nGET c\nCLIENT CACHING yes\nMULTI\nGET d\nEXEC\nGET e\n");
  at("GET a\nCLIENT CACHING no\nGET b\nGET c\nCLIENT CACHING no\nNONSENSE\nGET d\n", 3);
  at("MSET a 1 b 1 c 1 d 1 e 1\n", 2);
  CHECK(at("") == invalidation("b") + invalidation("d"));
  CHECK(at("", 3) == invalidation("a") + invalidation("c") + invalidation("d"));
}

TEST_CASE("BCAST announces a change under a prefix once, when a majority has it") {
  TrackingRig at;
  at.track("BCAST PREFIX {t}a PREFIX {t}b");
  at.owners[1].is_late = at.owners[2].is_late = true;
  at("MSET {t}a1 1 {t}a2 1 {t}b1 1 {t}c1 1\n", 2);
  CHECK(at("").empty());
  const Bytes announced = ">2 invalidate *2 {t}a1 {t}a2 " + invalidation("{t}b1");
  SUBCASE("in time") {}
  SUBCASE("so late that it has announced the change without a majority before") {
    at.rig.timers.advance(limits::tracking_vote_time + limits::tracking_look);
    CHECK(at("") == announced);
    TrackingRig::catch_up(at.owners[2]);
  }
  TrackingRig::catch_up(at.owners[1]);
  CHECK(at("") == announced);
  TrackingRig::catch_up(at.owners[2]);
  at.rig.timers.advance(1s);
  CHECK(at("").empty());
}

TEST_CASE("REDIRECT sends to another connection, and reports when it is gone") {
  TrackingRig at;
  CHECK(at("CLIENT TRACKING on REDIRECT 9\n").ends_with("does not exist "));
  at("HELLO 3\n", 3);
  at.track("REDIRECT 3");
  at("GET a\nGET b\n");
  at("SET a 1\n", 2);
  CHECK(at("", 3) == invalidation("a"));
  at("QUIT\n", 3);
  at("SET b 1\n", 2);
  CHECK(at("") == ">2 tracking-redir-broken :3 ");
  CHECK(at("CLIENT TRACKINGINFO\nCLIENT GETREDIR\n") ==
        "%3 flags ~2 on broken_redirect redirect :3 prefixes *0 :3 ");
  CHECK(at("CLIENT INFO\n").contains("flags=tR "));
}

TEST_CASE("a key is invalidated when it expires") {
  TrackingRig at;
  at.track();
  // The clock of the registers stands at 0, and that of the server at one hour.
  at("SET past 1 EX 3599\nSET future 1 EX 3601\n", 2);
  CHECK(at("GET past\nGET future\n") == "1 1 " + invalidation("past"));
}

TEST_CASE("BCAST hears when a register removes an expired field of a hash") {
  TrackingRig at;
  at.track("BCAST");
  Register hash{.accepted = {.counter = 1}, .revision = 1};
  const Bytes head_key = redis::head_key("h");
  const Bytes head = redis::hash_head(0, {.first_ms = 1});
  const Bytes body_key = redis::element_prefix(0) + "body";
  hash.entries = {{.sort_key = head_key, .revision = 1, .value = head},
                  {.sort_key = body_key, .revision = 1, .expires_ms = 1}};
  const BucketId bucket = at.rig.view().epoch->bucket("plain")->id;
  const Bytes key = encode_key({.bucket = bucket, .partition_key = "h"}).value();
  TrackingRig::Owner& owner = at.owners[0];
  owner.records[key] = encode_register(key, hash);
  hash.entries.pop_back();
  owner.missed.push_back({.key = key, .value = encode_register(key, hash), .new_leaf_hash = 1});
  TrackingRig::catch_up(owner);
  CHECK(at("") == invalidation("h"));
}

TEST_CASE("the cache is flushed whenever a note may be lost") {
  TrackingRig at;
  at.track();
  at("GET a\n");
  at.rig.timers.advance(10s);
  CHECK(at("").empty());
  SUBCASE("a node is silent") {
    at.owners[0].is_frozen = true;
  }
  SUBCASE("a node has restarted") {
    at.restart(0);
  }
  SUBCASE("a journal has dropped unread notes") {
    const Bytes key(60'000, 'k');
    at.owners[0].is_late = true;
    for (int i = 0; i < 80; ++i) at("INCR " + key + "\n", 2);
    TrackingRig::catch_up(at.owners[0]);
  }
  SUBCASE("FLUSHDB") {
    at.change_epoch([](EpochContents& epoch) {
      ++std::ranges::find(epoch.buckets, "plain", &Bucket::name)->flushes;
    });
  }
  SUBCASE("a restore") {
    at.rig.delete_plain(true);
  }
  SUBCASE("a change of owners") {
    at.change_epoch([](EpochContents& epoch) { ++epoch.configurations[5].value; });
  }
  at.rig.timers.advance(3s);
  CHECK(at("").starts_with(flushed));
  at("GET b\n");
  at.rig.timers.advance(10s);
  at("SET b 1\n", 2);
  CHECK(at("") == invalidation("b"));
}

TEST_CASE("the cache is flushed again and again while most owners are silent") {
  TrackingRig at;
  at.track();
  at.owners[0].is_frozen = at.owners[1].is_frozen = true;
  at.rig.timers.advance(5s);
  at("");
  at.rig.timers.advance(2 * limits::tracking_blind_pause);
  CHECK(at("") == Bytes(flushed) + Bytes(flushed));
}

TEST_CASE("a full table invalidates keys that have not changed") {
  TrackingRig at(nullptr, {}, {.channel_bytes = 8000});
  at.track();
  Bytes heard;
  for (int i = 0; i < 100; ++i) heard += at("GET k" + std::to_string(i) + "\n");
  CHECK(std::ranges::count(heard, '>') > 60);
  for (int i = 0; i < 100; ++i) at("SET k" + std::to_string(i) + " 1\n", 2);
  CHECK(std::ranges::count(heard + at(""), '>') == 100);
}

TEST_CASE("journals are kept only while somebody tracks") {
  TrackingRig at;
  at("SET a 1\n");
  CHECK_FALSE(at.owners[0].journal->is_read());
  at.track();
  CHECK(at.owners[0].journal->is_read());
  CHECK(at("GET a\nRESET\nCLIENT GETREDIR\nSET a 2\n") == "1 +RESET :-1 +OK ");
  at.rig.timers.advance(limits::journal_lease + 1s);
  CHECK_FALSE(at.owners[0].journal->is_read());
}

TEST_CASE("CLIENT TRACKING refuses what it cannot do") {
  TrackingRig at;
  for (const auto& [commands, error] : std::vector<std::pair<Bytes, BytesView>>{
           {"CLIENT TRACKING", "wrong number"},
           {"CLIENT TRACKING maybe", "syntax error"},
           {"CLIENT TRACKING on PREFIX a", "requires BCAST"},
           {"CLIENT TRACKING on BCAST OPTIN", "not compatible"},
           {"CLIENT TRACKING on OPTIN OPTOUT", "both"},
           {"CLIENT TRACKING on BCAST PREFIX a PREFIX ab", "another provided prefix 'ab'"},
           {"CLIENT TRACKING on BCAST PREFIX ab\nCLIENT TRACKING on BCAST PREFIX a", "existing"},
           {"CLIENT TRACKING on BCAST" + redis::test::repeated(" PREFIX a", 1025), "1024 prefixes"},
           {"CLIENT TRACKING on\nCLIENT TRACKING on BCAST", "switch BCAST"},
           {"CLIENT TRACKING on OPTIN\nCLIENT TRACKING on OPTOUT", "switch OPTIN"},
           {"CLIENT CACHING yes", "only when the client is in tracking mode"},
           {"CLIENT TRACKING on OPTIN\nCLIENT CACHING no", "only valid"},
           {"MULTI\nCLIENT TRACKING on", "inside a transaction"},
           {"SELECT 2\nCLIENT TRACKING on", "needs a linearizable bucket"},
           {"CLIENT TRACKING on\nSELECT 2\nGET a", "needs a linearizable bucket"}}) {
    CHECK_MESSAGE(at(commands + "\nRESET\n").contains(error), commands);
  }
  at.change_epoch([](EpochContents& epoch) { epoch.has_large_changes = false; });
  CHECK(at("CLIENT TRACKING on\n").contains("when all nodes are upgraded"));
}
