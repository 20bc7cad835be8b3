#include "node/registers/functions.h"

#include <doctest/doctest.h>

#include "base/limits.h"
#include "base/wire/batch.h"
#include "redis_formats/record_roles.h"

using namespace coterie;
using namespace coterie::registers;
using wire::Action;
using wire::Condition;

namespace {

constexpr WallTime now{std::chrono::milliseconds(10'000)};

struct Rig {
  Draft draft;

  explicit Rig(const Register& base = {}, std::uint64_t time_to_live = 0)
      : draft(base,
              {.roles = redis::record_roles, .now = now, .default_time_to_live_ms = time_to_live}) {
  }

  Result<wire::BatchReply> run(std::vector<wire::Step> steps) {
    const auto* batch = find_function("batch");
    const Bytes arguments = wire::encode(wire::Batch{.steps = std::move(steps)});
    CHECK(batch->only_reads(arguments) == wire::decode_batch(arguments)->only_reads());
    reply_ = batch->run(draft, arguments);
    if (!reply_) draft.undo();
    draft.finish();
    if (!reply_) return std::unexpected(reply_.error());
    return *wire::decode_batch_reply(*reply_);
  }
  [[nodiscard]] Bytes value(BytesView sort_key) {
    const auto entry = draft.get(sort_key);
    return Bytes(entry ? entry->value : "(absent)");
  }

 private:
  Result<Bytes> reply_;
};

}  // namespace

TEST_CASE("a batch changes several records, with one revision") {
  Rig rig;
  const auto reply = rig.run({{.sort_key = "a", .action = Action::put, .value = "1"},
                              {.sort_key = "b", .action = Action::put, .value = "2"}});
  CHECK(reply->is_applied);
  CHECK(reply->results[0].revision == 1);
  CHECK(reply->results[1].revision == 1);
  CHECK(rig.draft.revision() == 1);
  (void)rig.run({{.sort_key = "a", .action = Action::remove}});
  CHECK(rig.value("a") == "(absent)");
  CHECK(rig.value("b") == "2");
  CHECK(rig.draft.revision() == 2);
}

TEST_CASE("if one condition does not hold, nothing is changed") {
  Rig rig;
  (void)rig.run({{.sort_key = "a", .action = Action::put, .value = "1"}});
  const auto reply = rig.run(
      {{.sort_key = "b", .condition = Condition::absent, .action = Action::put, .value = "2"},
       {.sort_key = "a",
        .condition = Condition::value,
        .expected = "9",
        .action = Action::remove}});
  CHECK_FALSE(reply->is_applied);
  CHECK(reply->failed == 1);
  CHECK(reply->results[1].value == "1");
  CHECK(rig.value("b") == "(absent)");
  CHECK(rig.draft.revision() == 1);
}

TEST_CASE("conditions are judged by the record as it is") {
  Rig rig;
  (void)rig.run({{.sort_key = "a", .action = Action::put, .value = "1"}});
  const auto holds = [&](wire::Step step) { return rig.run({step})->is_applied; };
  CHECK(holds({.sort_key = "a", .condition = Condition::present}));
  CHECK_FALSE(holds({.sort_key = "a", .condition = Condition::absent}));
  CHECK(holds({.sort_key = "a", .condition = Condition::revision, .revision = 1}));
  CHECK_FALSE(holds({.sort_key = "a", .condition = Condition::revision, .revision = 2}));
  CHECK(holds({.sort_key = "a", .condition = Condition::value, .expected = "1"}));
  CHECK(holds({.sort_key = "z", .condition = Condition::absent}));
  CHECK(holds({.sort_key = "z", .condition = Condition::revision, .revision = 0}));
  CHECK_FALSE(holds({.sort_key = "z", .condition = Condition::value, .expected = ""}));
}

TEST_CASE("numbers are added, and what is no number is refused") {
  Rig rig;
  CHECK(rig.run({{.action = Action::add, .amount = 5}})->results[0].value == "5");
  CHECK(rig.run({{.action = Action::add, .amount = -7}})->results[0].value == "-2");
  (void)rig.run({{.sort_key = "text", .action = Action::put, .value = "12a"}});
  const auto wrong = rig.run({{.action = Action::put, .value = "lost?"},
                              {.sort_key = "text", .action = Action::add, .amount = 1}});
  CHECK(wrong.error().code == ErrorCode::invalid_argument);
  CHECK(rig.value("") == "-2");  // nothing of the batch was done
  (void)rig.run({{.action = Action::put, .value = "9223372036854775807"}});
  CHECK(rig.run({{.action = Action::add, .amount = 1}}).error().code ==
        ErrorCode::invalid_argument);
}

TEST_CASE("records expire, and keep their time when they are changed in place") {
  Rig rig({}, 500);
  CHECK(rig.run({{.action = Action::put, .value = "a"}})->results[0].expires_ms == 10'500);
  CHECK(rig.run({{.action = Action::append, .value = "b"}})->results[0].expires_ms == 10'500);
  CHECK(rig.value("") == "ab");
  CHECK(rig.run({{.action = Action::expire, .time_to_live_ms = 9}})->results[0].expires_ms ==
        10'009);
  CHECK(rig.run({{.action = Action::expire}})->results[0].expires_ms == 0);
  CHECK_FALSE(rig.run({{.sort_key = "z", .action = Action::expire}})->results[0].is_present);

  const Register old{.revision = 4, .entries = {{.revision = 2, .expires_ms = 10'000}}};
  Rig later(old);
  CHECK(later.value("") == "(absent)");
  CHECK(later.draft.is_changed());  // its deletion must be stored before anybody is told of it
  CHECK(later.draft.revision() == 5);
}

TEST_CASE("the records of one partition key have a limit") {
  Rig rig;
  const Bytes large(limits::register_bytes + 1, 'x');
  (void)rig.run({{.action = Action::put, .value = large}});
  CHECK(rig.draft.check_change(0).error().code == ErrorCode::too_large);
}

TEST_CASE("a range of records is read in pages") {
  Rig rig;
  (void)rig.run({{.sort_key = "a", .action = Action::put, .value = "1"},
                 {.sort_key = "b", .action = Action::put, .value = "2"},
                 {.sort_key = "c", .action = Action::put, .value = "3"}});
  const auto keys = [&](const wire::RangeRead& range) {
    const Bytes result = *find_function("range")->run(rig.draft, wire::encode(range));
    const auto reply = *wire::decode_range_reply(result);
    Bytes out;
    for (const auto& each : reply.records) out += each.sort_key;
    return out + (reply.has_more ? "+" : "");
  };
  CHECK(keys({}) == "abc");
  CHECK(keys({.from = "b"}) == "bc");
  CHECK(keys({.from = "a", .to = "c"}) == "ab");
  CHECK(keys({.records = 2}) == "ab+");
  CHECK(keys({.from = "x"}) == "");
}

TEST_CASE("malformed batches are refused") {
  const Bytes good = wire::encode(wire::Batch{.steps = {{.sort_key = "a", .value = "b"}}});
  CHECK(wire::decode_batch(good).has_value());
  for (std::size_t i = 0; i < good.size(); ++i) CHECK_FALSE(wire::decode_batch(good.substr(0, i)));
  CHECK(wire::decode_batch(
            wire::encode(wire::Batch{.steps = std::vector<wire::Step>(limits::batch_steps + 1)}))
            .error()
            .code == ErrorCode::too_large);
}

TEST_CASE("bounds include their ends, and an absent record counts as 0") {
  Rig rig;
  const auto adds = [&rig](std::int64_t amount, wire::Bounds bounds) {
    const Bytes encoded = wire::encode(bounds);
    return rig
        .run({{.sort_key = "n",
               .condition = Condition::bounds,
               .expected = encoded,
               .action = Action::add,
               .amount = amount}})
        .value()
        .is_applied;
  };
  CHECK_FALSE(adds(-1, {.at_least = 1}));
  CHECK_FALSE(adds(1, {.at_most = -1}));
  CHECK(rig.value("n") == "(absent)");
  CHECK(adds(10, {.at_least = 0, .at_most = 0}));
  CHECK_FALSE(adds(1, {.at_most = 9}));
  CHECK(adds(-11, {.at_least = 10}));
  CHECK(adds(INT64_MIN + 1, {.at_most = -1}));
  CHECK(adds(0, {}));
  CHECK(rig.value("n") == std::to_string(INT64_MIN));
}

TEST_CASE("a bound needs a number that no earlier step changes") {
  Rig rig;
  (void)rig.run({{.sort_key = "n", .action = Action::put, .value = "1"},
                 {.sort_key = "text", .action = Action::put, .value = "1.0"}});
  const Bytes one = wire::encode(wire::Bounds{.at_least = 1});
  const wire::Step take{.sort_key = "n",
                        .condition = Condition::bounds,
                        .expected = one,
                        .action = Action::add,
                        .amount = -1};
  const wire::Step of_text{.sort_key = "text", .condition = Condition::bounds, .expected = one};
  for (const auto& steps : std::vector<std::vector<wire::Step>>{
           {take, take}, {{.action = Action::clear}, take}, {take, of_text}}) {
    const auto reply = rig.run(steps);
    CHECK((!reply && reply.error().code == ErrorCode::invalid_argument));
  }
  CHECK(rig.run({{.sort_key = "n"}, {.sort_key = "text", .action = Action::remove}, take})
            ->is_applied);
  CHECK(rig.value("n") == "0");
  CHECK(wire::decode_bounds(wire::encode(wire::Bounds{2, 1})).error().code ==
        ErrorCode::invalid_argument);
  CHECK(wire::decode_bounds("1").error().code == ErrorCode::corrupt);
}
