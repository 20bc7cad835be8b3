// Redis 7.0, which tests/clients always has, answers these commands otherwise or not at all.
#include <doctest/doctest.h>

#include "node/ports/redis/formats/numbers.h"
#include "tests/unit/redis/commands/session.h"

namespace coterie::redis::corrections_test {

using test::Session;

TEST_CASE("a score has the fewest digits that keep its value") {
  for (const BytesView text : {"0.1", "-2.5", "3e-9", "0.000001", "1e-7", "0.0012345678", "1e+19",
                               "100000000000000000", "1.23456789e-4", "1234.5678901", "-inf"}) {
    CHECK(print_number(read_number(text).value()) == text);
  }
}

TEST_CASE("SET and DELEX compare a string or its digest") {
  Session redis;
  CHECK(redis("set s a ifeq a") == "$-1\r\n");
  CHECK(redis("set s a ifne b") == "+OK\r\n");
  CHECK(redis("set s b ifeq x get") == "$1\r\na\r\n");
  CHECK(redis("set s y ifeq a") == "+OK\r\n");
  CHECK(redis("digest s") == "$16\r\n272b57e6d7c0a9e5\r\n");
  CHECK(redis("delex s ifdne 272b57e6d7c0a9e5") == ":0\r\n");
  CHECK(redis("delifeq s a") == ":0\r\n");
  CHECK(redis("delifeq s y") == ":1\r\n");
  CHECK(redis("set s a ifeq a nx") == "-ERR syntax error\r\n");
}

TEST_CASE("ZRANK can add the score, and scans can leave out values") {
  Session redis;
  redis("zadd z 1.5 a");
  CHECK(redis("zrank z a withscore") == "*2\r\n:0\r\n$3\r\n1.5\r\n");
  CHECK(redis("zrevrank z b withscore") == "*-1\r\n");
  CHECK(redis("zscan z 0 noscores") == "*2\r\n$1\r\n0\r\n*1\r\n$1\r\na\r\n");
  CHECK(redis("zscan z 0 novalues").contains("only be used in HSCAN"));
}

TEST_CASE("XREAD with + returns the newest entry that is left") {
  Session redis;
  CHECK(redis("xread block 0 streams x +") == "*-1\r\n");
  CHECK(redis.must_wait);
  for (const char* line : {"xadd x 1 a b", "xadd x 2 a b", "xadd x 3 a b", "xdel x 3"}) redis(line);
  CHECK(redis("xread count 5 streams x +") == redis("xread streams x 1"));
  CHECK(redis("xsetid x 2").contains("current max_deleted_entry_id"));
}

TEST_CASE("a group gets a consumer that finds nothing, and its lag omits trimmed entries") {
  Session redis;
  redis("xgroup create x g 0 mkstream");
  redis("xreadgroup group g ann streams x >");
  redis("xautoclaim x g bob 0 0");
  CHECK(redis("xinfo groups x").contains("consumers\r\n:2\r\n"));
  redis("xadd x 1 a b");
  redis("xreadgroup group g ann streams x >");
  for (const char* line : {"xadd x 2 a b", "xadd x 3 a b", "xtrim x maxlen 1"}) redis(line);
  CHECK(redis("xinfo groups x").ends_with("lag\r\n:1\r\n"));
  redis("xreadgroup group g ann streams x >");
  CHECK(redis("xinfo groups x").ends_with("entries-read\r\n:3\r\n$3\r\nlag\r\n:0\r\n"));
}

TEST_CASE("a blocking command in a script does not wait") {
  Session redis;
  for (const Bytes words : {"'blpop', 'x', 0", "'xread', 'block', 0, 'streams', 'x', '$'"}) {
    CHECK(redis.run({"eval", "return redis.call(" + words + ")", "1", "x"}) == "$-1\r\n");
    CHECK_FALSE(redis.must_wait);
  }
}

}  // namespace coterie::redis::corrections_test
