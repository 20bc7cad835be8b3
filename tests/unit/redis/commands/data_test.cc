// tests/clients compares the answers with those of Redis. These tests check what it cannot: the
// passing of time, limits, and what is stored.
#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "base/redis_limits.h"
#include "node/redis/commands/list.h"
#include "node/redis/formats/glob.h"
#include "tests/unit/redis/commands/session.h"

using namespace coterie;
using namespace coterie::redis;
using namespace std::chrono_literals;
using coterie::redis::test::Session;

namespace {

Bytes repeated_words(BytesView words, std::size_t times) {
  Bytes out;
  for (; times > 0; --times) out += words;
  return out;
}

std::vector<Bytes> bulks_in(BytesView answer) {
  std::vector<Bytes> out;
  for (auto at = answer.find('$'); at != BytesView::npos; at = answer.find('$', at)) {
    at = answer.find('\n', at) + 1;
    out.emplace_back(answer.substr(at, answer.find('\r', at) - at));
  }
  return out;
}

}  // namespace

TEST_CASE("a key keeps its expiry when it is changed or renamed, and then leaves nothing") {
  const std::pair<BytesView, BytesView> cases[] = {
      {"SET k 1", "INCR k"},           {"SET k 1", "APPEND k 1"},      {"SET k 1", "SETBIT k 99 1"},
      {"SET k 1", "SET k 2 KEEPTTL"},  {"RPUSH k a", "RPOPLPUSH k k"}, {"SADD k a", "SMOVE k k a"},
      {"HSET k a 1", "HINCRBY k a 1"}, {"ZADD k 1 a", "ZADD k 2 a"}};
  for (const auto& each : cases) {
    CAPTURE(each.second);
    Session redis;
    redis(each.first);
    CHECK(redis("EXPIRE k 2") == ":1\r\n");
    CHECK_FALSE(redis(each.second).starts_with('-'));
    CHECK(redis("RENAME k renamed") == "+OK\r\n");
    CHECK(redis("COPY renamed copied") == ":1\r\n");
    redis.pass(500ms);
    CHECK(redis("TTL renamed") == ":2\r\n");
    redis.pass(1499ms);
    CHECK(redis("PTTL copied") == ":1\r\n");
    redis.pass(1ms);
    CHECK(redis("EXISTS k renamed copied") == ":0\r\n");
    CHECK(redis.records == 0);
  }
}

TEST_CASE("a command that changes nothing does not disturb WATCH") {
  Session redis;
  for (const char* line : {"SADD s a", "ZADD z 1 a", "RPUSH l a", "SETBIT b 0 1"}) redis(line);
  const Bytes before = redis("WATCH s z l b");
  for (const char* line :
       {"SADD s a", "ZADD z 1 a", "ZADD z 2 a x b", "LREM l 0 b", "LPOP l 0", "LMOVE l s LEFT LEFT",
        "SETBIT b 0 1", "GETEX b PERSIST", "SET b 1 NX"}) {
    CAPTURE(line);
    redis(line);
    CHECK(redis("WATCH s z l b") == before);
  }
  redis("LSET l 0 b");
  CHECK(redis("WATCH s z l b") != before);
}

TEST_CASE("a blocking command waits only if its keys are absent") {
  for (const BytesView line :
       {"BLPOP j k 0", "BRPOP k 1", "BLMPOP 0 2 j k LEFT", "BRPOPLPUSH k j 0",
        "BLMOVE k j LEFT LEFT 0", "BZPOPMIN k 0", "BZMPOP 0 1 k MAX"}) {
    CAPTURE(line);
    Session redis;
    CHECK(redis(line) == "*-1\r\n");
    CHECK(redis.must_wait);
    redis(line.starts_with("BZ") ? "ZADD k 1 job" : "RPUSH k job");
    CHECK(redis(line).contains("job"));
    CHECK_FALSE(redis.must_wait);
    CHECK(redis("SETNX k text") == ":1\r\n");
    CHECK(redis(line).starts_with("-WRONGTYPE"));
    CHECK_FALSE(redis.must_wait);
  }
}

TEST_CASE("a list keeps its order and short element keys wherever elements are inserted") {
  registers::Draft draft({}, {.now = {}});
  Keyspace data(draft);
  List list(data.open("k", Type::list));
  std::vector<Bytes> expected = {"first", "last"};
  for (const Bytes& each : expected) list.push(End::back, each);
  const auto insert_many = [&](std::size_t most_key_bytes, auto index_for) {
    for (int i = 0; i < 200; ++i) {
      const std::size_t index = index_for(expected.size());
      list.insert(index, std::to_string(i));
      expected.insert(expected.begin() + static_cast<std::ptrdiff_t>(index), std::to_string(i));
      REQUIRE(data.open("k", Type::list).at(index).key.size() <= most_key_bytes);
    }
  };
  Random random(1);
  SUBCASE("after one pivot") {
    insert_many(16, [](std::size_t) { return 1U; });
  }
  SUBCASE("before one pivot") {
    insert_many(16, [](std::size_t size) { return size - 1; });
  }
  SUBCASE("in the middle") {
    insert_many(64, [](std::size_t size) { return size / 2; });
  }
  insert_many(72, [&](std::size_t size) { return random.below(size + 1); });
  REQUIRE(list.size() == expected.size());
  for (std::size_t i = 0; i < expected.size(); ++i) REQUIRE(list.at(i) == expected[i]);
}

TEST_CASE("a scan returns each member that stays once, while others come and go") {
  Session redis;
  for (int i = 0; i < 60; ++i) redis("SADD k stays" + std::to_string(i) + ' ' + std::to_string(i));
  std::set<Bytes> seen;
  Bytes cursor = "0";
  int calls = 0;
  do {
    const auto answer = bulks_in(redis("SSCAN k " + cursor + " COUNT 3 MATCH stays*"));
    cursor = answer.at(0);
    CHECK(std::stoull(cursor) < 1ULL << 53);
    CHECK(answer.size() <= 4);
    for (const Bytes& name : std::span(answer).subspan(1)) CHECK(seen.insert(name).second);
    redis("SREM k " + std::to_string(calls));
    redis("SADD k new" + std::to_string(calls));
    REQUIRE(++calls < 100);
  } while (cursor != "0");
  CHECK(seen.size() == 60);
}

TEST_CASE("each member is chosen at random about equally often") {
  Session redis;
  redis("SADD k a b c d");
  Bytes chosen;
  for (int i = 0; i < 400; ++i) chosen += redis("SRANDMEMBER k 2");
  for (const char name : BytesView("abcd")) CHECK(std::ranges::count(chosen, name) > 160);
}

TEST_CASE("a short command cannot make a huge string or answer") {
  Session redis;
  constexpr std::size_t most = limits::redis_string_bytes;
  const Bytes refused = '-' + Bytes(string_too_long) + "\r\n";
  CHECK(redis("SETRANGE k " + std::to_string(most) + " x") == refused);
  CHECK(redis("SETBIT k " + std::to_string(8 * most) + " 1") == refused);
  CHECK(redis("BITFIELD k SET u8 0 1 SET u8 #" + std::to_string(most) + " 1") == refused);
  CHECK(redis("GETBIT k 4294967295") == ":0\r\n");
  CHECK(redis.records == 0);
  CHECK(redis("SETBIT k " + std::to_string(8 * most - 1) + " 1") == ":0\r\n");
  CHECK(redis("APPEND k x") == refused);
  CHECK(redis("LCS k k") == "-ERR String too long for LCS\r\n");
  CHECK(redis("MGET" + repeated_words(" k", limits::redis_repeated_bytes / most + 1))
            .starts_with("-ERR the answer would"));
  CHECK(redis("BITOP OR k k" + repeated_words(" k", limits::redis_combined_bytes / most))
            .starts_with("-ERR the sources"));
}

TEST_CASE("a short command cannot repeat members without end") {
  Session redis;
  redis("SADD k a");
  const Bytes most = std::to_string(limits::redis_random_elements);
  CHECK(redis("SRANDMEMBER k -" + most).starts_with('*' + most));
  CHECK(redis("SRANDMEMBER k -" + std::to_string(limits::redis_random_elements + 1))
            .starts_with("-ERR value is out of range"));
  CHECK(redis("SRANDMEMBER k 9223372036854775807") == "*1\r\n$1\r\na\r\n");
  redis("SADD long " + Bytes(1U << 18, 'x'));
  CHECK(redis("SRANDMEMBER long -1000").starts_with("-ERR the answer would"));
  CHECK(redis("SUNIONSTORE k" + repeated_words(" long", 257)).starts_with("-ERR one command may"));
  CHECK(redis("SISMEMBER k a") == ":1\r\n");
}

TEST_CASE("keys are found where the table alone cannot tell them") {
  using Texts = std::vector<BytesView>;
  const auto keys_in = [](const Texts& words) { return *keys_of(*find_command(words[0]), words); };
  CHECK(keys_in({"SORT", "a", "BY", "store", "STORE", "b"}) == Texts{"a", "b"});
  CHECK(keys_in({"OBJECT", "HELP"}).empty());
}

TEST_CASE("patterns match any bytes, in bounded time") {
  CHECK(matches("*", ""));
  CHECK(matches("a?[c-a]*[^x]\\*", BytesView("a\0b--y*", 7)));
  CHECK(matches("[\\]]", "]"));
  CHECK_FALSE(matches("a*b", "abc"));
  CHECK_FALSE(matches("[", "["));
  const Bytes text(100'000, 'a');
  CHECK(matches(repeated_words("a*", 100) + 'b', text + 'b'));
  CHECK_FALSE(matches(repeated_words("a*", 100) + 'b', text));
  constexpr std::size_t steps = limits::redis_pattern_steps_a_byte;
  CHECK(matches('*' + Bytes(steps - 1, 'a') + 'b', text + 'b'));
  CHECK_FALSE(matches('*' + Bytes(steps + 1, 'a') + 'b', text + 'b'));
}
