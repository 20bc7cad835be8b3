// tests/clients compares the answers with those of Redis. These tests check what it cannot: the
// passing of time, limits, and what is stored.
#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/list.h"
#include "node/ports/redis/formats/glob.h"
#include "node/ports/redis/formats/keyspace.h"
#include "redis_formats/dump/dumped.h"
#include "redis_formats/dump/packed_lists.h"
#include "redis_formats/record_roles.h"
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
  registers::Draft draft({}, {.roles = redis::record_roles, .now = {}});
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
  redis.has_large_changes = false;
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
  const auto keys_in = [](const Texts& words) {
    const KeyList keys = *keys_of(*find_command(words[0]), words);
    return Texts(keys.begin(), keys.end());
  };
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

TEST_CASE("the ids of a stream follow the clock, and never go back") {
  Session session;
  CHECK(session("xadd s * f 1") == "$9\r\n1000000-0\r\n");
  session.pass(-5ms);
  CHECK(session("xadd s * f 2") == "$9\r\n1000000-1\r\n");
  session.pass(6ms);
  CHECK(session("xadd s * f 3") == "$9\r\n1000001-0\r\n");
}

TEST_CASE("a pending entry can be claimed once it has been idle for long enough") {
  Session session;
  session("xgroup create s g 0 mkstream");
  session("xadd s 1 f 1");
  session("xreadgroup group g ann streams s >");
  session.pass(999ms);
  CHECK(session("xclaim s g bob 1000 1 justid") == "*0\r\n");
  session.pass(1ms);
  CHECK(session("xclaim s g bob 1000 1 justid") == "*1\r\n$3\r\n1-0\r\n");
  CHECK(session("xclaim s g eve 1000 1 justid") == "*0\r\n");
}

TEST_CASE("a consumer gets a long backlog in parts, and each entry once") {
  Session session;
  session("xgroup create s g 0 mkstream");
  std::size_t added = 0;
  SUBCASE("many entries") {
    added = limits::redis_delivered_entries + 1;
    session.run({"eval", "for i = 1, ARGV[1] do redis.call('xadd', KEYS[1], i, 'f', 1) end", "1",
                 "s", std::to_string(added)});
  }
  SUBCASE("large entries") {
    for (; added < 3; ++added)
      session.run({"xadd", "s", "*", "f", Bytes(limits::redis_delivered_bytes / 2, 'x')});
  }
  const Bytes head = "*1\r\n*2\r\n$1\r\ns\r\n*";
  CHECK(session("xreadgroup group g c streams s >")
            .starts_with(head + std::to_string(added - 1) + '\r'));
  CHECK(session("xreadgroup group g c streams s >").starts_with(head + "1\r"));
  CHECK(session("xreadgroup group g c streams s 0")
            .starts_with(head + std::to_string(added - 1) + '\r'));
  CHECK(session("xpending s g").starts_with("*4\r\n:" + std::to_string(added) + '\r'));
}

TEST_CASE("the count of a stream's entries does not overflow") {
  Session session;
  session("xadd s 1 f 1");
  session("xsetid s 9 entriesadded 9223372036854775807");
  session("xadd s * f 1");
  CHECK(session("xinfo stream s").contains(":9223372036854775807\r"));
}

TEST_CASE("a listpack of Redis and one of Valkey give the same items") {
  const Bytes large(16378, 'x');
  for (const BytesView back_size : {BytesView("\0\xff\xff", 3), BytesView("\x7f\xff")}) {
    Bytes listpack;
    ByteWriter writer(listpack);
    writer.u32(static_cast<std::uint32_t>(large.size() + back_size.size() + 15));
    writer.u16(2);
    writer.u8(0xf0);
    writer.u32(16378);
    writer.raw(large + Bytes(back_size) + "\x81z\x02\xff");
    std::vector<Bytes> items;
    CHECK(dump::read_listpack(listpack, [&items](BytesView item) { items.emplace_back(item); }));
    CHECK(items == std::vector<Bytes>{large, "z"});
  }
}

TEST_CASE("RESTORE reads the ziplists of Redis 6") {
  // The hash {a: 12, b: -2, c: 300}, with each integer in another form.
  Bytes dump(
      "\x0d\x1d\x1d\0\0\0\x18\0\0\0\x06\0"
      "\0\x01"
      "a\x03\xfd\x02\x01"
      "b\x03\xfe\xfe\x03\x01"
      "c\x03\xc0\x2c\x01\xff",
      31);
  seal_dump(dump, 9);
  Session session;
  CHECK(session.run({"restore", "h", "0", dump}) == "+OK\r\n");
  CHECK(session("hmget h a b c") == "*3\r\n$2\r\n12\r\n$2\r\n-2\r\n$3\r\n300\r\n");
}

TEST_CASE("a stream is stored as the page on formats says") {
  registers::Draft draft({}, {.roles = redis::record_roles, .now = WallTime(7ms), .key = "key"});
  const Request request{.commands = {{"xadd", "s", "1-2", "f", "v"},
                                     {"xgroup", "create", "s", "g", "0"},
                                     {"xreadgroup", "group", "g", "c", "streams", "s", ">"}}};
  REQUIRE(run(draft, encode(request)));
  const Bytes id = Bytes(7, 0) + '\1' + Bytes(7, 0) + '\2';
  const std::vector<std::pair<Bytes, Bytes>> elements = {{Bytes(1, 0), id + Bytes(16, 0) + '\1'},
                                                         {'\1' + id, "\2\1f\1v"},
                                                         {"\2g", id + '\2'},
                                                         {"\3\1gc", "\7"},
                                                         {"\4\1g" + id, "\1c\7\1"},
                                                         {"\5\1g\1c" + id, ""}};
  REQUIRE(draft.size() == 1 + elements.size());
  CHECK(draft.at(0).value == Bytes("\6\0", 2));
  for (std::size_t i = 1; const auto& [key, value] : elements) {
    CHECK(draft.at(i).sort_key == element_prefix(0) + key);
    CHECK(draft.at(i++).value == value);
  }
}

TEST_CASE("a stream leaves no records behind") {
  Session session;
  session("xgroup create s g 0 mkstream");
  for (int i = 0; i < 250; ++i) session("xadd s * f 1");
  session("xreadgroup group g ann streams s >");
  CHECK(session("xtrim s maxlen ~ 20 limit 150") == ":100\r\n");
  CHECK(session("xtrim s maxlen ~ 20") == ":100\r\n");
  CHECK(session("xtrim s maxlen ~ 0") == ":50\r\n");
  session("xgroup destroy s g");
  CHECK(session.records == 2);  // the head, and the state of the stream
  session("pexpire s 1");
  session.pass(1ms);
  CHECK(session("exists s") == ":0\r\n");
  CHECK(session.records == 0);
}

TEST_CASE("a large sorted set whose names rise with its scores has ranges of names") {
  Session session;
  for (int i = 100; i < 400; ++i) session.run({"zadd", "z", std::to_string(i), std::to_string(i)});
  CHECK(session("zlexcount z (150 [250") == ":100\r\n");
}

TEST_CASE("a search finds the places on both sides of the date line, and on it") {
  Session session;
  session("geoadd p 179.99 10 west 180 10 on -179.99 10 east 179 10 far");
  CHECK(session("geosearch p fromlonlat -179.98 10 byradius 5 km asc") ==
        "*3\r\n$4\r\neast\r\n$2\r\non\r\n$4\r\nwest\r\n");
}

TEST_CASE("RESTORE refuses a small dump that unpacks to too much") {
  // A string in LZF: one byte, and then many copies of 264 bytes.
  const std::uint32_t copies = limits::redis_restored_bytes / 264 + 1;
  Bytes dump("\0\xc3\x80", 3);
  ByteWriter writer(dump);
  writer.u32_sorted(2 + 3 * copies);
  writer.u8(0x80);
  writer.u32_sorted(1 + 264 * copies);
  writer.raw({"\0x", 2});
  for (std::uint32_t i = 0; i < copies; ++i) writer.raw({"\xe0\xff\0", 3});
  seal_dump(dump, 10);
  CHECK(Session().run({"restore", "k", "0", dump}).contains("too large"));
}

TEST_CASE("a new collection gets a higher id than any record has") {
  for (const BytesView plain : {"a", "o", "order", "o\2a", "o\2abc", "z"}) {
    CAPTURE(plain);
    registers::Draft draft(Register{}, {.roles = redis::record_roles, .key = "key"});
    draft.put(element_prefix(3) + member_key("tea"), "", 0);
    draft.put(plain, "plain", 0);
    CHECK(next_object(draft) > 3);
    if (plain.starts_with("o\2")) CHECK(element_prefix(next_object(draft)) > plain);
  }
}
