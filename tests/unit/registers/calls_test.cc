#include "node/registers/calls.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

#include "base/limits.h"
#include "base/wire/batch.h"
#include "base/wire/error_texts.h"
#include "node/registers/outcomes.h"
#include "redis_formats/record_roles.h"

namespace coterie::registers::calls_test {
namespace {

Call addition(std::uint64_t client) {
  wire::Batch batch;
  batch.steps.push_back({.action = wire::Action::add, .amount = 1});
  return {.request = client,
          .function = find_function("batch"),
          .arguments = wire::encode(batch),
          .id = {.high = client, .low = 1}};
}

Call goodbye(std::uint64_t client) {
  return {.function = find_function(goodbye_function), .id = {.high = client, .low = 2}};
}

/// Runs one call in a round of its own.
Answer run(Draft& draft, Call call) {
  Calls calls;
  calls.add(std::move(call));
  calls.begin_round();
  (void)calls.run(draft);
  return calls.end_round().at(0);
}

Register full_register() {
  Register full;
  for (std::uint64_t id = 1; id <= limits::register_clients; ++id) {
    full.clients.push_back({.id = id});
  }
  return full;
}

constexpr std::uint64_t newcomer = 5000;

}  // namespace

TEST_CASE("a client that has ended makes room in a full register") {
  Draft draft(full_register(), {.roles = redis::record_roles});
  CHECK(run(draft, addition(newcomer)).result.error().code == ErrorCode::overloaded);
  CHECK(run(draft, goodbye(newcomer)).result);
  CHECK_FALSE(draft.is_changed());
  CHECK(run(draft, goodbye(7)).result);
  CHECK(draft.is_changed());
  CHECK(draft.revision() == 0);
  CHECK(run(draft, addition(7)).result.error().code == ErrorCode::closed);
  CHECK(run(draft, addition(newcomer)).result);
  CHECK_FALSE(run(draft, addition(newcomer + 1)).result);
}

TEST_CASE("a client is not forgotten if a node has sent its change twice") {
  for (const bool has_first_run : {false, true}) {
    Draft draft({}, {.roles = redis::record_roles});
    if (has_first_run) REQUIRE(run(draft, addition(newcomer)).result);
    Call again = addition(newcomer);
    again.was_sent_again = true;
    const Answer answer = run(draft, again);
    REQUIRE(run(draft, goodbye(newcomer)).result);
    const Answer late = run(draft, addition(newcomer));
    REQUIRE(late.result);
    CHECK(*late.result == *answer.result);
    CHECK(decode_register("key", encode_register("key", draft.close({.counter = 1}))));
  }
}

TEST_CASE("a register keeps only a few clients that have ended") {
  Draft draft({}, {.roles = redis::record_roles});
  for (std::uint64_t client = 1; client <= 2 * limits::register_ended_clients; ++client) {
    REQUIRE(run(draft, addition(client)).result);
    REQUIRE(run(draft, goodbye(client)).result);
  }
  const Bytes stored = encode_register("key", draft.close({.counter = 1}));
  CHECK(decode_register("key", stored)->clients.size() == limits::register_ended_clients);
}

TEST_CASE("a full register calls an outcome unknown only if it has proposed the change") {
  Draft full(full_register(), {.roles = redis::record_roles});
  Call retry = addition(newcomer);
  retry.is_retry = true;
  CHECK(run(full, retry).result.error().code == ErrorCode::overloaded);

  // The first round is proposed and lost. The second one finds the register full.
  for (const bool had_room : {false, true}) {
    Calls calls;
    calls.add(addition(newcomer));
    Draft first(had_room ? Register{} : full_register(), {.roles = redis::record_roles});
    calls.begin_round();
    (void)calls.run(first);
    calls.on_proposed();
    calls.begin_round();
    (void)calls.run(full);
    CHECK(calls.end_round().at(0).result.error().code ==
          (had_room ? ErrorCode::unknown_outcome : ErrorCode::overloaded));
  }
}

TEST_CASE("a call that exceeded a limit runs again only if the register has changed") {
  static int runs;
  runs = 0;
  const Function too_long{.name = "too long",
                          .run = [](Draft& draft, BytesView) -> Result<Bytes> {
                            ++runs;
                            (void)draft.get("key");
                            return fail(ErrorCode::too_large, "too long");
                          },
                          .only_reads = nullptr};
  Calls calls;
  calls.add({.request = 1, .function = &too_long, .id = {1, 1}, .is_retry = true});
  calls.begin_round();
  const auto run_on = [&calls](Register contents) {
    Draft draft(std::move(contents), {.roles = redis::record_roles, .key = "key"});
    return calls.run(draft);
  };

  // A run that lacked a page says nothing about the limit.
  run_on({.revision = 5, .height = 1, .links = {{.page = {1, 1}, .records = 1}}});
  run_on({.revision = 5});
  CHECK(runs == 2);
  CHECK(run_on({.revision = 5}));  // the register still has to remember the answer
  CHECK(runs == 2);
  run_on({.revision = 6});
  CHECK(runs == 3);
  CHECK(calls.end_round().at(0).result.error().message == "too long");
}

TEST_CASE("the answers of later changes leave room for a client's oldest change") {
  std::vector<RegisterClient> clients;
  Outcomes outcomes(clients, 0);
  const Bytes large(limits::register_outcome_bytes, 'x');
  outcomes.remember({.high = 1, .low = 7}, 1, large);
  outcomes.forget(1, 4);
  CHECK(outcomes.has_room({.high = 1, .low = 5}));
  CHECK(!outcomes.has_room({.high = 1, .low = 6}));
  CHECK(!outcomes.has_room({.high = 2, .low = 1}));
  outcomes.remember({.high = 1, .low = 8}, 2, large);
  CHECK(!outcomes.has_room({.high = 1, .low = 5}));
}

TEST_CASE("a stored error keeps its reason") {
  std::vector<RegisterClient> clients;
  Outcomes outcomes(clients, 0);
  const RequestId id{.high = 1, .low = 1};
  outcomes.remember(id, 1, std::unexpected(wire::error_with(ErrorReason::bucket_full, "carts")));
  const auto found = outcomes.find(id);
  REQUIRE(found);
  REQUIRE_FALSE(found->result);
  CHECK(is_bucket_full(found->result.error()));
}

}  // namespace coterie::registers::calls_test
