#include "node/replica/attempts.h"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <vector>

#include "base/limits.h"
#include "base/wire/merging.h"
#include "base/wire/write_names.h"
#include "node/replica/mint.h"
#include "node/replica/purge.h"
#include "storage/merging/values.h"
#include "storage/records/attempt_traces.h"
#include "storage/records/key.h"
#include "storage/records/versions.h"

namespace coterie::attempts_test {

using replica::Attempt;
using replica::MintRequest;

namespace {

const Bytes key = encode_key({.bucket = BucketId{1}, .partition_key = "k"}).value();

// The write begins at `began_ms`. Its first attempt has a window, and is repeated after it.
constexpr std::uint64_t began_ms = 1'000'000;
constexpr std::uint64_t window_end_ms = began_ms + 250;
constexpr std::uint64_t repeated_ms = began_ms + 300;
constexpr std::uint64_t stamp = began_ms << 16;

WallTime wall_at(std::uint64_t ms) {
  return WallTime(std::chrono::milliseconds(ms));
}

MintRequest first_of(Resolver resolver, std::uint64_t lane = 77) {
  const WriteName name{.stamp = stamp, .lane = resolver == Resolver::lww ? 0 : lane};
  return {.id = {name.request_high(), 1},
          .value = "tea",
          .resolver = resolver,
          .now = wall_at(began_ms),
          .not_after_ms = window_end_ms,
          .name = name};
}

MintRequest repetition_of(MintRequest request) {
  ++request.id.low;
  ++request.name.repetition;
  request.now = wall_at(repeated_ms);
  request.not_after_ms = repeated_ms + 250;
  request.repeats_after_ms = window_end_ms;
  return request;
}

Result<Attempt> judge(const Record& before, const MintRequest& request) {
  return replica::judge_attempt(before, request, {request.name.stamp});
}

bool is_unrepeatable(const Result<Attempt>& attempt, ErrorCode code) {
  return !attempt && attempt.error().code == code &&
         attempt.error().reason == ErrorReason::not_repeatable;
}

/// Returns an lww record with the value of another write.
Record written_at(std::uint64_t ms) {
  const Sibling write{.dot = {ActorId{9}, 1}, .timestamp = {ms << 16 | 1}, .value = "other"};
  return put({}, {}, write, Resolver::lww);
}

/// One owner's copy of the key.
struct Owner {
  Owner(Resolver of_bucket, std::uint64_t actor)
      : resolver(of_bucket),
        copy(PartitionId{0}, ActorId{actor}, ConfigurationNumber{1}, Generation{0}) {}

  /// Returns the context of the reply.
  Bytes write(MintRequest request) {
    request.resolver = resolver;
    const auto minted = replica::mint(copy, clock, key, bytes, request);
    REQUIRE(minted);
    bytes = minted->record;
    return minted->context;
  }
  void change(const merging::Operation& operation, MintRequest request) {
    const Bytes encoded = merging::encode(merging::Change{.operations = {operation}});
    request.value = encoded;
    request.is_change = true;
    write(request);
  }
  void take(const Owner& other) {
    bytes = encode_record(key, sync(record(), other.record(), resolver));
  }
  /// Returns Purged::forgotten, or nullopt if the record needs no purge.
  std::optional<Timestamp> purge(std::uint64_t now_ms) {
    const auto due = replica::purge_for(record(), resolver, wall_at(now_ms));
    if (!due) return std::nullopt;
    const auto done = replica::purge({.key = key, .digest = due->digest, .what = due->what}, bytes,
                                     resolver, wall_at(now_ms), Generation{1}, 0, true);
    REQUIRE(done);
    bytes = done->record;
    if (done->outcome == replica::PurgeOutcome::erase) bytes.reset();
    return done->forgotten;
  }

  [[nodiscard]] Record record() const {
    return bytes ? decode_record(key, *bytes).value() : Record();
  }
  [[nodiscard]] Bytes context() const {
    return encode_context(key, {seen_by_reader(record()), greatest_timestamp(record())});
  }
  /// Returns the text in a merging bucket, and when it expires, counted from `began_ms`.
  [[nodiscard]] std::string text() const {
    Bytes room;
    const auto shown = merging::shown_value(record(), repeated_ms + 100, room);
    if (shown.empty()) return "none";
    const std::uint64_t end_ms = shown.front().expires_ms;
    return std::string(shown.front().value) +
           (end_ms == 0 ? "" : " until " + std::to_string(end_ms - began_ms));
  }

  Resolver resolver;
  replica::PartitionCopy copy;
  HybridClock clock;
  std::optional<Bytes> bytes;
};

/// Two owners of a merging bucket. The first attempt runs at `a`, and the repetition at `b`.
struct TwoOwners {
  void set_at_both(std::uint64_t time_to_live_ms) {
    MintRequest request = first_of(Resolver::merge);
    request.time_to_live_ms = time_to_live_ms;
    a.write(request);
    b.write(repetition_of(request));
  }
  std::string merged() {
    a.take(b);
    b.take(a);
    CHECK(a.bytes == b.bytes);
    return a.text();
  }

  Owner a{Resolver::merge, 1};
  Owner b{Resolver::merge, 2};
  MintRequest later{.now = wall_at(repeated_ms + 10)};
};

}  // namespace

TEST_CASE("a repeated text expires when its first attempt says") {
  TwoOwners owners;
  owners.set_at_both(5000);
  CHECK(owners.b.text() == "tea until 5300");
  CHECK(owners.merged() == "tea until 5000");
}

TEST_CASE("a text that has expired does not come back with its repetition") {
  TwoOwners owners;
  owners.set_at_both(200);
  CHECK(owners.merged() == "none");
}

TEST_CASE("a change of either attempt's text or expiry holds for both attempts") {
  for (const bool is_at_first : {true, false}) {
    CAPTURE(is_at_first);
    const auto after = [is_at_first](const merging::Operation& operation) {
      TwoOwners owners;
      owners.set_at_both(5000);
      (is_at_first ? owners.a : owners.b).change(operation, owners.later);
      return owners.merged();
    };
    CHECK(after({.verb = merging::Verb::remove_key}) == "none");
    CHECK(after({.verb = merging::Verb::persist}) == "tea");
    CHECK(after({.verb = merging::Verb::expire_in, .number = 9000}) == "tea until 9310");
    CHECK(after({.verb = merging::Verb::set_text, .text = "milk"}) ==
          (is_at_first ? "milk until 5000" : "milk until 5300"));
  }
}

TEST_CASE("a later expiry outranks that of a first attempt at an owner whose clock is ahead") {
  TwoOwners owners;
  MintRequest request = first_of(Resolver::merge);
  request.time_to_live_ms = 5000;
  MintRequest repetition = repetition_of(request);
  request.now = wall_at(window_end_ms);
  repetition.now = owners.later.now = wall_at(began_ms + 100);
  owners.a.write(request);
  owners.b.write(repetition);
  owners.b.change({.verb = merging::Verb::persist}, owners.later);
  CHECK(owners.merged() == "tea");
}

TEST_CASE("a repeated delete or expiry spares a text that has come after its first attempt") {
  for (const merging::Operation& operation :
       {merging::Operation{.verb = merging::Verb::remove_key},
        merging::Operation{.verb = merging::Verb::expire_in, .number = 5000}}) {
    TwoOwners owners;
    owners.a.write({.value = "tea", .now = wall_at(began_ms - 10)});
    owners.a.change(operation, first_of(Resolver::merge));
    owners.b.take(owners.a);
    owners.b.write({.value = "milk", .now = wall_at(began_ms + 10)});
    owners.b.change(operation, repetition_of(first_of(Resolver::merge)));
    CHECK(owners.merged() == "milk");
  }
}

TEST_CASE("a first attempt that has found no key leaves the change to its repetition") {
  TwoOwners owners;
  const merging::Operation expire{.verb = merging::Verb::expire_in, .number = 5000};
  owners.b.write({.value = "tea", .now = wall_at(began_ms - 10)});
  owners.a.change(expire, first_of(Resolver::merge));
  owners.b.change(expire, repetition_of(first_of(Resolver::merge)));
  CHECK(owners.merged() == "tea until 5300");
}

TEST_CASE("a repetition with a rough stamp does not yield to a value that may be older") {
  MintRequest request = repetition_of(first_of(Resolver::lww));
  CHECK(judge(written_at(began_ms + 1000), request) == Attempt::done);
  request.name.is_rough = true;
  CHECK(judge(written_at(began_ms - 1), request) == Attempt::repetition);
  CHECK(is_unrepeatable(judge(written_at(began_ms + 1000), request), ErrorCode::unknown_outcome));
  CHECK(judge(written_at(began_ms + 1001), request) == Attempt::done);
  Record own = written_at(began_ms + 1000);
  own.siblings[0].request = first_of(Resolver::lww).id;
  CHECK(judge(own, request) == Attempt::done);
}

TEST_CASE("a repetition does not yield to a value that is far ahead") {
  const MintRequest request = repetition_of(first_of(Resolver::lww));
  CHECK(judge(written_at(repeated_ms + 1000), request) == Attempt::done);
  CHECK(
      is_unrepeatable(judge(written_at(repeated_ms + 1001), request), ErrorCode::unknown_outcome));
}

TEST_CASE("an attempt whose stamp is far ahead is not executed") {
  for (const Resolver resolver : {Resolver::lww, Resolver::siblings, Resolver::merge}) {
    MintRequest first = first_of(resolver);
    MintRequest repetition = repetition_of(first);
    first.now = repetition.now = wall_at(began_ms - 1000);
    CHECK(judge({}, first) == Attempt::first);
    CHECK(judge({}, repetition) == Attempt::repetition);
    first.now = repetition.now = wall_at(began_ms - 1001);
    CHECK(is_unrepeatable(judge({}, first), ErrorCode::refused));
    CHECK(is_unrepeatable(judge({}, repetition), ErrorCode::unknown_outcome));
  }
}

TEST_CASE("a crowded context takes no further lane, except for a repetition") {
  Record record;
  const auto add_lane = [&record](std::uint64_t lane) {
    record.context.add(trace_of_first({.stamp = stamp - stamp_step, .lane = lane}));
  };
  for (std::uint64_t lane = 1; lane < limits::traces_a_record; ++lane) add_lane(lane);
  const MintRequest further = first_of(Resolver::siblings, 1000);
  CHECK(judge(record, further) == Attempt::first);
  add_lane(limits::traces_a_record);
  CHECK(is_unrepeatable(judge(record, further), ErrorCode::refused));
  CHECK(judge(record, repetition_of(further)) == Attempt::repetition);
  CHECK(judge(record, first_of(Resolver::siblings, 1)) == Attempt::first);
  CHECK(judge(record, first_of(Resolver::lww)) == Attempt::first);
}

TEST_CASE("a malformed name is refused") {
  std::vector<MintRequest> requests(7, repetition_of(first_of(Resolver::siblings)));
  REQUIRE(judge({}, requests[0]) == Attempt::repetition);
  requests[0].name.stamp += 1;
  requests[1].name.stamp = trace_bit;
  requests[2].name.repetition = repetitions_most + 1;
  requests[3].name.lane = 0;
  requests[4].resolver = Resolver::lww;
  requests[5].repeats_after_ms = 0;
  requests[6].repeats_after_ms = trace_bit >> 16;
  for (const MintRequest& request : requests) {
    const auto attempt = judge({}, request);
    REQUIRE_FALSE(attempt);
    CHECK(attempt.error().code == ErrorCode::invalid_argument);
  }
}

TEST_CASE("the reply to a repetition has room for a context of the greatest size") {
  VersionVector::Entries entries;
  for (std::uint64_t i = 0; i < limits::context_actors; ++i)
    entries.push_back({ActorId{100 + i}, 1});
  const Bytes context = encode_context(key, {.seen = VersionVector::from_sorted(entries).value()});
  for (const Resolver resolver : {Resolver::lww, Resolver::siblings, Resolver::merge}) {
    Owner owner(resolver, 1);
    owner.write(first_of(resolver));
    MintRequest repetition = repetition_of(first_of(resolver));
    repetition.context = context;
    CHECK(decode_context(key, owner.write(repetition)));
  }
}

TEST_CASE("a purge trims many traces, and says which stamps it has forgotten") {
  Owner owner(Resolver::siblings, 1);
  const auto replace = [&owner](std::uint64_t lane) {
    const Bytes context = owner.context();
    MintRequest request = first_of(Resolver::siblings, lane);
    request.context = context;
    owner.write(request);
  };
  const std::uint64_t last = limits::dead_traces_a_record + 1;
  for (std::uint64_t lane = 1; lane < last; ++lane) replace(lane);
  CHECK(count_traces(seen_by_reader(owner.record())) == 1);
  CHECK_FALSE(owner.purge(repeated_ms));
  replace(last);
  const Timestamp forgotten = owner.purge(repeated_ms).value_or(Timestamp());
  CHECK(count_traces(owner.record().context) == 0);

  const auto repeat = [&](std::uint64_t lane, std::uint64_t its_stamp) {
    MintRequest request = repetition_of(first_of(Resolver::siblings, lane));
    request.name.stamp = its_stamp;
    request.forgotten = forgotten;
    return judge(owner.record(), request);
  };
  CHECK(repeat(last, stamp) == Attempt::done);  // its value is still there
  CHECK(is_unrepeatable(repeat(1, stamp), ErrorCode::unsure));
  CHECK(repeat(1, stamp + stamp_step) == Attempt::repetition);
}

TEST_CASE("a purge erases a deleted repetition only after the window of the first attempt") {
  for (const Resolver resolver : {Resolver::lww, Resolver::siblings, Resolver::merge}) {
    Owner owner(resolver, 1);
    MintRequest repetition = repetition_of(first_of(resolver));
    repetition.now = wall_at(began_ms);
    const Bytes context = owner.write(repetition);
    owner.write({.context = context, .is_delete = true, .now = wall_at(began_ms)});
    CHECK_FALSE(owner.purge(window_end_ms));
    CHECK(owner.purge(window_end_ms + 1).value_or(Timestamp()).value >= stamp);
    CHECK_FALSE(owner.bytes);
  }
}

}  // namespace coterie::attempts_test
