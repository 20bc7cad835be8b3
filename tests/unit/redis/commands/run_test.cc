#include "node/ports/redis/commands/run.h"

#include <doctest/doctest.h>

#include "base/text/text.h"
#include "node/ports/redis/commands/command.h"
#include "redis_formats/record_roles.h"
#include "tests/unit/redis/commands/session.h"

using namespace coterie;
using namespace coterie::redis;
using coterie::redis::test::Session;

TEST_CASE("a string is set, read and deleted") {
  Session redis;
  CHECK(redis("SET greeting hello") == "+OK\r\n");
  CHECK(redis("get greeting") == "$5\r\nhello\r\n");
  CHECK(redis("TYPE greeting") == "+string\r\n");
  CHECK(redis("EXISTS greeting other greeting") == ":2\r\n");
  CHECK(redis("DEL greeting") == ":1\r\n");
  CHECK(redis("GET greeting") == "$-1\r\n");
  CHECK(redis.records == 0);
}

TEST_CASE("what cannot be executed is refused in Redis' words") {
  Session redis;
  CHECK(redis("NOSUCH a b") ==
        "-ERR unknown command 'NOSUCH', with args beginning with: 'a' 'b' \r\n");
  CHECK(redis("GET") == "-ERR wrong number of arguments for 'get' command\r\n");
  CHECK(redis.run({"NO\r\nSUCH"}) ==
        "-ERR unknown command 'NO  SUCH', with args beginning with: \r\n");
}

TEST_CASE("a transaction is executed only if the watched keys are as they were") {
  Session redis;
  (void)redis("SET a 1");
  CHECK(redis("WATCH a b") == "*2\r\n:1\r\n:0\r\n");
  const Request request{.is_transaction = true,
                        .watched = {{.key = "a", .revision = 1}, {.key = "b", .revision = 0}},
                        .commands = {{"SET", "a", "2"}, {"GET", "a"}}};
  CHECK(redis.run(request) == "*2\r\n+OK\r\n$1\r\n2\r\n");
  CHECK(redis.run(request) == "*-1\r\n");
}

TEST_CASE("every command has a name of its own, a help text and a number of words") {
  for (const Group& group : all_groups()) {
    for (const Command& command : group.commands) {
      CAPTURE(command.name);
      CHECK(find_command(command.name) == &command);
      CHECK(find_command(upper_case(command.name)) == &command);
      CHECK(find_command(Bytes(command.name) + '\0') == nullptr);
      CHECK(command.help.ends_with("."));
      CHECK(command.arity != 0);
    }
  }
}

TEST_CASE("a collection appears with its first element and disappears with its last") {
  registers::Draft draft({}, {.roles = redis::record_roles, .now = {}});
  Keyspace data(draft);
  data.put_string("s", "text", 0);
  Elements first = data.open("first", Type::hash);
  first.put("b", "2");
  first.put("a", "1");
  Elements second = data.open("second", Type::set);
  second.put("c", "");
  CHECK(data.key_count() == 3);
  CHECK(data.key_at(data.key_position(Keyspace::key_hash("s"))) == "s");
  CHECK(first.size() == 2);
  CHECK(first.at(0).key == "a");
  CHECK(first.position("b") == 1);
  CHECK(first.find("b") == "2");
  CHECK(data.find("first")->type == Type::hash);

  data.set_expiry("first", 5);
  data.copy("first", "third");
  CHECK(data.find("third")->expires_ms == 5);
  CHECK(data.open("third", Type::hash).size() == 2);
  CHECK(first.remove("a"));
  CHECK(first.remove("b"));
  CHECK_FALSE(data.find("first"));
  CHECK(data.remove("third"));
  CHECK(second.size() == 1);
  CHECK(data.remove("second"));
  CHECK(draft.size() == 1);
}
