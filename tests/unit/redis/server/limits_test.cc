#include <doctest/doctest.h>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/keyless/whole_database.h"
#include "tests/unit/redis/server/rig.h"

using namespace coterie;
using namespace std::chrono_literals;
using coterie::redis::test::repeated;
using coterie::redis::test::Rig;

namespace {

Bytes echo_of(std::size_t bytes) {
  return "*2\r\n$4\r\nECHO\r\n$" + std::to_string(bytes) + "\r\n" + Bytes(bytes, 'x') + "\r\n";
}

}  // namespace

TEST_CASE("commands may arrive byte by byte, as arrays or as lines") {
  Rig rig;
  const Bytes sent =
      "\r\n*0\r\n*-1\r\n" + echo_of(2) + " ECHO  \"a \\x41\\t\\\"\"\r\nECHO 'b\\'\\n'\nECHO ''\n";
  for (const char& each : sent) rig.write({&each, 1});
  CHECK(rig("") == "$2 xx $5 a A\t\" $4 b'\\n $0  ");
  CHECK(rig.server->held_bytes() == 0);
}

TEST_CASE("a malformed command gets an error after the earlier answers, and ends the connection") {
  for (const Bytes& bad : std::vector<Bytes>{
           "*x\r\n", "*\n", "*1048577\r\n", "*" + Bytes(30, '1'), "*1\r\n*1\r\n", "*1\r\n$-1\r\n",
           "*1\r\n$9223372036854775807\r\n", "*1\r\n$1\r\nab\r\n", "ECHO \"a\n", "ECHO 'a'b\n",
           "ECHO \"a\nPING\n", Bytes(limits::redis_inline_bytes + 1, 'x')}) {
    CAPTURE(bad.substr(0, 40));
    Rig rig;
    CHECK(rig("INCR a\n" + bad).starts_with(":1 -ERR Protocol error: "));
    CHECK(rig.clients[1].is_closed);
  }
}

TEST_CASE("an HTTP request executes nothing") {
  for (const char* head : {"POST / HTTP/1.1\r\n", "GET / HTTP/1.1\r\nHost: a\r\n"}) {
    Rig rig;
    (void)rig(Bytes(head) + "\r\nSET a 1\r\n");
    CHECK(rig.clients[1].is_closed);
    CHECK(rig.requests->sent == 0);
  }
}

TEST_CASE("half a command takes no more memory than its bytes, and not for ever") {
  Rig rig;
  CHECK(rig("PING\n", 2) == "+PONG ");
  CHECK(rig("*1048576\r\n$16000000\r\nab").empty());
  CHECK(rig.server->held_bytes() < 100);
  rig.timers.advance(limits::redis_silence_time - 1s);
  CHECK(rig("c").empty());
  rig.timers.advance(limits::redis_silence_time - 1s);
  CHECK_FALSE(rig.clients[1].is_closed);
  rig.timers.advance(1s);
  CHECK(rig.read().contains("did not arrive in time"));
  CHECK(rig.clients[1].is_closed);
  CHECK_FALSE(rig.clients[2].is_closed);
}

TEST_CASE("commands and transactions have a greatest size") {
  Rig rig;
  const Bytes largest = echo_of(limits::redis_large_command_bytes - 27);
  REQUIRE(largest.size() == limits::redis_large_command_bytes);
  rig.write(largest);
  CHECK(rig.read().starts_with("$"));
  CHECK(rig("MULTI\nPING\n" + echo_of(limits::redis_command_bytes - 27) + "EXEC\n")
            .contains("bytes -EXECABORT"));
  CHECK(rig(echo_of(limits::redis_large_command_bytes - 26)).contains("a command may have"));
}

TEST_CASE("commands on several tags have a greatest number of keys") {
  Rig rig;
  CHECK(
      rig("BLPOP b" + repeated(" a", limits::redis_blocking_keys) + " 0\n").contains("1024 keys"));
  CHECK(
      rig("*100002\r\n$3\r\nDEL\r\n$1\r\nb\r\n" + repeated("$1\r\na\r\n", limits::redis_split_keys))
          .contains("100000 keys"));
  CHECK(rig.requests->sent == 0);
}

TEST_CASE("the server stops reading while it is far behind") {
  Rig rig;
  rig.write("GET a\n" + echo_of(limits::redis_window_bytes));
  CHECK_FALSE(rig.clients[1].is_heard);
  CHECK(rig.read().ends_with("x\r\n"));
  CHECK(rig.clients[1].is_heard);
}

TEST_CASE("commands wait while the client does not read") {
  Rig rig;
  rig.write("");
  rig.clients[1].unread = limits::redis_window_bytes + 1;
  CHECK(rig("INCR a\n").empty());
  CHECK(rig.clients[1].is_heard);
  rig.clients[1].unread = 0;
  rig.server->on_sent(ConnectionId{1});
  CHECK(rig.read() == ":1\r\n");
}

TEST_CASE("one turn answers only a part of the input that has piled up") {
  Rig rig;
  rig.write("");
  rig.clients[1].unread = limits::redis_window_bytes + 1;
  for (int i = 0; i < 64; ++i) rig.write(echo_of(limits::redis_window_bytes / 4));
  rig.clients[1].unread = 0;
  std::size_t received = 0;
  for (int turn = 0; turn < 8; ++turn) {
    rig.server->on_sent(ConnectionId{1});
    const std::size_t before = std::exchange(received, rig.clients[1].received.size());
    CHECK(received - before <= 3 * limits::redis_window_bytes / 2);
  }
  CHECK(rig.read().size() > 16 * limits::redis_window_bytes);
}

TEST_CASE("a shard without memory closes the connection that holds most") {
  Rig rig;
  for (const unsigned client : {1U, 2U, 3U}) {
    rig.write("", client);
    rig.clients[client].unread = limits::redis_shard_bytes / 3 + (client == 2 ? 100 : 0);
    rig.write("", client);
  }
  for (const unsigned client : {1U, 2U, 3U}) CHECK(rig.clients[client].is_closed == (client == 2));
}

TEST_CASE("a shard with little memory asks for as many values as the last replies allow") {
  Rig rig(nullptr, {}, {.redis_bytes = 80U << 20});
  const auto check_asked = [&rig](std::size_t at_first, std::size_t after_one_reply) {
    rig.write("GET a\nGET b\nGET c\nGET d\nGET e\n");
    CHECK(rig.requests->waiting.size() == at_first);
    rig.requests->answer_one();
    CHECK(rig.requests->waiting.size() == after_one_reply);
    rig.read();
  };
  rig("DEL a\nDEL b\nDEL c\n");
  check_asked(1, 4);
  check_asked(5, 4);
  rig("SETRANGE a 100000 x\n");
  rig("GET a\n");
  check_asked(3, 3);
}

TEST_CASE("large commands take turns while a shard has little memory") {
  Rig rig(nullptr, {}, {.redis_calm_bytes = 50'000});
  const Bytes command = echo_of(200'000);
  for (unsigned client = 1; client <= 6; ++client) {
    // The shard counts a connection's memory after each read, so the second read is the last.
    rig.write(command.substr(0, 60'000), client);
    rig.write(command.substr(60'000, 40'000), client);
  }
  const auto paused_after = [&rig](Duration time) {
    for (; time > 0ms; time -= 5ms) rig.timers.advance(5ms);
    std::string out;
    for (const auto& [number, client] : rig.clients) {
      if (!client.is_heard) out += std::to_string(number);
    }
    return out;
  };
  CHECK(rig("PING\n", 7) == "+PONG ");
  CHECK(paused_after(10ms) == "56");
  CHECK(paused_after(600ms) == "16");
  rig.write(command.substr(100'000), 2);
  CHECK(rig.read(2).ends_with("x\r\n"));
  CHECK(paused_after(20ms) == "1");
  rig.server->on_closed(ConnectionId{3});
  CHECK(paused_after(10ms).empty());
}

TEST_CASE("KEYS lists what a connection can buffer, and refuses more") {
  Rig rig(nullptr, {}, {.redis_bytes = 30'000}, [](redis::Context& context) {
    redis::Extensions out;
    out.push_back(std::make_unique<redis::WholeDatabase>(context));
    return out;
  });
  rig("SELECT 1\nSET short 1\n");
  for (char last = 'a'; last <= 'k'; ++last) rig("SET " + Bytes(999, 'x') + last + " 1\n");
  CHECK(rig("KEYS s*\nKEYS none\n") == "*1 $5 short *0 ");
  CHECK(rig("KEYS *[a-j]\n").starts_with("*10 $1000 x"));
  CHECK(rig("KEYS *\n").ends_with("2000000 keys or 10000 bytes; use SCAN "));
}
