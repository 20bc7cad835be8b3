#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <string>

#include "base/limits.h"
#include "base/random.h"
#include "base/wire/backup.h"
#include "base/wire/merging_limits.h"
#include "node/replica/merge.h"
#include "node/replica/mint.h"
#include "node/replica/purge.h"
#include "storage/merging/values.h"
#include "storage/records/key.h"
#include "storage/records/versions.h"

namespace coterie::merging_test {

using namespace coterie::merging;
using namespace std::chrono_literals;

namespace {

const Bytes key = encode_key({.bucket = BucketId{1}, .partition_key = "k"}).value();

Operation add(std::int64_t amount) {
  return {.verb = Verb::add, .number = amount};
}
Operation member(BytesView name) {
  return {.verb = Verb::add_member, .name = name};
}
Operation no_member(BytesView name) {
  return {.verb = Verb::remove_member, .name = name};
}
Operation text(BytesView value) {
  return {.verb = Verb::set_text, .text = value};
}
Operation add_to(BytesView name, std::int64_t amount) {
  return {.verb = Verb::add_to_field, .name = name, .number = amount};
}
Operation expire_in(std::int64_t ms, std::uint8_t conditions = 0) {
  return {.verb = Verb::expire_in, .number = ms, .conditions = conditions};
}
constexpr Operation remove_key{.verb = Verb::remove_key};

std::string in_words(const wire::SiblingView& value) {
  std::string out(name_of(value.type));
  if (value.type == ValueType::set) {
    const auto members = decode_set(value.value).value();
    for (const BytesView name : members) out.append(" ").append(name);
  } else if (value.type == ValueType::map) {
    const auto fields = decode_map(value.value).value();
    for (const Field& field : fields) {
      out.append(" ").append(field.name).append(field.is_counter ? "#" : "=").append(field.value);
    }
  } else {
    out.append(" ").append(value.value);
  }
  return out;
}

/// One owner's copy of the key.
struct Owner {
  explicit Owner(std::uint64_t actor = 7)
      : copy(PartitionId{0}, ActorId{actor}, ConfigurationNumber{1}, Generation{0}) {}

  Result<replica::Minted> write(replica::MintRequest request) {
    request.resolver = Resolver::merge;
    request.now = now;
    auto minted = replica::mint(copy, clock, key, bytes, request);
    if (minted) bytes = minted->record;
    return minted;
  }
  /// Returns the number of the last outcome.
  Result<std::int64_t> change(std::vector<Operation> operations,
                              replica::MintRequest request = {}) {
    const Bytes encoded =
        encode(Change{.operations = std::move(operations), .only_seen = !request.context.empty()});
    request.value = encoded;
    request.is_change = true;
    const auto minted = write(request);
    if (!minted) return std::unexpected(minted.error());
    return decode_outcomes(minted->outcomes).value().back().number;
  }
  void take(const Owner& other) {
    if (!other.bytes) return;
    const auto merged = replica::merge(copy, key, bytes, *other.bytes, {Resolver::merge}).value();
    if (merged.outcome == replica::MergeOutcome::take_incoming) bytes = other.bytes;
    if (merged.outcome == replica::MergeOutcome::take_merged) bytes = merged.record;
  }
  /// Runs one round of a purge, as if all owners had this record. Returns what it has done.
  std::optional<wire::Purging> purge() {
    const auto due = bytes ? replica::purge_for(record(), Resolver::merge, now) : std::nullopt;
    if (!due) return std::nullopt;
    const auto done = replica::purge({.key = key, .digest = due->digest, .what = due->what}, bytes,
                                     Resolver::merge, now, Generation{++rounds}, 0, true);
    REQUIRE(done->outcome != replica::PurgeOutcome::unchanged);
    bytes = done->record;
    if (done->outcome == replica::PurgeOutcome::erase) bytes.reset();
    return due->what;
  }
  void restart() { copy.redraw(ActorId{copy.actor().value + 1000}); }

  [[nodiscard]] Record record() const { return decode_record(key, *bytes).value(); }
  [[nodiscard]] Bytes context() const { return encode_context(key, {.seen = record().context}); }
  [[nodiscard]] std::uint64_t now_ms() const {
    return static_cast<std::uint64_t>(now.time_since_epoch().count());
  }
  [[nodiscard]] std::string value() const {
    Bytes room;
    const auto shown = bytes ? shown_value(record(), now_ms(), room) : wire::SiblingViews();
    return shown.empty() ? "none" : in_words(shown.front());
  }
  [[nodiscard]] std::uint64_t time_to_live_ms() const {
    Bytes room;
    const std::uint64_t end = shown_value(record(), now_ms(), room).front().expires_ms;
    return end == 0 ? 0 : end - now_ms();
  }

  replica::PartitionCopy copy;
  HybridClock clock;
  WallTime now{1000s};
  std::optional<Bytes> bytes;
  std::uint64_t rounds = 0;
};

/// Runs `before` at one owner and shares it. Then runs a change on each side, and merges.
std::string after_cut(const std::vector<Operation>& before, const std::vector<Operation>& left,
                      const std::vector<Operation>& right) {
  Owner a(1);
  Owner b(2);
  if (!before.empty()) REQUIRE(a.change(before));
  b.take(a);
  b.now += 1ms;
  REQUIRE(a.change(left));
  REQUIRE(b.change(right));
  a.take(b);
  b.take(a);
  CHECK(a.bytes == b.bytes);
  return a.value();
}

}  // namespace

TEST_CASE("concurrent changes merge as the guide says") {
  CHECK(after_cut({add(10)}, {add(2)}, {add(3)}) == "counter 15");
  CHECK(after_cut({add(10)}, {add(1)}, {remove_key}) == "counter 1");
  CHECK(after_cut({add(10)}, {remove_key}, {remove_key}) == "none");
  CHECK(after_cut({text("5")}, {add(1)}, {add(1)}) == "counter 7");
  CHECK(after_cut({add(10)}, {add(1)}, {remove_key, text("100")}) == "counter 101");
  CHECK(after_cut({member("tea")}, {member("tea")}, {no_member("tea")}) == "set tea");
  CHECK(after_cut({member("tea")}, {member("jam")}, {remove_key}) == "set jam");
  CHECK(after_cut({}, {text("a")}, {text("b")}) == "text b");
  CHECK(after_cut({}, {add_to("n", 1)}, {add_to("n", 2), {Verb::set_field, "a", "x"}}) ==
        "map a=x n#3");
  CHECK(after_cut({add_to("n", 5)}, {add_to("n", 1)}, {{Verb::remove_field, "n"}}) == "map n#1");
  CHECK(after_cut({}, {member("tea")}, {add(1)}) == "set tea");
}

TEST_CASE("a hidden type shows when the other one is gone, and a delete removes both") {
  Owner a(1);
  Owner b(2);
  REQUIRE(a.change({member("tea")}));
  REQUIRE(b.change({add(4)}));
  a.take(b);
  b.take(a);
  REQUIRE(a.change({no_member("tea")}));
  CHECK(a.value() == "counter 4");
  REQUIRE(b.change({remove_key}));
  CHECK(b.value() == "none");
}

TEST_CASE("a wrong type and an overflow refuse the whole change") {
  Owner owner;
  REQUIRE(owner.change({add(INT64_MAX)}));
  const auto before = owner.bytes;
  CHECK(owner.change({add(-1), member("x")}).error().code == ErrorCode::wrong_type);
  CHECK(owner.write({.value = "plain"}).error().code == ErrorCode::wrong_type);
  CHECK(owner.change({add(-1), add(2)}).error().code == ErrorCode::overflow);
  CHECK(owner.change({remove_key, text("01"), add(1)}).error().code == ErrorCode::wrong_type);
  CHECK(owner.bytes == before);
  CHECK(owner.change({remove_key, add(INT64_MIN)}) == INT64_MIN);
  CHECK(owner.change({add(-1)}).error().code == ErrorCode::overflow);
}

TEST_CASE("a counter that a merge has taken out of range shows the limit, and loses nothing") {
  Owner a(1);
  Owner b(2);
  REQUIRE(a.change({add(INT64_MAX)}));
  REQUIRE(b.change({add(10)}));
  a.take(b);
  CHECK(a.value() == "counter " + std::to_string(INT64_MAX));
  CHECK(a.change({add(1)}).error().code == ErrorCode::overflow);
  CHECK(a.change({add(-INT64_MAX)}) == 10);
}

TEST_CASE("a failure within a step skips only the rest of that step") {
  Owner owner;
  const Operation step{.verb = Verb::step};
  const Bytes change = encode(Change{
      .operations = {step, add(1), step, member("x"), remove_key, step, add(1), {Verb::read}}});
  const Bytes encoded = owner.write({.value = change, .is_change = true})->outcomes;
  const auto outcomes = decode_outcomes(encoded).value();
  CHECK(outcomes[3].failure == Failure::wrong_type);
  CHECK(outcomes[4].failure == Failure::skipped);
  CHECK(in_words(*outcomes[7].value) == "counter 2");
}

TEST_CASE("a context limits a removal, and never erases what the owner lacks") {
  Owner a(1);
  Owner b(2);
  REQUIRE(a.change({member("old")}));
  b.take(a);
  REQUIRE(a.change({member("only at a")}));
  const Bytes seen = a.context();
  REQUIRE(b.change({member("new")}));
  CHECK(b.change({no_member("new")}, {.context = seen}) == 0);
  CHECK(b.change({no_member("old")}, {.context = seen}) == 1);
  b.take(a);
  CHECK(b.value() == "set new only at a");
}

TEST_CASE("a plain delete removes what its context covers, so nothing without one") {
  Owner owner;
  REQUIRE(owner.change({add(3)}));
  REQUIRE(owner.write({.is_delete = true}));
  CHECK(owner.value() == "counter 3");
  REQUIRE(owner.write({.context = owner.context(), .is_delete = true}));
  const Bytes context = owner.write({.value = "hello"})->context;
  CHECK(owner.value() == "text hello");
  REQUIRE(owner.write({.context = context, .is_delete = true}));
  CHECK(owner.value() == "none");
}

TEST_CASE("a removal with a context keeps the additions that its read has not seen") {
  Owner a(1);
  Owner b(2);
  REQUIRE(a.change({add_to("tea", 1), add_to("milk", 1), add_to("rice", 1), add_to("salt", 1)}));
  REQUIRE(a.change({{Verb::set_field, "eggs", "6"}}));
  const Bytes seen = a.context();
  REQUIRE(a.change({add_to("jam", 2), add_to("milk", 2), add_to("eggs", 2)}));
  b.take(a);
  REQUIRE(b.change({add_to("rice", 2)}));
  // The two additions to the milk are in one chain, which cannot be split.
  const std::string left = "map eggs#2 jam#2 milk#3 rice#2";
  SUBCASE("a delete, and another one with the context that it returns") {
    const Bytes next = b.write({.context = seen, .is_delete = true})->context;
    CHECK(b.value() == left);
    REQUIRE(b.write({.context = next, .is_delete = true}));
  }
  SUBCASE("removals of fields") {
    for (const BytesView name : {"eggs", "jam", "milk", "rice", "salt", "tea"}) {
      CHECK(b.change({{Verb::remove_field, name}}, {.context = seen}) ==
            (name == "salt" || name == "tea" ? 1 : 0));
    }
  }
  a.take(b);
  CHECK(a.value() == left);
  REQUIRE(a.write({.context = a.context(), .is_delete = true}));
  CHECK(a.value() == "none");
}

TEST_CASE("a counter that cannot be split stays whole, with its text and its other chains") {
  Owner a(1);
  Owner b(2);
  REQUIRE(b.change({text("100"), add(10)}));
  a.take(b);
  REQUIRE(a.change({add(1)}));
  const Bytes seen = a.context();
  REQUIRE(a.change({add(-2)}));
  REQUIRE(a.write({.context = seen, .is_delete = true}));
  CHECK(a.value() == "counter 109");
}

TEST_CASE("a write keeps the expiry that a concurrent removal drops") {
  const std::vector<std::array<Operation, 2>> pairs = {{add(1), remove_key},
                                                       {text("t"), remove_key},
                                                       {add_to("n", 1), {Verb::remove_field, "n"}},
                                                       {{{Verb::set_field, "f", "x"}, remove_key}},
                                                       {member("tea"), no_member("tea")},
                                                       {member("tea"), expire_in(0)}};
  for (const auto& [write, removal] : pairs) {
    Owner a(1);
    Owner b(2);
    REQUIRE(a.change({write, expire_in(1000)}));
    b.take(a);
    REQUIRE(a.change({removal}));
    b.now += 100ms;
    REQUIRE(b.change({write}));
    b.take(a);
    CHECK(b.time_to_live_ms() == 900);
    b.now += 900ms;
    CHECK(b.value() == "none");
  }
}

TEST_CASE("the expiry of a deleted key does not end the values that are written after the delete") {
  for (const bool is_one_change : {false, true}) {
    Owner a(1);
    Owner b(2);
    REQUIRE(a.change({member("old"), expire_in(1000)}));
    b.take(a);
    if (is_one_change) {
      REQUIRE(a.change({remove_key, member("new")}));
    } else {
      REQUIRE(a.change({remove_key}));
      REQUIRE(a.change({member("new")}));
    }
    b.now += 100ms;
    REQUIRE(b.change({member("concurrent")}));
    b.take(a);
    b.now += 1h;
    CHECK(b.value() == "set concurrent new");
  }
}

TEST_CASE("a key that is created anew without an expiry does not outvote a concurrent one") {
  for (const Operation& write : {add(1), member("tea"), add_to("n", 1)}) {
    for (const bool knows_delete : {false, true}) {
      for (const int later_writes : {0, 1, 3}) {
        Owner a(1);
        Owner b(2);
        REQUIRE(a.change({write, expire_in(500)}));
        b.take(a);
        REQUIRE(a.change({remove_key}));
        if (knows_delete) b.take(a);
        REQUIRE(b.change({write, expire_in(1000)}));
        for (int i = 0; i < later_writes; ++i) REQUIRE(b.change({write}));
        CHECK(std::ranges::count_if(b.record().siblings, &Sibling::expires_ms) <= 2);
        a.now += 100ms;
        REQUIRE(a.change({write}));
        a.take(b);
        CHECK(a.time_to_live_ms() == 900);
        a.now += 900ms;
        CHECK(a.value() == "none");
      }
    }
  }
}

TEST_CASE("a write does not undo a concurrent change of the expiry, even if it is repeated") {
  Owner a(1);
  Owner b(2);
  REQUIRE(a.change({text("old"), expire_in(1000)}));
  b.take(a);
  a.now += 1ms;
  REQUIRE(a.change({expire_in(5000)}));
  b.now += 2ms;
  REQUIRE(b.change({text("new")}, {.id = {9, 1}}));
  REQUIRE(b.change({text("new")}, {.id = {9, 2}, .repeats_after_ms = 1}));
  a.take(b);
  CHECK(a.value() == "text new");
  CHECK(a.time_to_live_ms() == 5000);
}

TEST_CASE("a repetition that writes nothing keeps what its first attempt has written") {
  Owner a(1);
  Owner b(2);
  REQUIRE(a.change({{Verb::step}, text("v")}, {.id = {9, 1}}));
  REQUIRE(b.change({member("tea")}));
  b.take(a);
  REQUIRE(b.change({{Verb::step}, text("v")}, {.id = {9, 2}, .repeats_after_ms = 1}));
  // The record's context now overwrites the first attempt, so no element may still belong to it.
  CHECK(std::ranges::count(b.record().siblings, RequestId{9, 1}, &Sibling::request) == 0);
  REQUIRE(b.change({no_member("tea")}));
  CHECK(b.value() == "text v");
}

TEST_CASE("a put can name the time at which its key expires") {
  Owner owner;
  REQUIRE(owner.write({.value = "v", .time_to_live_ms = 9, .key_expires_ms = owner.now_ms() + 5}));
  CHECK(owner.time_to_live_ms() == 5);
  REQUIRE(owner.write({.value = "v", .time_to_live_ms = 1, .key_expires_ms = owner.now_ms()}));
  CHECK(owner.value() == "none");
}

TEST_CASE("a change keeps the expiry, a put replaces it, and an expired key begins anew") {
  Owner owner;
  CHECK(owner.change({expire_in(50)}) == 0);
  REQUIRE(owner.change({add(5), expire_in(1000)}));
  CHECK(owner.change({expire_in(5, if_no_expiry)}) == 0);
  CHECK(owner.change({expire_in(5, if_later)}) == 0);
  owner.now += 999ms;
  CHECK(owner.change({add(1)}, {.default_time_to_live_ms = 70}) == 6);
  CHECK(owner.time_to_live_ms() == 1);
  owner.now += 1ms;
  CHECK(owner.value() == "none");
  CHECK(owner.change({add(1)}, {.default_time_to_live_ms = 70}) == 1);
  CHECK(owner.time_to_live_ms() == 70);
  REQUIRE(owner.change({{Verb::remove_value}, text("kept")}));
  CHECK(owner.time_to_live_ms() == 70);
  REQUIRE(owner.write({.value = "plain"}));
  CHECK(owner.time_to_live_ms() == 0);
  CHECK(owner.change({expire_in(0)}) == 1);
  CHECK(owner.value() == "none");
}

TEST_CASE("an expiry of one side does not end what the other side wrote after it") {
  Owner a(1);
  Owner b(2);
  REQUIRE(a.change({member("early"), expire_in(10)}));
  b.now += 10ms;
  REQUIRE(b.change({member("late")}));
  b.take(a);
  CHECK(b.value() == "set late");
  CHECK(b.time_to_live_ms() == 0);
  b.now += limits::expired_before_purge;
  CHECK(b.purge() == wire::Purging::expire);
  CHECK(b.value() == "set late");
}

TEST_CASE("timestamps from the future make a key expire neither early nor late") {
  Owner owner;
  REQUIRE(owner.change({member("before"), expire_in(1000)}));
  owner.clock.make(owner.now + 1h);
  REQUIRE(owner.change({member("ahead")}));
  CHECK(owner.value() == "set ahead before");
  CHECK(owner.time_to_live_ms() == 1000);
  Owner other(2);
  other.take(owner);
  REQUIRE(other.change({expire_in(2000)}));
  owner.now += 1s;
  other.now += 2s;
  CHECK(owner.value() == "none");
  CHECK(other.value() == "none");
}

TEST_CASE("a repeated put replaces its first attempt, wherever that lies") {
  for (const bool has_arrived : {false, true}) {
    Owner a(1);
    Owner b(2);
    const replica::MintRequest first{.id = {9, 1}, .default_time_to_live_ms = 500};
    REQUIRE(a.change({text("v")}, first));
    if (has_arrived) b.take(a);
    REQUIRE(b.change({text("v")},
                     {.id = {9, 2}, .repeats_after_ms = 1, .default_time_to_live_ms = 500}));
    CHECK(b.time_to_live_ms() == 500);
    REQUIRE(b.change({remove_key}));
    b.take(a);
    CHECK(b.record().siblings.empty());
  }
  CHECK(Owner().change({add(1)}, {.id = {9, 2}, .repeats_after_ms = 1}).error().code ==
        ErrorCode::invalid_argument);
}

TEST_CASE("a collection stops at its limits, but one that a merge has made larger can shrink") {
  std::deque<std::string> names;
  const auto fill = [&names](Owner& owner) {
    std::vector<Operation> operations;
    for (std::size_t i = 0; i < limits::merging_entries; ++i) {
      operations.push_back(member(names.emplace_back(std::to_string(names.size()))));
    }
    REQUIRE(owner.change(operations));
  };
  Owner a(1);
  Owner b(2);
  fill(a);
  fill(b);
  CHECK(a.change({member("one more")}).error().code == ErrorCode::too_large);
  CHECK(a.change({member("7")}) == 0);
  a.take(b);
  CHECK(a.change({member("one more")}).error().code == ErrorCode::too_large);
  CHECK(a.change({no_member("7"), member("in its place")}) == 1);
  CHECK(a.change(std::vector(500, Operation{Verb::read})).error().code == ErrorCode::too_large);
  const Bytes large(limits::merging_bytes, 'x');
  CHECK(Owner().change({{Verb::set_field, "f", large}}).error().code == ErrorCode::too_large);
  CHECK(Owner().change({{Verb::set_field, large, "12"}, add_to(large, 0)}) == 12);
}

TEST_CASE("a counter stays below 1 KiB through a thousand restarts") {
  Owner owner;
  std::size_t largest = 0;
  for (std::int64_t i = 1; i <= 1000; ++i) {
    owner.restart();
    REQUIRE(owner.change({add(1'000'000)}) == i * 1'000'000);
    owner.purge();
    largest = std::max(largest, owner.bytes->size());
  }
  CHECK(largest < 1024);
}

TEST_CASE("a thousand restarts without a purge are folded in three rounds") {
  Owner owner;
  for (int i = 0; i < 1000; ++i) {
    owner.restart();
    REQUIRE(owner.change({add(1)}));
  }
  CHECK(owner.purge() == wire::Purging::seal);
  CHECK(owner.purge() == wire::Purging::fold);
  CHECK(owner.purge() == wire::Purging::trim);
  CHECK(owner.value() == "counter 1000");
  CHECK(owner.bytes->size() < 100);
}

TEST_CASE("a counter that keeps expiring does not grow without purges, and they erase it at last") {
  Owner owner;
  for (int i = 0; i < 300; ++i) {
    REQUIRE(owner.change({add(1), add(1)}, {.time_to_live_ms = 1000}) == 2);
    owner.now += 1s;
  }
  CHECK(owner.record().siblings.size() == 2);
  owner.now += limits::expired_before_purge;
  for (const auto what :
       {wire::Purging::expire, wire::Purging::seal, wire::Purging::fold, wire::Purging::erase}) {
    CHECK(owner.purge() == what);
    CHECK(owner.value() == "none");
  }
}

TEST_CASE("a map does not keep its removed counters") {
  std::deque<std::string> names;
  std::vector<Operation> additions;
  std::vector<Operation> removals;
  while (names.size() + 1 < limits::merging_entries) {
    additions.push_back(add_to(names.emplace_back(std::to_string(names.size())), 1));
    removals.push_back({Verb::remove_field, names.back()});
  }
  Owner a(1);
  Owner b(2);
  const auto is_urgent = [](const Owner& owner) {
    return replica::purge_time(*owner.bytes, Resolver::merge) == replica::purge_at_once;
  };
  REQUIRE(a.change({add_to("total", 1)}));
  REQUIRE(a.change(additions));
  CHECK_FALSE(is_urgent(a));
  SUBCASE("the actor that has added them leaves no trace") {
    REQUIRE(a.change(removals));
  }
  SUBCASE("the actor drops the cancels of another owner with its next change") {
    b.take(a);
    REQUIRE(b.change(removals));
    CHECK(is_urgent(b));
    a.take(b);
    REQUIRE(a.change({add_to("total", 0)}));
  }
  SUBCASE("after a restart, the key is urgent until purges have dropped the cancels") {
    a.restart();
    REQUIRE(a.change(removals));
    Owner full(3);
    full.take(a);
    CHECK(full.change({add_to("x", 1), add_to("y", 1)}));  // the cancels count for no limit
    for (int round = 0; round < 6; ++round) {
      CHECK(is_urgent(a));
      REQUIRE(a.purge());
    }
  }
  CHECK(a.value() == "map total#1");
  CHECK(a.record().siblings.size() == 1);
  CHECK_FALSE(is_urgent(a));
}

TEST_CASE("a late cancel of an ended chain takes nothing from later additions") {
  Owner a(1);
  Owner b(2);
  Owner c(3);
  REQUIRE(a.change({add(5)}));
  b.take(a);
  REQUIRE(a.change({add(2)}));
  c.take(a);
  for (Owner* owner : {&a, &b, &c}) REQUIRE(owner->change({remove_key}));
  a.take(b);
  CHECK(a.change({add(1)}) == 1);
  a.take(c);
  CHECK(a.value() == "counter 1");
}

TEST_CASE("a change erases no value that has expired only by an unverified clock") {
  Owner owner;
  REQUIRE(owner.change({add(5)}, {.time_to_live_ms = 1000}) == 5);
  const WallTime written = owner.now;
  owner.restart();
  owner.now += 1h;
  const auto refused = owner.change({add(1)}, {.trusted_until = written});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == ErrorCode::unavailable);
  CHECK(owner.change({add(1)}, {.time_to_live_ms = 1000, .trusted_until = written + 1s}) == 1);
  // This run has stamped the new expiry itself.
  owner.now += 1s;
  CHECK(owner.change({add(1)}, {.trusted_until = written}) == 1);
}

TEST_CASE("additions to open chains do not change the digest of a fold") {
  Owner owner;
  REQUIRE(owner.change({add(5), remove_key, add(1)}));
  owner.restart();
  REQUIRE(owner.change({add(2), remove_key}));
  REQUIRE(owner.purge() == wire::Purging::seal);
  const auto due = replica::purge_for(owner.record(), Resolver::merge, owner.now);
  REQUIRE(owner.change({add(7)}));
  CHECK(replica::purge_for(owner.record(), Resolver::merge, owner.now) == due);
  CHECK(owner.purge() == wire::Purging::fold);
  CHECK(owner.value() == "counter 7");
}

TEST_CASE("a purge needs the values of a large key only if its outline shows work") {
  Owner owner;
  const auto needs_values = [&owner] {
    const Bytes outline = outline_of(key, *owner.bytes);
    Record bare = owner.record();
    for (Sibling& sibling : bare.siblings) sibling.value = {};
    CHECK(outline == encode_record(key, bare));
    return replica::needs_values(decode_record(key, outline).value(), Resolver::merge, owner.now);
  };
  for (int i = 0; i < 20; ++i) {
    owner.restart();
    REQUIRE(owner.change({{Verb::set_field, std::to_string(i), "x"}, expire_in(1000)}));
  }
  REQUIRE(owner.change({add_to("n", 1)}));
  CHECK_FALSE(needs_values());
  owner.restart();
  REQUIRE(owner.change({{Verb::remove_field, "n"}}));
  CHECK(needs_values());
  while (owner.purge()) continue;
  CHECK_FALSE(needs_values());
  owner.now += 1s + limits::expired_before_purge;
  CHECK(needs_values());
}

TEST_CASE("a restore gives all values of a key back, also when it is repeated") {
  Owner a(1);
  Owner b(2);
  REQUIRE(a.change({add_to("n", -4), {Verb::set_field, "t", "x"}, expire_in(900)}));
  REQUIRE(b.change({text("40"), add(2)}));
  a.take(b);
  std::deque<Bytes> room;
  const Bytes item = wire::encode_siblings(all_values(a.record(), a.now_ms(), room));
  const auto values = wire::decode_siblings(item).value();
  Owner restored(3);
  for (const std::uint32_t i : {0U, 1U, 0U, 1U}) {
    const Bytes origin = wire::encode(
        wire::RestoredSibling{i, values[i].timestamp, values[i].expires_ms, values[i].type});
    REQUIRE(restored.write({.context = origin, .value = values[i].value, .is_restore = true}));
  }
  CHECK(restored.value() == "map n#-4 t=x");
  CHECK(restored.time_to_live_ms() == a.time_to_live_ms());
  REQUIRE(restored.change({{Verb::remove_field, "n"}, {Verb::remove_field, "t"}}));
  CHECK(restored.change({add(1)}) == 43);
}

TEST_CASE("long changes of a map equal a model, through restarts and purges") {
  Random random(20);
  const std::array<std::string, 4> names = {"", "a", "b", "c"};
  Owner owner;
  std::map<std::string, std::int64_t> model;
  for (int round = 0; round < 300; ++round) {
    std::vector<Operation> operations;
    for (std::uint64_t left = 1 + random.below(60); left > 0; --left) {
      const std::string& name = names[random.below(names.size())];
      const auto amount = static_cast<std::int64_t>(random.below(9)) - 4;
      if (random.chance(0.9)) {
        operations.push_back(add_to(name, amount));
        model[name] += amount;
      } else {
        operations.push_back({Verb::remove_field, name});
        model.erase(name);
      }
    }
    REQUIRE(owner.change(operations));
    if (random.chance(0.5)) owner.restart();
    if (random.chance(0.3)) owner.purge();
    std::string expected = model.empty() ? "none" : "map";
    for (const auto& [name, count] : model) expected += " " + name + "#" + std::to_string(count);
    REQUIRE(owner.value() == expected);
  }
}

}  // namespace coterie::merging_test
