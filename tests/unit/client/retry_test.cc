#include <doctest/doctest.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "base/wire/feature_bits.h"
#include "base/wire/write_window.h"
#include "client/core/causes.h"
#include "client/core/retry_rules.h"
#include "ring/transition/entries.h"
#include "tests/unit/client/fake_cluster.h"

using namespace coterie;
using namespace coterie::client_tests;
using namespace std::chrono_literals;
using client::NextTry;

namespace {

constexpr std::uint8_t last_code = 20;

/// The first `times` requests fail in this way. All later ones are answered.
void fail_first(Bench& bench, std::size_t times, const Answer& how) {
  bench.cluster.answer = [&bench, times, how](const Request& request) {
    if (bench.cluster.requests.size() <= times) return how;
    return request.header.kind == wire::Kind::put
               ? Answer::of(wire::PutReply{.context = "c", .siblings = 1})
               : Answer::of(wire::GetReply{});
  };
}

}  // namespace

TEST_CASE("the rules, code by code") {
  for (std::uint8_t number = 1; number <= last_code; ++number) {
    const auto code = static_cast<ErrorCode>(number);
    CAPTURE(name(code));
    const bool may_help = retryable(code);
    const bool is_definite = executed(code) == Executed::no;
    // A read has no effect, so it may be tried again anywhere.
    CHECK(client::next_try(false, false, {code, true}) ==
          (may_help ? NextTry::anywhere : NextTry::none));
    // The next call is about a write that has certainly not been executed so far.
    const auto write = client::next_try(true, false, {code, true});
    if (!may_help) CHECK(write == NextTry::none);
    if (may_help && is_definite) CHECK(write == NextTry::anywhere);
    if (may_help && !is_definite) CHECK(write == NextTry::same_node);
    // A write that may have been executed never goes to another node, whatever errors follow.
    CHECK(client::next_try(true, true, {code, true}) ==
          (may_help ? NextTry::same_node : NextTry::none));
    CHECK(client::next_try(true, true, {code, false}) == NextTry::none);
    // A write that was not sent was not executed.
    CHECK(client::next_try(true, false, {code, false}) == NextTry::anywhere);
    CHECK_FALSE(client::leaves_in_doubt({code, false}));
    CHECK(client::leaves_in_doubt({code, true}) == !is_definite);
  }
}

TEST_CASE("a put and a get, refused once with each code") {
  for (std::uint8_t number = 1; number <= last_code; ++number) {
    const auto code = static_cast<ErrorCode>(number);
    CAPTURE(name(code));
    for (const bool is_put : {true, false}) {
      Bench bench;
      REQUIRE(bench.ready());
      fail_first(bench, 1, Answer::error(code));
      bool is_good = false;
      Error error;
      if (is_put) {
        auto result = bench.put("k", "v");
        is_good = result.has_value();
        if (!is_good) error = result.error();
      } else {
        auto result = bench.get("k");
        is_good = result.has_value();
        if (!is_good) error = result.error();
      }
      const auto& requests = bench.cluster.requests;
      CHECK(is_good == retryable(code));
      CHECK(requests.size() == (retryable(code) ? 2U : 1U));
      if (is_good && is_put) {
        CHECK(requests[0].put().id == requests[1].put().id);
        CHECK((requests[0].node == requests[1].node) == (executed(code) == Executed::unknown));
      }
      if (is_good && !is_put) CHECK(requests[0].node != requests[1].node);
      if (!is_good) CHECK(client::in_doubt(error) == (executed(code) == Executed::unknown));
    }
  }
}

TEST_CASE("the reason of a refusal reaches the caller") {
  Bench bench;
  REQUIRE(bench.ready());
  fail_first(
      bench, 1,
      Answer::of(wire::ErrorReply{.code = ErrorCode::refused, .reason = ErrorReason::bucket_full}));
  const auto result = bench.put("k", "v");
  REQUIRE_FALSE(result);
  CHECK(is_bucket_full(result.error()));
}

TEST_CASE("a put in doubt keeps the reason of its last refusal, but does not count as refused") {
  Bench bench;
  REQUIRE(bench.ready());
  bench.cluster.answer = [&](const Request&) {
    if (bench.cluster.requests.size() == 1) return Answer::hang_up();
    return Answer::of(
        wire::ErrorReply{.code = ErrorCode::refused, .reason = ErrorReason::bucket_full});
  };
  const auto result = bench.put("k", "v");
  REQUIRE_FALSE(result);
  CHECK(result.error().code == ErrorCode::unknown_outcome);
  CHECK(result.error().reason == ErrorReason::bucket_full);
  CHECK_FALSE(is_bucket_full(result.error()));
}

TEST_CASE("a put that was on a lost connection is tried again at the same node, or is in doubt") {
  Bench bench;
  REQUIRE(bench.ready());
  SUBCASE("the node is still there") {
    fail_first(bench, 1, Answer::hang_up());
    CHECK(bench.put("k", "v"));
    REQUIRE(bench.cluster.requests.size() == 2);
    CHECK(bench.cluster.requests[0].node == bench.cluster.requests[1].node);
    CHECK(bench.cluster.requests[0].put().id == bench.cluster.requests[1].put().id);
  }
  SUBCASE("it has restarted: its table is empty") {
    bench.cluster.answer = [&](const Request& request) {
      bench.cluster.runs[request.node].value += 100;
      return Answer::hang_up();
    };
    const auto result = bench.put("k", "v");
    CHECK(result.error().code == ErrorCode::unknown_outcome);
    CHECK(bench.cluster.requests.size() == 1);
  }
  SUBCASE("it has gone") {
    bench.cluster.answer = [&](const Request& request) {
      bench.cluster.is_up[request.node] = false;
      return Answer::hang_up();
    };
    const Instant begun = bench.time.now();
    const auto result = bench.put("k", "v");
    CHECK(result.error().code == ErrorCode::unknown_outcome);
    CHECK(client::in_doubt(result.error()));
    CHECK(bench.cluster.requests.size() == 1);
    CHECK(bench.time.now() - begun < 1s);  // the client gives up at once, not at the deadline
    CHECK(bench.core.counters().in_doubt == 1);
  }
}

TEST_CASE("a node still recognises a retry if its owners stay, or their change has just opened") {
  Bench bench;
  const Epoch& old = *bench.cluster.epoch;
  client::Call call;
  call.request = client::ScanCall{};
  auto& scan = std::get<client::ScanCall>(call.request);
  scan.range.bucket = old.buckets().front().name;
  const PartitionId partition = client::partition_of(call.request, old, old.buckets().front().id);
  const auto owners = old.owners(partition);
  call.target.node = owners.front();
  call.epoch = old.number();
  call.bucket_id = old.buckets().front().id;
  call.configuration = old.configuration(partition);
  CHECK(client::keeps_coordinator(call, old));

  EpochContents next = transition::following(old);
  EpochContents after_flushes = next;
  after_flushes.number.number += 3;
  CHECK(client::keeps_coordinator(call, Epoch::make(after_flushes).value()));
  REQUIRE(transition::open_change(
      next, {{.partition = partition, .new_owners = {owners.begin(), owners.end()}}}, {}));
  CHECK(client::keeps_coordinator(call, *Epoch::make(next)));
  SUBCASE("the client has missed an epoch") {
    ++next.number.number;
  }
  SUBCASE("the node is no owner") {
    call.target.node = NodeId{.high = 99, .low = 99};
  }
  CHECK_FALSE(client::keeps_coordinator(call, Epoch::make(next).value()));
}

TEST_CASE("a put in doubt stays so, even if a later try is definitely refused") {
  Bench bench;
  REQUIRE(bench.ready());
  bench.cluster.answer = [&](const Request&) {
    return bench.cluster.requests.size() == 1 ? Answer::error(ErrorCode::unknown_outcome)
                                              : Answer::error(ErrorCode::unavailable);
  };
  const auto result = bench.put("k", "v");
  CHECK(result.error().code == ErrorCode::unknown_outcome);
  std::set<std::size_t> asked;
  for (const auto& request : bench.cluster.requests) asked.insert(request.node);
  CHECK(asked.size() == 1);
  CHECK(bench.cluster.requests.size() == client::RetryOptions().attempts);
}

TEST_CASE("a put that was never sent is tried elsewhere at once, and never in doubt") {
  Bench bench;
  REQUIRE(bench.ready());
  SUBCASE("one owner cannot be dialled") {
    bench.cluster.is_up[bench.owners("k")[0]] = false;
    for (int i = 0; i < 10; ++i) CHECK(bench.put("k", "v"));
    // A failed dial sends no request, so the next try is not a retry.
    CHECK(bench.core.counters().retries == 0);
  }
  SUBCASE("none can") {
    bench.cluster.is_up = {false, false, false};
    const auto result = bench.put("k", "v");
    CHECK(result.error().code == ErrorCode::unavailable);
    CHECK_FALSE(client::in_doubt(result.error()));
    CHECK(result.error().message.find("refused") != std::string::npos);
  }
}

TEST_CASE("what an owner said is told, though the others could not be dialled after it") {
  Bench bench;
  REQUIRE(bench.ready());
  const auto owners = bench.owners("k");
  for (std::size_t i = 1; i < owners.size(); ++i) bench.cluster.is_up[owners[i]] = false;
  bench.cluster.answer = [](const Request&) { return Answer::error(ErrorCode::unavailable); };
  for (const bool is_put : {true, false}) {
    const Error error = is_put ? bench.put("k", "v").error() : bench.get("k").error();
    CHECK(error.code == ErrorCode::unavailable);
    CHECK(error.message.starts_with("said by the test"));
  }
  // One owner refuses the put, and the connection to the next one is lost. Now the put may have
  // been executed, so the lost connection decides about the result.
  bench.cluster.answer = [&](const Request& request) {
    if (request.node == owners[0] && bench.cluster.requests.size() == 1) {
      for (std::size_t i = 1; i < owners.size(); ++i) bench.cluster.is_up[owners[i]] = true;
      return Answer::error(ErrorCode::unavailable);
    }
    bench.cluster.is_up[request.node] = false;
    return Answer::hang_up();
  };
  bench.cluster.requests.clear();
  const Error lost = bench.put("k", "v").error();
  CHECK(lost.code == ErrorCode::unknown_outcome);
  CHECK(lost.message.find("said by the test") == std::string::npos);
}

TEST_CASE("a server's pause is kept") {
  Bench bench;
  REQUIRE(bench.ready());
  fail_first(bench, 1, Answer::error(ErrorCode::overloaded, 700));
  const Instant begun = bench.time.now();
  CHECK(bench.put("k", "v"));
  CHECK(bench.time.now() - begun >= 700ms);
  CHECK(bench.time.now() - begun < 900ms);
}

TEST_CASE("retries are bounded, spread over owners and paced") {
  Bench bench;
  REQUIRE(bench.ready());
  std::vector<Instant> when;
  bench.cluster.answer = [&](const Request&) {
    when.push_back(bench.time.now());
    return Answer::error(ErrorCode::unavailable);
  };
  CHECK(bench.get("k").error().code == ErrorCode::unavailable);
  REQUIRE(when.size() == 6);
  std::set<std::size_t> asked;
  for (const auto& request : bench.cluster.requests) asked.insert(request.node);
  CHECK(asked.size() == 2);
  for (std::size_t i = 2; i < when.size(); ++i) {
    const Duration whole = 10ms * (1 << (i - 1));
    CHECK(when[i] - when[i - 1] >= whole / 2);
    CHECK(when[i] - when[i - 1] <= whole + 1ms);
  }
}

TEST_CASE("a read that one owner refuses is asked of another") {
  Bench bench;
  REQUIRE(bench.ready());
  for (int i = 0; i < 40; ++i) {
    bench.cluster.requests.clear();
    fail_first(bench, 1, Answer::error(ErrorCode::unavailable));
    CHECK(bench.get("k" + std::to_string(i)));
    REQUIRE(bench.cluster.requests.size() == 2);
    CHECK(bench.cluster.requests[0].node != bench.cluster.requests[1].node);
  }
}

TEST_CASE("a budget keeps retries to a tenth of the calls") {
  client::RetryBudget budget(0.1, 5);
  for (int i = 0; i < 5; ++i) CHECK(budget.take());
  CHECK_FALSE(budget.take());
  for (int i = 0; i < 11; ++i) budget.on_call();
  CHECK(budget.take());
  CHECK_FALSE(budget.take());
  for (int i = 0; i < 1000; ++i) budget.on_call();
  CHECK(budget.tokens() == doctest::Approx(5));

  Bench bench;
  REQUIRE(bench.ready());
  bench.cluster.answer = [](const Request&) { return Answer::error(ErrorCode::unavailable); };
  constexpr std::size_t calls = 2000;
  for (std::size_t i = 0; i < calls; ++i) CHECK_FALSE(bench.get("k"));
  const auto& counters = bench.core.counters();
  CHECK(counters.retries <= 100 + calls / 10);
  CHECK(counters.retries >= 100);
  CHECK(counters.retries_denied > 1500);
  CHECK(bench.cluster.requests.size() == calls + counters.retries);
}

TEST_CASE("an answer that cannot be read is a failed try, and leaves a write in doubt") {
  Bench bench;
  REQUIRE(bench.ready());
  const auto wrong_kind = Answer::of(wire::ScanReply{});
  fail_first(bench, 1, wrong_kind);
  CHECK(bench.get("k"));
  CHECK(bench.core.counters().replies_malformed == 1);
  bench.cluster.requests.clear();
  bench.cluster.answer = [&](const Request&) { return Answer(wrong_kind); };
  CHECK(bench.put("k", "v").error().code == ErrorCode::unknown_outcome);
}

TEST_CASE("a put that has missed its window is sent again, however far the owner is ahead") {
  for (const std::uint64_t ahead_ms : {0UL, 3000UL, 3'600'000UL, 50 * 365 * 86'400'000UL}) {
    CAPTURE(ahead_ms);
    Bench bench;
    bench.cluster.answer = [&](const Request& request) {
      const auto in_time =
          check_window(request.put().not_after_ms, bench.cluster.clock_ms() + ahead_ms);
      return in_time ? Answer::of(wire::PutReply{})
                     : Answer::error(in_time.error().code, in_time.error().retry_after_ms);
    };
    CHECK(bench.put("k", "v"));
    if (ahead_ms > UINT32_MAX) continue;
    CHECK(bench.cluster.requests.size() == (ahead_ms == 0 ? 1 : 2));
    CHECK(bench.cluster.requests.back().put().not_after_ms <
          bench.cluster.clock_ms() + ahead_ms + 1100);
  }
}

TEST_CASE("a write replaces one in doubt only if asked to, and after that one's window") {
  Bench bench;
  fail_first(bench, 1, Answer::silence());
  const client::PutOptions hasty{.deadline = 100ms, .replaces_in_doubt = true};
  REQUIRE(bench.put("k", "v", hasty).error().code == ErrorCode::unknown_outcome);
  const auto& sent = bench.cluster.requests;
  const RequestId id = sent[0].put().id;
  const std::uint64_t not_after_ms = sent[0].put().not_after_ms;
  REQUIRE(bench.put("k", "plain"));
  REQUIRE(bench.put("other", "v", hasty));
  REQUIRE(bench.put("k", "v", hasty));  // the wait does not use up its deadline
  CHECK(bench.cluster.clock_ms() > not_after_ms + 1000);
  REQUIRE(bench.put("k", "next", hasty));
  REQUIRE(sent.size() == 5);
  for (std::size_t i = 1; i < sent.size(); ++i) {
    CHECK(sent[i].put().repeats_after_ms == (i == 3 ? not_after_ms : 0));
    CHECK((sent[i].put().id.high == id.high) == (i == 3));
  }
  CHECK(sent[3].put().id.low > id.low);
}

TEST_CASE("an equal write repeats one in doubt under its name, until a node cannot know") {
  Bench bench;
  bench.cluster.member_features = wire::own_features;
  const auto& sent = bench.cluster.requests;
  bench.cluster.answer = [&sent](const Request&) {
    if (sent.size() == 1) return Answer::silence();
    if (sent.size() > 2) return Answer::of(wire::PutReply{});
    return Answer::of(wire::ErrorReply{.code = ErrorCode::unknown_outcome,
                                       .reason = ErrorReason::not_repeatable});
  };
  const client::PutOptions hasty{.deadline = 100ms, .replaces_in_doubt = true};
  REQUIRE(bench.put("k", "v", hasty).error().code == ErrorCode::unknown_outcome);
  REQUIRE(bench.put("k", "v", hasty).error().reason == ErrorReason::not_repeatable);
  REQUIRE(bench.put("k", "v", hasty));
  REQUIRE(bench.put("k", "v", hasty));
  REQUIRE(bench.put("k", "v"));
  REQUIRE(sent.size() == 5);
  const wire::Put first = sent[0].put();
  CHECK((first.lane != 0 && first.id.high == WriteName::of(first).request_high()));
  for (std::size_t i = 1; i < sent.size(); ++i) {
    const wire::Put put = sent[i].put();
    CHECK((put.stamp == first.stamp) == (i < 3));
    CHECK((put.lane == first.lane) == (i < 3));
    CHECK((put.repeats_after_ms != 0) == (i < 3));
    CHECK(put.repetition == (i == 1 ? 1 : 0));
  }
  CHECK(sent[4].put().stamp == 0);
}

TEST_CASE("a repetition asks another owner if one cannot know, and is in doubt if none can") {
  for (const std::size_t refusals : {1U, 99U}) {
    Bench bench;
    bench.cluster.member_features = wire::own_features;
    const auto& sent = bench.cluster.requests;
    bench.cluster.answer = [&sent, refusals](const Request&) {
      if (sent.size() == 1) return Answer::silence();
      if (sent.size() > 1 + refusals) return Answer::of(wire::PutReply{});
      return Answer::of(
          wire::ErrorReply{.code = ErrorCode::unsure, .reason = ErrorReason::not_repeatable});
    };
    REQUIRE_FALSE(bench.put("k", "v", {.deadline = 100ms, .replaces_in_doubt = true}));
    const auto again = bench.put("k", "v", {.replaces_in_doubt = true});
    REQUIRE(sent.size() >= 3);
    CHECK((sent[2].node != sent[1].node && sent[2].put().repetition == 1));
    REQUIRE(again.has_value() == (refusals == 1));
    if (again) continue;
    CHECK(again.error().code == ErrorCode::unknown_outcome);
    CHECK(again.error().reason == ErrorReason::not_repeatable);
  }
}

TEST_CASE("a write that replaces one in doubt is not executed twice either") {
  Bench bench;
  bench.cluster.member_features = wire::own_features;
  fail_first(bench, 2, Answer::silence());
  const client::PutOptions hasty{.deadline = 100ms, .replaces_in_doubt = true};
  REQUIRE_FALSE(bench.put("k", "v", hasty));
  REQUIRE_FALSE(bench.put("k", "other", hasty));
  REQUIRE(bench.put("k", "other", hasty));
  const auto& sent = bench.cluster.requests;
  REQUIRE(sent.size() == 3);
  CHECK_FALSE(sent[1].put().is_retry);
  CHECK((sent[2].put().is_retry && sent[2].put().id == sent[1].put().id));
}

TEST_CASE("a replacement that was refused is sent as a replacement again") {
  Bench bench;
  bench.cluster.member_features = wire::own_features;
  const auto& sent = bench.cluster.requests;
  bench.cluster.answer = [&sent](const Request&) {
    if (sent.size() == 1) return Answer::silence();
    if (sent.size() > 2) return Answer::of(wire::PutReply{});
    return Answer::of(wire::ErrorReply{.code = ErrorCode::refused});
  };
  const client::PutOptions hasty{.deadline = 100ms, .replaces_in_doubt = true};
  REQUIRE_FALSE(bench.put("k", "v", hasty));
  REQUIRE(bench.put("k", "other", hasty).error().code == ErrorCode::refused);
  REQUIRE(bench.put("k", "other", hasty));
  REQUIRE(sent.size() == 3);
  CHECK_FALSE(sent[2].put().is_retry);
  CHECK((sent[2].put().repeats_after_ms != 0 && sent[2].put().repetition == 0));
}

TEST_CASE("an lww write is not repeated under a stamp that has proved to be far behind") {
  for (const std::uint32_t behind_ms : {0U, 5000U}) {
    Bench bench;
    EpochContents contents = bench.cluster.epoch->contents();
    contents.buckets[0].resolver = coterie::Resolver::lww;
    bench.cluster.epoch = std::make_shared<const Epoch>(*Epoch::make(std::move(contents)));
    bench.cluster.member_features = wire::own_features;
    const auto& sent = bench.cluster.requests;
    bench.cluster.answer = [&sent, behind_ms](const Request&) {
      if (sent.size() > 1 || behind_ms == 0) return Answer::silence();
      return Answer::of(wire::ErrorReply{.code = ErrorCode::expired, .retry_after_ms = behind_ms});
    };
    const auto put = bench.put("k", "v", {.deadline = 10s, .replaces_in_doubt = true});
    REQUIRE(put.error().code == ErrorCode::unknown_outcome);
    REQUIRE((sent[0].put().stamp != 0 && sent[0].put().lane == 0));
    CHECK((put.error().reason == ErrorReason::not_repeatable) == (behind_ms == 5000));
  }
}

TEST_CASE("a call ends with unknown_outcome exactly if it may have written") {
  using enum ErrorCode;
  struct Row {
    bool is_in_doubt;
    std::uint64_t change;
    ErrorCode last;
    ErrorCode told;
  };
  for (const Row& row : std::vector<Row>{
           {false, 0, io, unavailable},
           {false, 0, closed, unavailable},
           {false, 0, unknown_outcome, unavailable},
           {false, 0, expired, expired},
           {true, 0, too_large, unknown_outcome},
           // The owner of a register would have recognized an earlier attempt of a change.
           {true, 1, too_large, too_large},
           {true, 1, forbidden, unknown_outcome},
           {true, 1, expired, unknown_outcome},
           {true, 1, overloaded, unknown_outcome}}) {
    CAPTURE(name(row.last));
    client::Call call;
    call.is_in_doubt = row.is_in_doubt;
    call.change = row.change;
    CHECK(client::with_outcome(call, {.code = row.last, .message = "why"}).code == row.told);
  }
}

TEST_CASE("a write is repeated only at an owner, and a log-in only three times") {
  Bench bench;
  const Epoch& epoch = *bench.cluster.epoch;
  const Bucket& bucket = epoch.buckets().front();
  client::Call call;
  client::Write& write = call.request.emplace<client::WriteCall>().write;
  write.key = {.bucket = bucket.name, .partition_key = "k"};
  const client::TryFailure lost{.code = ErrorCode::closed, .was_sent = true};
  CHECK(client::next_try(call, lost, epoch) == NextTry::none);
  call.target.node = epoch.owners(client::partition_of(call.request, epoch, bucket.id)).front();
  CHECK(client::next_try(call, lost, epoch) == NextTry::same_node);

  const client::TryFailure denied{.code = ErrorCode::unauthenticated, .was_sent = false};
  call.tries = 2;
  CHECK(client::next_try(call, denied, epoch) == NextTry::anywhere);
  call.tries = 3;
  CHECK(client::next_try(call, denied, epoch) == NextTry::none);
}
