#include "node/service/retry_rules.h"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::retry_rules_test {
namespace {

using namespace std::chrono_literals;
using enum ErrorCode;
using service::NextAttempt;

constexpr Instant now{1h};
constexpr WallTime wall{1000s};

/// What came before the attempt that has failed.
struct Past {
  unsigned tries = 1;
  bool may_have_run = false;
  Duration age{};
  std::optional<Duration> command_age = {};
  std::optional<Duration> window = {};  // the length of a window that has opened just now
  service::Repeat repeat = service::Repeat::anew;
  std::uint8_t repetition = 0;
};
struct Rule {
  std::string_view name;
  Error error;
  Past past;
  service::FailedAttempt failed;
  std::string_view expected;
};

Error with_pause(ErrorCode code, std::uint32_t ms) {
  return {.code = code, .retry_after_ms = ms};
}

Error rate_limit(std::uint32_t ms) {
  return {.code = overloaded, .retry_after_ms = ms, .reason = ErrorReason::rate_limited};
}

/// Returns the decision, and then each change of the state.
std::string outcome_of(Rule rule) {
  const Past& past = rule.past;
  service::RetryState state{.tries = past.tries,
                            .may_have_run = past.may_have_run,
                            .is_admitted = true,
                            .began = now - past.age};
  state.repeat = past.repeat;
  state.name.repetition = past.repetition;
  if (past.command_age) state.steps_began = now - *past.command_age;
  if (past.window) (void)state.window.open(now, wall, *past.window);
  rule.failed.now = now;
  rule.failed.turn_began = now - 1ms;
  const NextAttempt next = service::next_attempt(rule.error, state, rule.failed);

  std::string out = "at coordinator";
  if (next.when == NextAttempt::When::never) out = name(rule.error.code);
  if (next.when == NextAttempt::When::after_pause) out = std::to_string(next.pause / 1ms) + " ms";
  if (!rule.error.message.empty()) out += " (" + rule.error.message + ")";
  if (next.is_shortened) out += ", shortened";
  if (state.may_have_run && !past.may_have_run) out += ", in doubt";
  if (state.window.abandoned_ms() != 0) out += ", abandoned";
  if (state.name.repetition != past.repetition) out += ", repeated";
  if (!state.may_have_name) out += ", without name";
  if (!state.is_admitted) out += ", not admitted";
  if (state.began == rule.failed.turn_began) out += ", new time";
  return out;
}

void check_rules(const std::vector<Rule>& rules) {
  for (const Rule& rule : rules) {
    CAPTURE(std::string(rule.name));
    CHECK(outcome_of(rule) == std::string(rule.expected));
  }
}

TEST_CASE("retry rules: which errors are repeated") {
  check_rules({
      {"unavailable", {unavailable}, {}, {}, "2 ms"},
      {"overloaded", {overloaded}, {}, {}, "2 ms"},
      {"expired", {expired}, {}, {}, "2 ms"},
      {"not the owner", {not_owner}, {}, {}, "2 ms"},
      {"a final error", {invalid_argument}, {}, {}, "invalid_argument"},
      {"a full disk", {read_only}, {}, {}, "read_only"},
      {"full hints", {hints_full}, {}, {}, "hints_full"},
      {"a follower refuses",
       {not_owner},
       {.age = 1min},
       {.asked_follower = true},
       "at coordinator"},
      {"a follower fails", {unavailable}, {}, {.asked_follower = true}, "2 ms"},
      {"a new bucket", {unknown_bucket}, {}, {}, "2 ms"},
      {"a deleted bucket",
       {unknown_bucket},
       {},
       {.is_bucket_deleted = true},
       "unknown_bucket (the bucket was deleted, emptied, or replaced by a restore)"},
      {"another error in a deleted bucket", {overloaded}, {}, {.is_bucket_deleted = true}, "2 ms"},
  });
}

TEST_CASE("retry rules: pauses, and the end of the time") {
  check_rules({
      {"the pause doubles", {unavailable}, {.tries = 2}, {}, "4 ms"},
      {"the last doubling", {unavailable}, {.tries = 7}, {}, "128 ms"},
      {"the longest pause", {unavailable}, {.tries = 99}, {}, "128 ms"},
      {"the error asks for more", with_pause(overloaded, 50), {}, {}, "50 ms"},
      {"the error asks for less", with_pause(overloaded, 5), {.tries = 3}, {}, "8 ms"},
      {"a missed window", with_pause(expired, 900), {.window = 250ms}, {}, "2 ms"},
      {"no window to miss", with_pause(expired, 900), {}, {}, "900 ms"},
      {"not yet slow", {unavailable}, {.age = 1999ms}, {}, "2 ms"},
      {"slow", {unavailable}, {.age = 2s}, {}, "2 ms, shortened"},
      {"the last retry", {unavailable}, {.age = 9997ms}, {}, "2 ms, shortened"},
      {"no time for the pause", {unavailable}, {.age = 9998ms}, {}, "unavailable"},
      {"the caller has time", {unavailable}, {}, {.time_left = 3ms}, "2 ms"},
      {"the caller has no time", {unavailable}, {}, {.time_left = 2ms}, "unavailable"},
  });
}

TEST_CASE("retry rules: an attempt may have been executed") {
  const Past doubt{.may_have_run = true};
  check_rules({
      {"a put", {unknown_outcome}, {.window = 250ms}, {}, "252 ms, in doubt, abandoned"},
      {"a lost link", {closed}, {.window = 250ms}, {}, "252 ms, in doubt, abandoned"},
      {"a call", {unknown_outcome}, {.window = 2s}, {.is_apply = true}, "2 ms, in doubt"},
      {"a defect", {internal}, {}, {}, "unknown_outcome, in doubt"},
      {"a put that runs once", {io}, {.window = 2s}, {.runs_once = true}, "unknown_outcome"},
      {"such a put is refused", {unavailable}, {}, {.runs_once = true}, "2 ms"},
      {"a read", {internal}, {}, {.only_reads = true}, "2 ms"},
      {"a read ends", {unknown_outcome}, {.age = 10s}, {.only_reads = true}, "unavailable"},
      {"a refusal after a doubt", {unavailable}, doubt, {}, "2 ms"},
      {"a final error after a doubt", {refused}, doubt, {}, "unknown_outcome"},
      {"no time after a doubt", {overloaded}, doubt, {.time_left = 0ms}, "unknown_outcome"},
      {"too large after a doubt", {too_large}, doubt, {}, "too_large"},
  });
}

TEST_CASE("retry rules: all attempts of a put have one effect") {
  const Past named{.window = 250ms, .repeat = service::Repeat::by_name};
  const Past local{.window = 250ms, .repeat = service::Repeat::by_id};
  const Past again{
      .may_have_run = true, .window = 50ms, .repeat = service::Repeat::by_name, .repetition = 1};
  const Past last{.repeat = service::Repeat::by_name, .repetition = repetitions_most};
  const Error refusal{.code = refused, .reason = ErrorReason::not_repeatable};
  const Error doubt{.code = unknown_outcome, .reason = ErrorReason::not_repeatable};
  check_rules({
      {"with a name", {closed}, named, {}, "252 ms, in doubt, abandoned, repeated"},
      {"not executed", {unavailable}, named, {}, "2 ms"},
      {"a clock is behind", with_pause(expired, 900), again, {}, "2 ms"},
      {"a clock is far behind",
       with_pause(expired, 5000),
       again,
       {},
       "unknown_outcome (the write cannot be repeated safely, because this node's clock is "
       "behind)"},
      {"no number is left", {closed}, last, {}, "unknown_outcome"},
      {"with its id", {unknown_outcome}, local, {}, "2 ms, in doubt"},
      {"the name is refused", refusal, named, {}, "0 ms, without name"},
      {"the owner cannot know", doubt, named, {}, "unknown_outcome"},
  });
}

TEST_CASE("retry rules: a session may need the nodes that are lost") {
  const service::FailedAttempt lost{.may_need_lost_nodes = true};
  check_rules({
      {"the second try", {unavailable}, {.tries = 2}, lost, "4 ms"},
      {"the third try",
       {unavailable, "no"},
       {.tries = 3},
       lost,
       "unavailable (no; try another node)"},
      {"no node is lost", {unavailable}, {.tries = 3}, {}, "8 ms"},
      {"another error", {overloaded}, {.tries = 3}, lost, "8 ms"},
      {"a write in doubt", {unavailable}, {.tries = 3, .may_have_run = true}, lost, "8 ms"},
  });
}

TEST_CASE("retry rules: a rate limit refuses the request") {
  const service::FailedAttempt block{.is_for_block = true};
  check_rules({
      {"a first request", rate_limit(10), {}, {}, "overloaded, not admitted"},
      {"a write in doubt",
       rate_limit(10),
       {.may_have_run = true},
       {},
       "unknown_outcome, not admitted"},
      {"a later step", rate_limit(1000), {.command_age = 4s}, {}, "1000 ms, not admitted"},
      {"a step too late", rate_limit(1001), {.command_age = 4s}, {}, "overloaded, not admitted"},
      {"a block",
       rate_limit(9000),
       {.tries = 99, .age = 1min},
       block,
       "2000 ms, not admitted, new time"},
      {"a block's last tries", rate_limit(9000), {.tries = 100}, block, "9000 ms, not admitted"},
      {"a block ends",
       rate_limit(10),
       {.tries = 100, .age = 10s},
       block,
       "overloaded, not admitted"},
  });
}

}  // namespace
}  // namespace coterie::retry_rules_test
