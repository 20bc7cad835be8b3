#include <doctest/doctest.h>

#include "tests/unit/redis/server/rig.h"

using namespace coterie;
using namespace std::chrono_literals;
using coterie::redis::test::repeated;
using coterie::redis::test::Rig;

TEST_CASE("a pipeline takes one request for each tag, and is answered in its order") {
  Rig rig;
  rig.requests->is_reversed = true;
  CHECK(
      rig("INCR a\nSET b 7\nINCR a\nINCR {b}c\nRENAME a z\nMGET b a\n").ends_with("*2 $1 7 $1 2 "));
  CHECK(rig.requests->sent == 2);
  CHECK(rig("INCR a\nINCR b\nEXISTS a b a z\nMSET a 1 z 2\nDEL a z a\n") == ":3 :8 :3 +OK :2 ");
}

TEST_CASE("a command without keys waits for all earlier commands, and holds back later ones") {
  Rig rig;
  rig.write("SET a 1\nPING\nSET b 1\n");
  CHECK(rig.requests->sent == 1);
  CHECK(rig("") == "+OK +PONG +OK ");
}

TEST_CASE("a client that keeps sending gets its replies before it pauses") {
  Rig rig;
  rig.write("INCR a\n");
  for (std::size_t answered = 1; answered <= 5; ++answered) {
    rig.write("INCR a\n");
    rig.timers.advance(25ms);
    REQUIRE(rig.requests->answer_one());
    rig.timers.advance({});
    REQUIRE(rig.requests->waiting.size() == 1);
    CHECK(rig.clients[1].received.ends_with(":" + std::to_string(answered) + "\r\n"));
  }
}

TEST_CASE("the replies of a quick transaction leave together") {
  Rig rig;
  for (int round = 0; round < 2; ++round) {
    rig.timers.advance(1s);
    rig.write("MULTI\nINCR a\nEXEC\n");
    CHECK(rig.clients[1].received.empty());
    CHECK(rig.read().starts_with("+OK\r\n+QUEUED\r\n*1"));
  }
}

TEST_CASE("commands that are too large together are sent apart") {
  Rig rig;
  rig.write("INCR a\nINCR a\nINCR a\n");
  rig.requests->fail_one(ErrorCode::too_large);
  rig.requests->fail_one(ErrorCode::too_large);
  CHECK(rig("") == "-ERR why :1 :2 ");
}

TEST_CASE("a pipeline with large answers runs each command once") {
  Rig rig;
  CHECK(rig("SETRANGE a 200000 x\n" + repeated("GET a\nINCR {a}n\n", 6)).ends_with("x :6 "));
  CHECK(rig.requests->sent > 2);
}

TEST_CASE("an error invites a retry only if the command had no effect") {
  for (const auto& [command, code, begins] :
       {std::tuple{"INCR a\n", ErrorCode::unavailable, "-CLUSTERDOWN"},
        std::tuple{"INCR a\n", ErrorCode::unknown_outcome, "-ERR the command may"},
        std::tuple{"DEL a b\n", ErrorCode::unavailable, "-ERR the command failed for some"}}) {
    Rig rig;
    rig.write(command);
    rig.requests->fail_one(code);
    CHECK(rig("").starts_with(begins));
  }
}

TEST_CASE("a long pipeline does not wait for absent owners again and again") {
  Rig rig;
  Bytes pipeline;
  for (int i = 0; i < 500; ++i) pipeline += "INCR " + std::to_string(i) + "\n";
  rig.write(pipeline);
  const std::size_t first = rig.requests->sent;
  while (!rig.requests->waiting.empty()) rig.requests->fail_one(ErrorCode::unavailable);
  CHECK(rig.requests->sent == first);
  CHECK(std::ranges::count(rig.read(), '\n') == 500);
  CHECK(rig("INCR 499\n") == ":1 ");
}

TEST_CASE("nothing runs behind a failed write of an ordered pipeline") {
  for (const ErrorCode code :
       {ErrorCode::unavailable, ErrorCode::unknown_outcome, ErrorCode::expired}) {
    for (const char* first : {"SET a 1\n", "MULTI\nSET a 1\nEXEC\n"}) {
      CAPTURE(first);
      Rig rig;
      CHECK(rig("SELECT 1\n") == "+OK ");
      rig.write(first + Bytes("SET b 1\nPING\nSET c 1\nMULTI\nSET d 1\n"));
      rig.write("EXEC\nPUBLISH news 1\nBLPOP e 0\nMULTI\nSET f");
      rig.requests->fail_one(code);
      const Bytes replies = rig("");
      CHECK((replies.contains("+PONG -CLUSTERDOWN") && replies.contains("-EXECABORT")));
      CHECK(rig(" 1\nSET g 1\nEXEC\n").contains("-EXECABORT"));
      CHECK(rig.requests->sent == 1);
      CHECK(rig("SET h 1\nEXISTS b c d f g h\n") == "+OK :1 ");
    }
  }
}

TEST_CASE("a rate limit stops a pipeline with the time to wait, and sends no client elsewhere") {
  const Bytes refusal = "-TRYAGAIN rate limit reached, retry in 120 ms: ";
  Bytes many;
  for (int i = 0; i < 100; ++i) many += "SET " + std::to_string(i) + " 1\n";
  for (const Bytes& first : {Bytes("SET a 1\n"), Bytes("MULTI\nSET a 1\nEXEC\n"), many}) {
    CAPTURE(first);
    Rig rig;
    CHECK(rig("SELECT 1\n") == "+OK ");
    rig.write(first + "PING\nSET b 1\nMULTI\nSET c 1\nEXEC\n");
    rig.requests->fail_one_with({.code = ErrorCode::overloaded,
                                 .message = "why",
                                 .retry_after_ms = 120,
                                 .reason = ErrorReason::rate_limited});
    const Bytes replies = rig("");
    CHECK(replies.contains(refusal + "why "));
    CHECK(replies.contains("+PONG " + refusal + "the command was not executed"));
    CHECK_FALSE(replies.contains("CLUSTERDOWN"));
    CHECK_FALSE(rig.clients[1].is_closed);
    CHECK(rig("SET d 1\nEXISTS a b c d 99\n") == "+OK :1 ");
  }
}

TEST_CASE("a pipeline goes on behind a failed read, and behind a command's own error") {
  Rig rig;
  rig.write("SELECT 1\nGET a\nPING\nSET b x\nPING\nINCR b\nPING\nSET c 1\n");
  rig.requests->fail_one(ErrorCode::unavailable);
  CHECK(rig("").ends_with("out of range +PONG +OK "));
}

TEST_CASE("the error of a write waits for the end of a long pipeline") {
  const Bytes piece = "PING\n" + repeated("INCR b\n", 600);
  for (const bool pauses : {true, false}) {
    CAPTURE(pauses);
    Rig rig;
    CHECK(rig("SELECT 1\n") == "+OK ");
    rig.write("SET a 1\n" + piece);
    rig.requests->fail_one(ErrorCode::unavailable);
    for (unsigned i = 0; i < (pauses ? 3 : redis::PipelineStop::most_waits); ++i) {
      CHECK(rig("").empty());
      rig.write(piece);
      rig.timers.advance(redis::PipelineStop::pause_time);
    }
    rig.timers.advance(1s);
    CHECK(rig("").ends_with("failed at the owners "));
    CHECK(rig.clients[1].is_closed != pauses);
    CHECK(rig("SELECT 1\nINCR b\n", 2) == "+OK :1 ");
    if (pauses) CHECK(rig("INCR b\n") == ":2 ");
  }
}

TEST_CASE("a transaction refuses a command that would overtake FLUSHALL") {
  for (const char* commands :
       {"FLUSHALL\nSET b 1\n", "FLUSHALL\nGET a\n", "FLUSHALL\nEVAL 'return 1' 0\n"}) {
    CAPTURE(commands);
    Rig rig;
    const Bytes replies = rig("SELECT 1\nMULTI\nSET a 1\n" + Bytes(commands) + "EXEC\n");
    CHECK((replies.contains("before MULTI") && replies.contains("-EXECABORT")));
    CHECK(rig.requests->sent == 0);
  }
}

TEST_CASE("no command on data runs behind a leading FLUSHALL that has failed") {
  Rig rig;  // it has no extension that flushes
  CHECK(rig("MULTI\nFLUSHALL\nSET a 1\nEXEC\n").starts_with("+OK +QUEUED +QUEUED -ERR"));
  CHECK(rig.requests->sent == 0);
  CHECK(rig("WATCH a\nMULTI\nFLUSHALL\nSET a 1\nEXEC\n").contains("before MULTI"));
}

TEST_CASE("a transaction answers each command in its place") {
  Rig rig;
  CHECK(rig("MULTI\nINCR a\nPING\nBLPOP {a}b 0\nUNWATCH\nINCR a\nEXEC\n")
            .ends_with("+QUEUED *5 :1 +PONG *-1 +OK :2 "));
  CHECK(rig.requests->sent == 1);
  CHECK(rig("MULTI\nMULTI\nEXEC\nEXEC\n") ==
        "+OK -ERR MULTI calls can not be nested *0 -ERR EXEC without MULTI ");
}

TEST_CASE("a transaction that is refused or discarded changes nothing") {
  Rig rig;
  CHECK(rig("MULTI\nINCR a\nGET\nEXEC\n").contains("-EXECABORT"));
  CHECK(rig("MULTI\nINCR a\nHELLO 3\nEXEC\n").contains("-EXECABORT"));
  CHECK(rig("MULTI\nINCR a\nINCR b\nEXEC\n").contains("-CROSSSLOT"));
  CHECK(rig("WATCH b\nMULTI\nINCR a\nEXEC\n").contains("-CROSSSLOT"));
  CHECK(rig("WATCH a\nSELECT 1\nMULTI\nINCR a\nEXEC\nSELECT 0\n").contains("same database"));
  CHECK(rig("MULTI\nINCR a\nDISCARD\nMULTI\nINCR a\nRESET\nEXISTS a\n").ends_with(":0 "));
}

TEST_CASE("a transaction may select databases, if its data lies in one") {
  Rig rig;
  const auto selected = [&rig] {
    const Bytes info = rig("CLIENT INFO\n");
    return info.substr(info.find(" db=") + 4, 1);
  };
  CHECK(rig("WATCH a\nMULTI\nSELECT 0\nINCR a\nSELECT 0\nINCR a\nEXEC\n")
            .ends_with("+QUEUED *4 +OK :1 +OK :2 "));
  CHECK(rig("MULTI\nINCR a\nSELECT 1\nEXEC\nGET a\n").ends_with("*2 :3 +OK $-1 "));
  CHECK(rig("MULTI\nSELECT 0\nINCR a\nSELECT 1\nEXEC\nGET a\n").ends_with("*3 +OK :4 +OK $-1 "));
  const Bytes infos = rig("MULTI\nCLIENT INFO\nSELECT 0\nCLIENT INFO\nINCR a\nEXEC\n");
  CHECK((infos.find(" db=1") < infos.find(" db=0") && infos.ends_with(":5 ")));
  CHECK(selected() == "0");

  const std::vector<std::pair<Bytes, Bytes>> failures = {
      {"MULTI\nINCR a\nSELECT 1\nINCR a\nEXEC\n", "only one database"},
      {"MULTI\nSELECT 1\nINCR a\nSELECT 9\nEXEC\n", "-ERR DB index is out of range"},
      {"MULTI\nSELECT 1\nINCR a\nSELECT x\nEXEC\n", "out of range -EXECABORT"},
      {"WATCH a\nMULTI\nSELECT 1\nINCR a\nEXEC\n", "same database"},
      {"WATCH b\nSET b 1\nMULTI\nSELECT 1\nEXEC\n", "*-1 "},
      {"MULTI\nSELECT 1\nINCR a\nDISCARD\n", "+QUEUED +OK "}};
  for (const auto& [commands, reply] : failures) {
    CHECK(rig(commands).contains(reply));
    CHECK(selected() == "0");
    CHECK(rig("GET a\nSELECT 1\nGET a\nSELECT 0\n") == "$1 5 +OK $-1 +OK ");
  }
}

TEST_CASE("no command of a pipeline runs in the wrong database after a failed EXEC") {
  for (const char* commands : {"SET p 1\nSELECT 1\nSET p 2\n", "SET p 1\nSET q 2\nSELECT 1\n"}) {
    Rig rig;
    CHECK(rig("MULTI\n" + Bytes(commands) + "EXEC\nSET behind x\n").ends_with("had no effect "));
    CHECK(rig("EXISTS behind\nSELECT 1\nEXISTS behind\n") == ":0 +OK :0 ");
    CHECK(rig("MULTI\nSELECT 1\nGET\nEXEC\nINCR behind\n").ends_with(":1 "));
  }
}

TEST_CASE("commands without keys do not bind a transaction to a database") {
  Rig rig;
  CHECK(rig("MULTI\nTIME\nSELECT 1\nINCR a\nEXEC\n").ends_with("+OK :1 "));
  CHECK(rig("MULTI\nINCR a\nSELECT 0\nTIME\nEXEC\n").contains("*3 :2 +OK *2 "));
  CHECK(rig("MULTI\nSELECT 1\nINCR a\nSELECT 0\nTIME\nEXEC\n").contains("*4 +OK :3 +OK *2 "));
  CHECK(rig("EXISTS a\n") == ":0 ");
  CHECK(rig("SELECT 1\nWATCH a\nSELECT 0\nMULTI\nSELECT 1\nTIME\nEXEC\n").contains("*2 +OK *2 "));
}

TEST_CASE("EXEC fails only if a watched key has changed") {
  Rig rig;
  CHECK(rig("SET a 1\nWATCH {a}b a\nSET {a}c 1\nMULTI\nINCR a\nEXEC\n").ends_with("*1 :2 "));
  CHECK(rig("WATCH a\nSET a 2\nWATCH a\nMULTI\nEXEC\n").ends_with("*-1 "));
  CHECK(rig("WATCH a\nSET a 2\nUNWATCH\nMULTI\nEXEC\n").ends_with("*0 "));
}

TEST_CASE("blocked clients share one waiting request, and are served in their order") {
  Rig rig;
  for (const unsigned client : {2U, 3U}) CHECK(rig("BLPOP a b 0\nPING\n", client).empty());
  CHECK(rig.requests->waiting.size() == 2);
  CHECK(rig("RPUSH b x\n") == ":1 ");
  CHECK(rig("", 2) == "*2 $1 b $1 x +PONG ");
  CHECK(rig("", 3).empty());
  CHECK(rig("RPUSH a y\n") == ":1 ");
  CHECK(rig("", 3) == "*2 $1 a $1 y +PONG ");
}

TEST_CASE("a blocking command takes its first key with data, or ends at its timeout") {
  Rig rig;
  CHECK(rig("RPUSH b x\nRPUSH c y\nBLMPOP 0 3 a b c LEFT COUNT 2\n") == ":1 :1 *2 $1 b *1 $1 x ");
  CHECK(rig("BLMOVE c a LEFT LEFT 0\n").starts_with("-CROSSSLOT"));
  CHECK(rig("BLPOP a b -1\n") == "-ERR timeout is negative ");
  CHECK(rig("BLPOP a b 1.5\n").empty());
  rig.timers.advance(1499ms);
  CHECK(rig("").empty());
  rig.timers.advance(1ms);
  CHECK(rig("") == "*-1 ");
}

TEST_CASE("a waiting pop outlives a key of another type") {
  for (const Bytes pop : {"BLPOP {a}1 {a}2 0\n", "BLMOVE {a}1 {a}2 LEFT LEFT 0\n"}) {
    Rig rig;
    CHECK(rig(pop, 2).empty());
    CHECK(rig("SET {a}1 text\n") == "+OK ");
    CHECK(rig("", 2).empty());
    CHECK(rig(pop, 3).starts_with("-WRONGTYPE"));
    CHECK(rig("DEL {a}1\nRPUSH {a}1 x\n") == ":1 :1 ");
    CHECK(rig("", 2).ends_with("$1 x "));
  }
}

TEST_CASE("XREAD with $ gets all entries that were added after it began") {
  Rig rig;
  CHECK(rig("XADD {a}s 1 f old\n") == "$3 1-0 ");
  CHECK(rig("XREAD BLOCK 1500 STREAMS {a}s {a}t $ $\n", 2).empty());
  SUBCASE("also if another key wakes it first") {
    CHECK(rig("SET {a}t text\n") == "+OK ");
    CHECK(rig("XADD {a}s 2 f a\nXADD {a}s 3 f b\n") == "$3 2-0 $3 3-0 ");
    CHECK(rig("", 2) == "*1 *2 $4 {a}s *2 *2 $3 2-0 *2 $1 f $1 a *2 $3 3-0 *2 $1 f $1 b ");
  }
  SUBCASE("or it ends at its timeout") {
    rig.timers.advance(1499ms);
    CHECK(rig("", 2).empty());
    rig.timers.advance(1ms);
    CHECK(rig("", 2) == "*-1 ");
  }
}

TEST_CASE("the waiting consumers of a group get each entry once, and do not wake each other") {
  Rig rig;
  CHECK(rig("XGROUP CREATE s g $ MKSTREAM\n") == "+OK ");
  CHECK(rig("XREADGROUP GROUP g ann BLOCK 0 STREAMS s >\n", 2).empty());
  CHECK(rig("XREADGROUP GROUP g bob BLOCK 0 STREAMS s >\n", 3).empty());
  CHECK(rig.requests->sent < 10);
  CHECK(rig("XADD s 1 f a\n") == "$3 1-0 ");
  CHECK(rig("", 2) == "*1 *2 $1 s *1 *2 $3 1-0 *2 $1 f $1 a ");
  CHECK(rig("", 3).empty());
  SUBCASE("until the group is destroyed") {
    CHECK(rig("XGROUP DESTROY s g\n") == ":1 ");
    CHECK(rig("", 3).starts_with("-NOGROUP"));
  }
  SUBCASE("until the stream is deleted") {
    CHECK(rig("DEL s\n") == ":1 ");
    CHECK(rig("", 3).starts_with("-UNBLOCKED"));
  }
}

TEST_CASE("a blocked client follows its database through a restore, and ends with it") {
  Rig rig;
  CHECK(rig("BLPOP a b 9\n", 2).empty());
  rig.timers.advance(5s);
  SUBCASE("it gets what is pushed later") {
    rig.delete_plain(true);
    CHECK(rig("", 2).empty());
    CHECK(rig("RPUSH b x\n") == ":1 ");
    CHECK(rig("", 2) == "*2 $1 b $1 x ");
  }
  SUBCASE("its timeout stays") {
    rig.delete_plain(true);
    CHECK(rig("", 2).empty());
    rig.timers.advance(4s);
    CHECK(rig("", 2) == "*-1 ");
  }
  SUBCASE("it gets an error if the bucket is deleted") {
    rig.delete_plain(false);
    CHECK(rig("", 2).starts_with("-ERR "));
  }
}

TEST_CASE("a restore changes all watched keys") {
  Rig rig;
  CHECK(rig("WATCH a\n") == "+OK ");
  rig.delete_plain(true);
  CHECK(rig("MULTI\nSET a 1\nEXEC\nGET a\n") == "+OK +QUEUED *-1 $-1 ");
}

TEST_CASE("an element that is being popped is not lost") {
  Rig rig;
  CHECK(rig("RPUSH a x y\n") == ":2 ");
  rig.write("BRPOP a 1\n", 2);
  SUBCASE("when the client leaves") {
    rig.server->on_closed(ConnectionId{2});
    CHECK(rig.read(2).empty());
    CHECK(rig("LRANGE a 0 -1\n") == "*2 $1 x $1 y ");
  }
  SUBCASE("when the timeout passes") {
    rig.timers.advance(2s);
    CHECK(rig("", 2) == "*2 $1 a $1 y ");
  }
  SUBCASE("when the node stops") {
    rig.server->drain();
    rig.timers.advance({});
    CHECK_FALSE(rig.server->is_drained());
    CHECK(rig("PING\n", 2) == "*2 $1 a $1 y ");
    CHECK(rig.server->is_drained());
  }
}

TEST_CASE("a connection has its own version, name and database until RESET") {
  Rig rig;
  CHECK(rig("HELLO 4\n").starts_with("-NOPROTO"));
  CHECK(rig("HELLO 3 AUTH other x\n").starts_with("-WRONGPASS"));
  CHECK(rig("HELLO 3 AUTH default x SETNAME me\n").starts_with("%7 "));
  CHECK(rig("SELECT 1\nGET a\nSET a 1\nCOPY a b DB 1\nCLIENT GETNAME\n") == "+OK _ +OK :1 $2 me ");
  CHECK(rig("CLIENT SETNAME 'a b'\n").contains("cannot contain spaces"));
  CHECK(rig("SELECT -1\n").starts_with("-ERR DB index is out of range"));
  CHECK(rig("SELECT 2\n").contains("keeps siblings"));
  CHECK(rig("RESET\nGET a\nCLIENT GETNAME\nQUIT\nPING\n") == "+RESET $-1 $-1 +OK ");
  CHECK(rig.clients[1].is_closed);
}

TEST_CASE("random commands of clients that come and go leave nothing behind") {
  const std::vector<Bytes> pieces = {"MULTI\n",         "EXEC\n",       "EXEC\n",
                                     "DISCARD\n",       "WATCH a\n",    "RESET\n",
                                     "SELECT 1\n",      "HELLO 3\n",    "BLPOP a b {a}c 1\n",
                                     "BLMPOP 1 2 a b ", "RPUSH a 1\n",  "RPUSH b ",
                                     "DEL a b\n",       "MSET a ",      "LEFT\n",
                                     "PING\n",          "COPY a b DB ", "0\n",
                                     "*1\r\n"};
  Random random(7);
  for (int round = 0; round < 100; ++round) {
    Rig rig;
    for (std::uint64_t step = 0; step < 200; ++step) {
      const ConnectionId client{1 + step / 20 + random.below(3)};
      rig.write(pieces[random.below(pieces.size())], client.value);
      if (random.chance(0.02)) rig.server->on_input_end(client);
      if (random.chance(0.02)) rig.server->on_closed(client);
      if (random.chance(0.05) && !rig.requests->waiting.empty())
        rig.requests->fail_one(ErrorCode::unavailable);
      rig.requests->is_reversed = random.chance(0.5);
      if (random.chance(0.6)) rig.requests->answer_one();
      if (random.chance(0.5)) rig.timers.advance(100ms);
    }
    rig.server->drain();
    (void)rig.read();
    REQUIRE(rig.server->is_drained());
  }
}
