// Tests of CLIENT LIST, CLIENT KILL, SLOWLOG and MONITOR on one shard.

#include <doctest/doctest.h>

#include "base/limits/redis_limits.h"
#include "tests/unit/redis/server/rig.h"

using namespace coterie;
using namespace std::chrono_literals;
using coterie::redis::test::repeated;
using coterie::redis::test::Rig;

TEST_CASE("CLIENT LIST shows what each connection does") {
  Rig rig;
  rig("CLIENT SETNAME worker\nSELECT 1\nBLPOP jobs 0\n", 2);
  rig.timers.advance(3s);
  rig("MULTI\nINCR a\nINCR a\n", 3);
  const Bytes all = rig("CLIENT LIST\n");
  CHECK(all.contains("name=worker age=3 idle=3 flags=b db=1 "));
  CHECK(all.contains("cmd=blpop"));
  CHECK(all.contains("idle=0 flags=x db=0 sub=0 psub=0 ssub=0 multi=2 "));
  for (const auto& [command, lines] : {std::pair{"CLIENT LIST TYPE normal\n", 3},
                                       {"CLIENT LIST TYPE pubsub\n", 0},
                                       {"CLIENT LIST ID 2 3 9\n", 2},
                                       {"CLIENT INFO\n", 1}}) {
    rig.write(command);
    CHECK_MESSAGE(std::ranges::count(rig.read(), '\n') == lines + 2, command);
  }
  CHECK(rig("CLIENT LIST TYPE nice\n") == "-ERR Unknown client type 'nice' ");
  CHECK(rig("CLIENT LIST ID\nCLIENT LIST ID x\n") == "-ERR syntax error -ERR Invalid client ID ");
}

TEST_CASE("CLIENT KILL closes the connections that meet all its conditions") {
  Rig rig;
  for (const unsigned client : {2U, 3U}) rig("BLPOP jobs 0\n", client);
  CHECK(rig("CLIENT KILL ID 2 USER other\nCLIENT KILL nowhere:1\n") == ":0 -ERR No such client ");
  CHECK(rig("CLIENT KILL ID 2 SKIPME\n") == "-ERR syntax error ");
  CHECK(rig("CLIENT KILL ID 2\n") == ":1 ");
  CHECK(rig.clients[2].is_closed);
  CHECK_FALSE(rig.clients[3].is_closed);
  CHECK(rig("CLIENT KILL TYPE normal\nRPUSH jobs a\n") == ":1 :1 ");
  CHECK(rig("LLEN jobs\nCLIENT KILL ID 1 SKIPME no\nPING\n") == ":1 :1 ");
  CHECK(rig.clients[1].is_closed);
}

TEST_CASE("SLOWLOG keeps the command for which a client has waited") {
  Rig rig;
  const auto slowly = [&rig](const Bytes& command) {
    rig.write(command);
    rig.timers.advance(600ms);
    rig.read();
  };
  rig("HELLO 3\nHSET h a 1\nSADD s a b\nBLPOP jobs 1\n");
  rig.timers.advance(2s);
  CHECK(rig("SLOWLOG LEN\n").ends_with("_ :0 "));

  // The replies of the first tag come at once, so the last command is the slow one.
  rig.write("HGETALL h\nGET {h}x\nHKEYS h\nSET b " + Bytes(130, 'x') + "\n");
  REQUIRE(rig.requests->answer_one());
  slowly("");
  CHECK(rig("SLOWLOG GET\n")
            .contains(":600000 *3 $3 SET $1 b $146 " + Bytes(128, 'x') + "... (2 more bytes) "));
  slowly("SADD s" + repeated(" m", 40) + "\n");
  CHECK(rig("SLOWLOG GET 1\n").starts_with("*1 *6 :1 "));
  CHECK(rig("SLOWLOG GET 1\n").contains("m $23 ... (11 more arguments) "));
  for (std::size_t i = 0; i < limits::redis_slow_commands; ++i) slowly("GET a\n");
  CHECK(rig("SLOWLOG LEN\nSLOWLOG RESET\nSLOWLOG GET -1\n") == ":128 +OK *0 ");
  CHECK(rig("SLOWLOG GET -2\n").starts_with("-ERR count"));
}

TEST_CASE("MONITOR shows the commands of others, but no passwords") {
  Rig rig;
  CHECK(rig("MULTI\nMONITOR\nDISCARD\n").starts_with("+OK -ERR Command not allowed"));
  CHECK(rig("MONITOR\n") == "+OK ");
  rig("SELECT 1\nSET \"a\\r\\n\" \"\\xff\\\"\"\nGET b\n", 2);
  const Bytes seen = rig("");
  CHECK(seen.contains(R"(] "SET" "a\r\n" "\xff\"" +)"));
  CHECK(seen.contains("000 [1 "));
  CHECK(seen.ends_with(R"(] "GET" "b" )"));
  rig("AUTH secret\nHELLO 2 AUTH default secret\nACL SETUSER a >secret\nAUHT secret\n"
      "CONFIG SET requirepass secret\n",
      2);
  const Bytes hidden = rig("");
  CHECK(hidden.contains(R"x("AUTH" "(redacted)")x"));
  CHECK_FALSE(hidden.contains("secret"));
  rig("RESET\n");
  rig("GET a\n", 2);
  CHECK(rig("").empty());
}

TEST_CASE("CLIENT UNBLOCK ends a blocking command as a timeout or with an error") {
  Rig rig;
  rig("BLPOP jobs 0\nPING\n", 2);
  rig("XREAD BLOCK 0 STREAMS {s}1 {s}2 $ $\n", 3);
  CHECK(rig("CLIENT UNBLOCK 2\nCLIENT UNBLOCK 2\nCLIENT UNBLOCK 3 error\n") == ":1 :0 :1 ");
  CHECK(rig("", 2) == "*-1 +PONG ");
  CHECK(rig("", 3) == "-UNBLOCKED client unblocked via CLIENT UNBLOCK ");
  CHECK(rig("CLIENT UNBLOCK 1\nCLIENT UNBLOCK 9 TIMEOUT\nCLIENT UNBLOCK -1\n") == ":0 :0 :0 ");
  CHECK(rig("CLIENT UNBLOCK x\n") == "-ERR value is not an integer or out of range ");
  CHECK(rig("CLIENT UNBLOCK 2 now\n") == "-ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR ");
  CHECK(rig("RPUSH jobs a\nLLEN jobs\n") == ":1 :1 ");
}

TEST_CASE("CLIENT UNBLOCK loses no element that a pop is taking") {
  Rig rig;
  rig("RPUSH jobs a\n");
  for (const BytesView reply : {"*2 $4 jobs $1 a ", "-UNBLOCKED"}) {
    rig.write("BLPOP jobs 0\n", 2);
    CHECK(rig("CLIENT UNBLOCK 2 ERROR\n") == ":1 ");
    CHECK(rig("", 2).starts_with(reply));
  }
}

TEST_CASE("CLIENT REPLY drops replies and errors, but the commands run") {
  Rig rig;
  CHECK(rig("CLIENT REPLY OFF\nINCR a\nINCR b\nNONSENSE\nLPOP a\nCLIENT REPLY x\nPING\n").empty());
  CHECK(rig("CLIENT REPLY SKIP\nMULTI\nINCR a\nEXEC\nCLIENT REPLY ON\nGET a\n") == "+OK $1 2 ");
  CHECK(rig("INCR a\nCLIENT REPLY SKIP\nINCR a\nINCR a\n") == ":3 :5 ");
  CHECK(rig("CLIENT REPLY SKIP\nNONSENSE\nCLIENT REPLY SKIP\nCLIENT REPLY SKIP\nPING\nECHO e\n") ==
        "$1 e ");
  CHECK(rig("CLIENT REPLY SKIP\nCLIENT REPLY ON\nCLIENT REPLY x\n") == "+OK -ERR syntax error ");
  CHECK(rig("CLIENT REPLY OFF\nRESET\nPING\n") == "+RESET +PONG ");
  CHECK(rig("MULTI\nCLIENT REPLY OFF\nDISCARD\n") ==
        "+OK -ERR Command not allowed inside a transaction +OK ");
}
