#include "client/values.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/wire/merging_limits.h"
#include "tests/unit/client/fake_cluster.h"

namespace coterie::client_tests::values_test {

using client::ValueChange;
using client::ValueType;

namespace {

/// Also has the merging bucket "carts".
struct MergingBench : Bench {
  MergingBench() {
    EpochContents contents = cluster.epoch->contents();
    contents.buckets.push_back({.id = BucketId{2}, .name = "carts", .resolver = Resolver::merge});
    cluster.epoch = std::make_shared<const Epoch>(*Epoch::make(std::move(contents)));
  }
};

Result<client::PutResult> change_in(Bench& bench, const std::string& bucket,
                                    const ValueChange& change,
                                    const client::PutOptions& options = {}) {
  std::optional<Result<client::PutResult>> out;
  bench.core.write(change.of({bucket, "k"}), options,
                   [&](auto result) { out = std::move(result); });
  REQUIRE(bench.time.run_until([&out] { return out.has_value(); }));
  return std::move(*out);
}

Answer with_outcomes(const std::vector<merging::Outcome>& outcomes) {
  Bytes encoded;
  for (const auto& outcome : outcomes) merging::append(encoded, outcome);
  return Answer::of(wire::PutReply{.siblings = 1, .outcomes = encoded});
}

/// The last answer is repeated.
void answer_in_turn(Bench& bench, std::vector<Answer> answers) {
  bench.cluster.answer = [&bench, answers = std::move(answers)](const Request&) {
    return answers[std::min(bench.cluster.requests.size(), answers.size()) - 1];
  };
}

}  // namespace

TEST_CASE("values of each type survive their encoding, and typed reads check the type") {
  const client::TypedValue set{
      .type = ValueType::set, .members = {"", "a", "\xff"}, .expires_ms = 7};
  const client::TypedValue map{.type = ValueType::map, .fields = {{"n", INT64_MIN}, {"t", "5"}}};
  const client::TypedValue counter{.type = ValueType::counter, .count = INT64_MAX};
  for (const auto& value : {set, map, counter, client::TypedValue{.text = "hi"}}) {
    CHECK(*client::decode_value(client::encode_value(value)) == value);
  }
  const client::GetResult read{.siblings = {client::encode_value(set)}};
  CHECK(*client::members_of(read.siblings) == set.members);
  CHECK(client::fields_of(read.siblings).error().message == "the key holds a set, not a map");
  CHECK(read.one_value().error().code == ErrorCode::wrong_type);
  CHECK(read.one_value_or("").error().code == ErrorCode::wrong_type);
  CHECK(read.value() == nullptr);
  using Siblings = std::vector<client::Sibling>;
  CHECK(*client::one_value(Siblings{client::encode_value(counter)}) == "9223372036854775807");
  CHECK(*client::count_of({}) == 0);
  CHECK(*client::count_of(Siblings{{.value = "-4"}}) == -4);
  CHECK(client::count_of(Siblings{{.value = "four"}}).error().code == ErrorCode::wrong_type);
  CHECK(client::count_of(Siblings(2)).error().code == ErrorCode::too_many_siblings);
  CHECK_FALSE(client::decode_value({.value = "\x05z", .type = ValueType::set}));
}

TEST_CASE("a change carries its operations, context and quorum, and returns its outcomes") {
  MergingBench bench;
  const wire::SiblingView map{
      .value = "", .timestamp = {}, .expires_ms = 9, .type = ValueType::map};
  answer_in_turn(bench, {with_outcomes({{.number = -3}, {.number = 1, .value = map}})});
  const auto context = client::Context::from_bytes("seen");
  const auto done = change_in(
      bench, "carts", ValueChange().add_to_field("tea", -3).only_seen(context).read(), {.r = {1}});
  REQUIRE(done);
  CHECK(done->outcomes.at(0).number == -3);
  CHECK(done->outcomes.at(1).value == client::Sibling{.expires_ms = 9, .type = ValueType::map});
  const wire::Put put = bench.cluster.requests.at(0).put();
  CHECK((put.is_change && !put.is_retry && put.context == "seen" && put.r.count == 1));
  CHECK(*merging::decode_change(put.value) ==
        merging::Change{
            .operations = {{.verb = merging::Verb::add_to_field, .name = "tea", .number = -3}, {}},
            .only_seen = true});
}

TEST_CASE("a write with a precheck goes to the first owner that knows it, and never runs twice") {
  for (const std::size_t old_owners : {0U, 1U, 2U}) {
    MergingBench bench;
    CAPTURE(old_owners);
    const auto owners = bench.owners("k");
    for (std::size_t i = 0; i < old_owners; ++i) bench.cluster.is_old[owners[i]] = true;
    answer_in_turn(bench, {Answer::hang_up(), Answer::of(wire::PutReply{})});
    const auto put = bench.put("k", "v", {.precheck = client::Precheck::absent});
    const auto& sent = bench.cluster.requests;
    if (old_owners == owners.size()) {
      CHECK((!put && put.error().code == ErrorCode::unsupported_version && sent.empty()));
      continue;
    }
    REQUIRE((put && sent.size() == 2));
    CHECK((sent[0].node == owners[old_owners] && sent[1].node == sent[0].node));
    CHECK((sent[0].put().precheck == wire::Precheck::absent && !sent[0].put().is_retry));
    CHECK((sent[1].put().is_retry && sent[1].put().id == sent[0].put().id));
  }
}

TEST_CASE("the client refuses a change that could do harm, and sends nothing") {
  MergingBench bench;
  const auto code = [&](const char* bucket, const ValueChange& change, bool replaces = false) {
    return change_in(bench, bucket, change, {.replaces_in_doubt = replaces}).error().code;
  };
  CHECK(code("words", ValueChange().add(1)) == ErrorCode::invalid_argument);
  CHECK(code("carts", ValueChange()) == ErrorCode::invalid_argument);
  CHECK(code("carts", ValueChange().add(1), true) == ErrorCode::invalid_argument);
  ValueChange huge;
  for (std::size_t i = 0; i <= limits::merging_operations; ++i) huge.persist();
  CHECK(code("carts", huge) == ErrorCode::too_large);
  CHECK(bench.cluster.requests.empty());
  answer_in_turn(bench, {with_outcomes({{}})});
  CHECK(change_in(bench, "carts", ValueChange().set_text("t"), {.replaces_in_doubt = true}));
}

TEST_CASE("a change is marked as a retry from its first attempt in doubt, and keeps id and node") {
  MergingBench bench;
  answer_in_turn(bench, {Answer::error(ErrorCode::unavailable), Answer::hang_up(),
                         Answer::error(ErrorCode::overloaded), with_outcomes({{.number = 5}})});
  REQUIRE(change_in(bench, "carts", ValueChange().add(1)));
  const auto& sent = bench.cluster.requests;
  REQUIRE(sent.size() == 4);
  for (std::size_t i = 1; i < sent.size(); ++i) {
    CHECK(sent[i].put().is_retry == (i > 1));
    CHECK(sent[i].put().id == sent[0].put().id);
    CHECK(sent[i].node == sent[1].node);
  }
}

TEST_CASE("a refusal of a change is final, unless an earlier attempt is in doubt") {
  const auto error_after = [](std::vector<Answer> answers) {
    MergingBench bench;
    answer_in_turn(bench, std::move(answers));
    return change_in(bench, "carts", ValueChange().add(1)).error().code;
  };
  const Answer overflow = Answer::error(ErrorCode::overflow);
  CHECK(error_after({overflow}) == ErrorCode::overflow);
  CHECK(error_after({Answer::hang_up(), overflow}) == ErrorCode::unknown_outcome);
  CHECK(error_after({with_outcomes({})}) == ErrorCode::unknown_outcome);
}

TEST_CASE("a get keeps the type of a value, and its resolver writes nothing") {
  MergingBench bench;
  const wire::SiblingView set{.value = "\x01z", .timestamp = {}, .type = ValueType::set};
  answer_in_turn(bench, {Answer::of(wire::GetReply{.siblings = {set}})});
  const auto read = bench.get("k", {.resolver = client::keep_newest});
  CHECK(*client::members_of(read->siblings) == client::SetMembers{"z"});
  CHECK(bench.cluster.requests.size() == 1);
}

}  // namespace coterie::client_tests::values_test
