// Tests of the bounds on password checks and on the audit log.

#include <doctest/doctest.h>

#include <chrono>
#include <deque>

#include "tests/unit/accounts/bench.h"

namespace coterie::accounts::test {
namespace {

struct LogInBench : Bench {
  LogInBench() { grant({}); }
  /// The result changes when the outcome is known.
  const std::string& attempt(const std::string& host, BytesView password) {
    std::string& outcome = outcomes.emplace_back("waits");
    accounts.log_in({"app", password}, {.door = "client", .from = {.host = host}},
                    [&outcome](const Result<Proof>& proof) {
                      outcome = proof ? "ok" : name(proof.error().code);
                    });
    return outcome;
  }
  void fill_share_of(const std::string& host) {
    for (std::size_t i = 0; i < limits::password_checks_a_host; ++i) {
      REQUIRE(attempt(host, host + std::to_string(i)) == "waits");
    }
  }
  std::deque<std::string> outcomes;
};

TEST_CASE_FIXTURE(LogInBench, "a right password is hashed once, and a wrong one each time") {
  const auto& first = attempt("a", right_password);
  const auto& second = attempt("b", right_password);
  CHECK(passwords.check_next());
  CHECK(first + second == "okok");
  CHECK(attempt("c", right_password) == "ok");
  const auto& wrong = attempt("a", "wrong");
  CHECK(wrong == "waits");
  CHECK_FALSE(passwords.check_next());
  CHECK(wrong == "unauthenticated");
}

TEST_CASE_FIXTURE(LogInBench, "a byte-order mark and a line end around a password do no harm") {
  const std::string right(right_password);
  const auto& first = attempt("a", "\xef\xbb\xbf" + right + "\r\n");
  CHECK(passwords.check_next());
  CHECK(first == "ok");
  CHECK(attempt("a", right) == "ok");
  CHECK(attempt("a", right + "\n") == "ok");
  for (const char* more : {" ", "\nmore"}) {
    const auto& wrong = attempt("a", right + more);
    CHECK_FALSE(passwords.check_next());
    CHECK(wrong == "unauthenticated");
  }
}

TEST_CASE_FIXTURE(LogInBench, "hosts take turns") {
  fill_share_of("2001:db8::1");
  CHECK(attempt("2001:db8::2", "one more") == "overloaded");
  for (const char* host : {"a", "::ffff:10.0.0.1", "::ffff:10.0.0.2"}) fill_share_of(host);
  const auto& other = attempt("other", right_password);
  for (int i = 0; i < 6; ++i) passwords.check_next();
  CHECK(other == "ok");
}

TEST_CASE_FIXTURE(LogInBench, "a full queue lets known passwords in, but allows no free guesses") {
  attempt("a", right_password);
  passwords.check_next();
  for (std::size_t i = 0; i < limits::password_checks; ++i)
    attempt("host" + std::to_string(i), std::to_string(i));
  CHECK(attempt("e", right_password) == "ok");
  CHECK(attempt("e", "a guess") == "overloaded");
  CHECK(attempt("e", right_password) == "overloaded");
  CHECK(attempt("f", right_password) == "ok");
  for (std::size_t i = 0; i < limits::paused_hosts_a_user; ++i) attempt(std::to_string(i), "guess");
  CHECK(attempt("f", right_password) == "overloaded");
  clock.time += std::chrono::seconds(1);
  CHECK(attempt("e", right_password) == "ok");
}

TEST_CASE_FIXTURE(Bench, "the audit log counts the refusals beyond its limits") {
  for (int i = 0; i < 100; ++i) audit.record_limited({.event = "log_in"});
  CHECK(log.lines.size() == limits::audit_refusals_a_host);
  for (int i = 0; i < 100; ++i) {
    audit.record_limited({.event = "log_in", .origin = {.from = {.host = std::to_string(i)}}});
  }
  CHECK(log.lines.size() == limits::audit_refusals);
  audit.record({.event = "order", .user = "a\n\xff"});
  CHECK(log.lines.back() ==
        R"({"time":"1970-01-01T01:00:00.000Z","event":"order","user":"a\n\ufffd","result":"ok"})");
  clock.time += limits::audit_period;
  audit.on_time();
  CHECK(log.lines.back().contains(R"("lines":"150")"));
}

}  // namespace
}  // namespace coterie::accounts::test
