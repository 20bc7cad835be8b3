// Tests of Redis connections with accounts, and of the rules of ACL SETUSER.

#include <doctest/doctest.h>

#include "node/ports/redis/server/acl_rules.h"
#include "tests/unit/accounts/bench.h"
#include "tests/unit/redis/server/tracking_rig.h"

namespace coterie::accounts::test {
namespace {

struct RedisBench : Bench {
  RedisBench() {
    grant({{Role::write, Scope::bucket, "plain", "w:"}, {Role::read, Scope::cluster, "", "r:"}});
  }
  Bytes log_in(const Bytes& further_commands = "") {
    rig.write("AUTH app " + Bytes(right_password) + "\n" + further_commands);
    finish_log_in();
    return rig("");
  }
  bool is_closed() {
    rig.timers.advance(limits::accounts_look);
    return rig.clients[1].is_closed;
  }
  redis::test::Rig rig{&accounts, mailbox};
};

TEST_CASE_FIXTURE(RedisBench, "a Redis client gets little before its log-in") {
  CHECK(rig("GET r:1\n").starts_with("-NOAUTH"));
  CHECK_FALSE(is_closed());
  SUBCASE("time") {
    clock.time += limits::log_in_time / 2;
    rig("RESET\n");
    clock.time += limits::log_in_time / 2;
  }
  SUBCASE("bytes") {
    rig("*1\r\n$100000\r\n" + Bytes(limits::log_in_bytes, 'x'));
  }
  SUBCASE("empty lines") {
    for (unsigned i = 0; i <= limits::log_in_requests; ++i)
      rig(Bytes(limits::log_in_bytes, ' ') + "\n");
  }
  SUBCASE("too many others") {
    for (std::uint64_t i = 0; i < limits::log_in_connections; ++i) rig.write("", 2 + i);
  }
  SUBCASE("commands") {
    rig(redis::test::repeated("nonsense\n", limits::log_in_requests));
  }
  CHECK(is_closed());
  CHECK(rig.requests->sent == 0);
}

TEST_CASE_FIXTURE(RedisBench, "a client of Sentinel stays without a log-in, within limits") {
  struct AnySentinel final : redis::Extension {
    bool execute(const redis::Command&, redis::Words, redis::Caller& caller,
                 redis::Done& done) override {
      caller.uses_sentinel = true;
      done("+OK\r\n");
      return true;
    }
  };
  redis::test::Rig at(&accounts, mailbox, {}, [](redis::Context&) {
    redis::Extensions out;
    out.push_back(std::make_unique<AnySentinel>());
    return out;
  });
  const Bytes question = "SENTINEL master " + Bytes(limits::log_in_bytes / 2, 'x') + "\n";
  for (unsigned i = 0; i < 4 * limits::log_in_requests; ++i) REQUIRE(at(question) == "+OK ");
  clock.time += 2 * limits::log_in_time;
  at.timers.advance(limits::accounts_look);
  CHECK_FALSE(at.clients[1].is_closed);
  SUBCASE("other commands") {
    at(redis::test::repeated("GET a\n", limits::log_in_requests));
  }
  SUBCASE("unread replies") {
    at.clients[1].unread = limits::log_in_requests * limits::log_in_bytes + 1;
    at(question);
  }
  SUBCASE("too many others") {
    for (std::uint64_t i = 0; i < limits::log_in_connections; ++i) at.write("", 2 + i);
  }
  CHECK(at.clients[1].is_closed);
}

TEST_CASE_FIXTURE(RedisBench, "each command of a pipeline is checked, for its database") {
  const Bytes answers = log_in("SET w:1 " + Bytes(5000, 'x') + "\nSET r:1 x\nEXISTS r:1 w:1\n");
  CHECK(answers.starts_with("+OK +OK -NOPERM"));
  CHECK(answers.ends_with(" :1 "));
  CHECK(rig("EVAL \"return redis.call('exists', KEYS[1])\" 1 r:1\n") == ":0 ");
  CHECK(rig("EVAL \"return redis.call('del', KEYS[1])\" 1 r:1\n").starts_with("-NOPERM"));
  CHECK(rig("SELECT 1\nGET r:1\nGET w:1\n").starts_with("+OK $-1 -NOPERM"));
}

TEST_CASE_FIXTURE(RedisBench, "a command behind a queued SELECT is checked for that database") {
  CHECK(log_in("MULTI\nSELECT 1\nSET w:1 x\n").starts_with("+OK +OK +QUEUED -NOPERM"));
  CHECK(rig("EXEC\n").starts_with("-EXECABORT"));
  const Bytes script = "EVAL \"return redis.call('incr', KEYS[1])\" 1 w:1\n";
  CHECK(rig("MULTI\n" + script + "SELECT 1\nEXEC\n").ends_with("*2 :1 +OK "));
  CHECK(rig("MULTI\nSELECT 0\nINCR w:1\nEXEC\n").ends_with("*2 +OK :2 "));
}

TEST_CASE_FIXTURE(RedisBench, "BCAST names only the keys that the user may read") {
  redis::test::TrackingRig at(&accounts, mailbox);
  at.rig.write("AUTH app " + Bytes(right_password) + "\n");
  finish_log_in();
  at.track("BCAST");
  for (const BytesView key : {"secret", "r:1"}) {
    at.rig.requests->apply(
        {.bucket = at.rig.view().epoch->bucket("plain")->id,
         .partition_key = Bytes(key),
         .arguments = redis::encode(redis::Request{.commands = {{"set", key, "x"}}})},
        [](const Result<wire::ApplyReply>&) {});
  }
  CHECK(at("") == ">2 invalidate *1 r:1 ");
}

TEST_CASE_FIXTURE(RedisBench, "a user can neither unblock nor redirect to a client of another") {
  redis::test::TrackingRig at(&accounts, mailbox);
  at.rig.write("", 2);
  at.rig.write("AUTH app " + Bytes(right_password) + "\n");
  finish_log_in();
  CHECK(at("CLIENT UNBLOCK 1\nCLIENT UNBLOCK 2\n").starts_with("+OK :0 -NOPERM"));
  CHECK(at("CLIENT TRACKING on REDIRECT 2\n").starts_with("-NOPERM"));
}

TEST_CASE_FIXTURE(RedisBench, "SORT follows no pattern for a user with a prefix") {
  log_in();
  CHECK(rig("SORT w:l GET *\n").contains("ACL"));
  CHECK(rig("EVAL \"return redis.call('sort', KEYS[1], 'get', '*')\" 1 w:l\n").contains("ACL"));
}

TEST_CASE_FIXTURE(RedisBench, "only a writer of all databases changes what they share") {
  log_in();
  for (const char* line : {"FUNCTION LOAD x\n", "FUNCTION DELETE x\n", "FUNCTION FLUSH\n",
                           "FUNCTION RESTORE x\n", "CONFIG SET notify-keyspace-events KEA\n"}) {
    CHECK_MESSAGE(rig(line).contains("write for all databases"), line);
  }
  const Bytes function =
      R"(FCALL "f\n#!lua name=a\nredis.register_function('f', function(keys, words) )"
      "return redis.call(words[1], keys[1]) end)\" 1 r:1 ";
  CHECK(rig(function + "exists\n") == ":0 ");
  CHECK(rig(function + "del\n").starts_with("-NOPERM"));
}

TEST_CASE_FIXTURE(RedisBench, "only administrators see the commands of others, or close them") {
  rig.write("", 2);
  rig.write("AUTH app " + Bytes(right_password) + "\n");
  finish_log_in();
  rig.read();
  rig.write("GET r:private\n");
  rig.timers.advance(std::chrono::seconds(1));
  rig.read();
  CHECK(rig("SLOWLOG GET\n").starts_with("-NOPERM"));
  CHECK_FALSE(rig("CLIENT LIST\n").contains("id=2 "));

  grant({{Role::monitor}, {Role::read}});
  CHECK(rig("CLIENT LIST\n").contains("id=2 "));
  CHECK(rig("SLOWLOG GET\n").contains("GET $10 (redacted) "));
  for (const char* line : {"MONITOR\n", "SLOWLOG RESET\n", "CLIENT KILL ID 2\n"}) {
    CHECK_MESSAGE(rig(line).starts_with("-NOPERM"), line);
  }

  grant({{Role::admin}});
  CHECK(rig("SLOWLOG GET\n").contains("r:private"));
  CHECK(rig("CLIENT KILL ID 2\nMONITOR\n") == ":1 +OK ");
  CHECK_FALSE(is_closed());
  grant({{Role::monitor}});
  CHECK(is_closed());
}

TEST_CASE_FIXTURE(RedisBench, "a user without roles reaches no command on data") {
  grant({{Role::monitor}});
  log_in();
  CHECK(rig("SCRIPT LOAD return\n").starts_with("-NOPERM"));
  CHECK(rig("FUNCTION DUMP\n").starts_with("-NOPERM"));
  CHECK(rig("SSUBSCRIBE news\n").starts_with("-NOPERM"));
  for (const auto& group : redis::all_groups()) {
    for (const auto& command : group.commands) {
      if (command.run == nullptr || command.name == "time") continue;
      const auto arguments = static_cast<std::size_t>(std::abs(command.arity) - 1);
      const Bytes line = Bytes(command.name) + redis::test::repeated(" 1", arguments) + "\n";
      CHECK_MESSAGE(rig(line).starts_with("-NOPERM"), line);
    }
  }
}

TEST_CASE_FIXTURE(RedisBench, "a right that is lost between MULTI and EXEC stops the transaction") {
  CHECK(log_in("MULTI\nSET w:1 x\n") == "+OK +OK +QUEUED ");
  grant({});
  CHECK(rig("EXEC\n").empty());
  CHECK(is_closed());
  CHECK(rig.requests->sent == 0);
}

TEST_CASE_FIXTURE(RedisBench, "an anonymous monitor ends when a log-in becomes required") {
  accounts.set_mode(AccountsMode::optional);
  CHECK(rig("MONITOR\n") == "+OK ");
  rig.write("", 2);
  CHECK_FALSE(is_closed());
  accounts.set_mode(AccountsMode::required);
  CHECK(is_closed());
  CHECK_FALSE(rig.clients[2].is_closed);  // an idle client may still log in
}

TEST_CASE_FIXTURE(RedisBench, "a connection ends if the outcome of its AUTH is lost") {
  log_in("AUTH app other\n");
  CHECK_FALSE(is_closed());
  rig.timers.advance(limits::accounts_answer_time);
  CHECK(is_closed());
}

TEST_CASE("ACL rules become grants, or are refused") {
  const std::vector<std::string> databases = {"redis"};
  const Grant elsewhere{Role::write, Scope::bucket, "carts"};
  User user{.name = "app", .grants = {elsewhere}};
  const auto after = [&](const std::vector<Bytes>& rules) -> Bytes {
    User changed = user;
    if (!redis::apply_acl_rules(changed, rules, databases)) return "refused";
    user = changed;
    const auto shown = redis::acl_rules_of(user, databases);
    return shown.keys + "|" + shown.channels;
  };
  CHECK(after({"~a:*"}) == "refused");
  CHECK(after({"+@all"}) == "refused");
  CHECK(after({"~a:*", "+@write"}) == "refused");
  CHECK(after({"~a:*", "%R~b:*", "&c:*", "+@all"}) == "%R~b:* ~a:*|&c:*");
  for (const char* rule :
       {"", "*", "~exact", "~a*b*", "~a?*", "%W~a*", "nopass", "+get", "-del", "+@admin",
        "-@dangerous", "-@scripting", "(~a* +@all)", ">short", "<not a password"}) {
    CHECK_MESSAGE(after({rule}) == "refused", rule);
  }
  CHECK(after({"-@write", "-@pubsub"}) == "%R~a:* %R~b:*|");
  CHECK(after({"resetkeys", "allkeys"}) == "%R~*|");
  CHECK(after({"allkeys", "allchannels", "allcommands"}) == "%R~* ~*|&*");
  CHECK_FALSE(user.is_administrator());
  CHECK(user.grants.front() == elsewhere);
  CHECK(after({"reset"}) == "|");
  CHECK(user == User{.name = "app", .is_enabled = false});
}

}  // namespace
}  // namespace coterie::accounts::test
