#include "node/replica/mint.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/limits.h"
#include "base/wire/exact_context.h"
#include "node/replica/merge.h"
#include "storage/counts/weight.h"
#include "storage/records/aliases.h"
#include "storage/records/key.h"
#include "storage/records/versions.h"
#include "tests/unit/last_words.h"

namespace coterie::mint_test {

using namespace coterie::replica;
using namespace std::chrono_literals;

namespace {

const Bytes key = encode_key({.bucket = BucketId{1}, .partition_key = "k"}).value();
const WallTime now(1000s);

PartitionCopy new_copy(std::uint64_t actor = 7) {
  return {PartitionId{0}, ActorId{actor}, ConfigurationNumber{1}, Generation{0}};
}

/// A partition copy with a clock, and the only record in it.
struct Copy {
  explicit Copy(std::uint64_t actor = 7) : copy(new_copy(actor)) {}

  Result<Minted> put(const MintRequest& request) {
    Result<Minted> minted = mint(copy, clock, key, bytes, request);
    if (minted && !minted->is_known) bytes = minted->record;
    return minted;
  }
  [[nodiscard]] Record record() const { return decode_record(key, *bytes).value(); }
  /// Returns the values in ascending order.
  [[nodiscard]] std::vector<Bytes> values() const {
    std::vector<Bytes> out;
    const Record stored = record();
    for (const Sibling& sibling : stored.siblings) out.emplace_back(sibling.value);
    std::ranges::sort(out);
    return out;
  }
  void take(const Copy& other) {
    bytes = bytes ? encode_record(key, sync(record(), other.record(), Resolver::siblings))
                  : other.bytes;
  }

  PartitionCopy copy;
  HybridClock clock;
  std::optional<Bytes> bytes;
};

}  // namespace

TEST_CASE("a put weighs both records as the store would weigh their bytes") {
  Copy own;
  const Minted first = own.put({.value = "one", .expires_ms = 5'000'000, .now = now}).value();
  CHECK(first.new_weight == weigh({}, key, first.record));
  const Minted second = own.put({.value = "a sibling", .now = now}).value();
  CHECK(second.old_weight == first.new_weight);
  CHECK(second.new_weight == weigh({}, key, second.record));
  CHECK(second.new_weight != second.old_weight);
  CHECK(first.purge_due == WallTime(5000s) + limits::expired_before_purge);
  CHECK(second.purge_due == WallTime::max());
}

TEST_CASE("a put is stored under a new dot with all that was asked for") {
  Copy copy;
  const RequestId id{.high = 1, .low = 2};
  const Minted minted = copy.put({.id = id, .value = "v", .expires_ms = 77, .now = now}).value();
  const Record record = copy.record();
  REQUIRE(record.siblings.size() == 1);
  CHECK(record.siblings[0] == Sibling{.dot = minted.dot,
                                      .timestamp = minted.timestamp,
                                      .expires_ms = 77,
                                      .request = id,
                                      .value = "v"});
  CHECK(minted.dot == Dot{.actor = ActorId{7}, .sequence = 1});
  CHECK(minted.timestamp.wall_ms() == 1'000'000);
  CHECK(minted.digest == digest(record));
  CHECK(minted.old_leaf_hash == 0);
  CHECK(minted.new_leaf_hash == leaf_hash(key, minted.digest));
  CHECK(minted.siblings == 1);
  CHECK(decode_context(key, minted.context)->seen.covers(minted.dot));

  const Minted next = copy.put({.value = "w", .now = now}).value();
  CHECK(next.old_leaf_hash == minted.new_leaf_hash);
  CHECK(next.siblings == 2);
}

TEST_CASE("a delete with an exact context spares a newer value, here or at another owner") {
  for (const Resolver resolver : {Resolver::lww, Resolver::siblings, Resolver::merge}) {
    Copy decider;
    const Bytes seen = decider.put({.value = "old", .resolver = resolver, .now = now})->context;
    Copy other(8);
    other.bytes = decider.bytes;
    REQUIRE(other.put({.context = seen, .value = "new", .resolver = resolver, .now = now + 1s}));
    const Bytes exact = Bytes(wire::exact_context_mark) + seen;
    const MintRequest eviction{
        .context = exact, .is_delete = true, .resolver = resolver, .now = now + 2s};
    CHECK(other.put(eviction).error().code == ErrorCode::refused);
    REQUIRE(decider.put(eviction));
    CHECK(decider.record().siblings.size() == (resolver == Resolver::lww ? 1 : 0));
    CHECK(sync(decider.record(), other.record(), resolver).siblings == other.record().siblings);
  }
}

TEST_CASE("under last write wins, an exact delete beats all that is older than the value read") {
  const MintRequest stale{.value = "stale", .resolver = Resolver::lww, .now = now};
  Copy reader;
  const Bytes exact =
      Bytes(wire::exact_context_mark) +
      reader.put({.value = "v", .resolver = Resolver::lww, .now = now + 1s})->context;
  Copy behind(8);
  Copy empty(9);
  REQUIRE(behind.put(stale));
  for (Copy* copy : {&empty, &behind}) {
    REQUIRE(
        copy->put({.context = exact, .is_delete = true, .resolver = Resolver::lww, .now = now}));
    CHECK(sync(copy->record(), behind.record(), Resolver::lww).siblings.front().is_delete);
  }
}

TEST_CASE("a repeated exact delete spares a value that was written after its read") {
  Copy decider;
  const Bytes seen = decider.put({.value = "old", .resolver = Resolver::lww, .now = now})->context;
  Copy other(8);
  other.bytes = decider.bytes;
  REQUIRE(other.put({.value = "new", .resolver = Resolver::lww, .now = now + 1s}));
  const Bytes exact = Bytes(wire::exact_context_mark) + seen;
  const MintRequest repeated{
      .context = exact,
      .is_delete = true,
      .resolver = Resolver::lww,
      .now = now + 3s,
      .repeats_after_ms = static_cast<std::uint64_t>((now + 2s).time_since_epoch().count())};
  REQUIRE(decider.put(repeated));
  CHECK(sync(decider.record(), other.record(), Resolver::lww).siblings == other.record().siblings);
  CHECK_FALSE(other.put(repeated).has_value());
}

TEST_CASE("an exact delete spares a later value from an owner whose clock is behind") {
  Copy decider(9);
  const Bytes seen = decider.put({.value = "old", .resolver = Resolver::lww, .now = now})->context;
  Copy behind(8);
  behind.bytes = decider.bytes;
  REQUIRE(behind.put({.value = "new", .resolver = Resolver::lww, .now = now - 100ms}));
  const Bytes exact = Bytes(wire::exact_context_mark) + seen;
  REQUIRE(
      decider.put({.context = exact, .is_delete = true, .resolver = Resolver::lww, .now = now}));
  CHECK(sync(decider.record(), behind.record(), Resolver::lww).siblings ==
        behind.record().siblings);
}

TEST_CASE("a repeated exact delete sends the tombstone of its first attempt again") {
  Copy copy;
  const Bytes seen = copy.put({.value = "old", .resolver = Resolver::lww, .now = now})->context;
  const Bytes exact = Bytes(wire::exact_context_mark) + seen;
  MintRequest request{.context = exact, .is_delete = true, .resolver = Resolver::lww, .now = now};
  request.id = {.high = 5, .low = 1};
  const auto first = copy.put(request);
  request.id.low = 2;
  const auto second = copy.put(request);
  REQUIRE((first && second));
  CHECK(second->is_known);
  CHECK(second->timestamp == first->timestamp);
}

TEST_CASE("an exact delete passes an unseen tombstone with the timestamp that it has read") {
  Copy one;
  const Bytes seen = one.put({.value = "old", .resolver = Resolver::lww, .now = now})->context;
  Copy other(8);
  other.bytes = one.bytes;
  Bytes exact = Bytes(wire::exact_context_mark) + seen;
  MintRequest request{.context = exact, .is_delete = true, .resolver = Resolver::lww, .now = now};
  REQUIRE(other.put(request));
  exact = Bytes(wire::exact_context_mark) + one.put(request)->context;
  request.context = exact;
  CHECK(other.put(request).has_value());
}

TEST_CASE("sequences rise over all keys of a copy and begin anew with another actor") {
  PartitionCopy copy = new_copy();
  HybridClock clock;
  const Bytes other = encode_key({.bucket = BucketId{1}, .partition_key = "o"}).value();
  CHECK(mint(copy, clock, key, {}, {.now = now})->dot.sequence == 1);
  CHECK(mint(copy, clock, other, {}, {.now = now})->dot.sequence == 2);
  CHECK(mint(copy, clock, key, {}, {.now = now})->dot.sequence == 3);
  copy.redraw(ActorId{8});
  CHECK(mint(copy, clock, key, {}, {.now = now})->dot == Dot{ActorId{8}, 1});
}

TEST_CASE("the context given back replaces what was seen and nothing else") {
  Copy copy;
  const Minted first = copy.put({.value = "1", .now = now}).value();
  const Minted second = copy.put({.context = first.context, .value = "2", .now = now}).value();
  CHECK(second.siblings == 1);
  const Minted blind = copy.put({.value = "blind", .now = now}).value();
  CHECK(blind.siblings == 2);
  CHECK_FALSE(decode_context(key, blind.context)->seen.covers(second.dot));
  CHECK(copy.put({.context = second.context, .value = "3", .now = now})->siblings == 2);
}

TEST_CASE("writers that go on with the contexts of their puts keep one value each") {
  std::array copies = {Copy(1), Copy(2), Copy(3)};
  REQUIRE(copies[0].put({.value = "foreign", .now = now}));
  std::array<Bytes, 2> contexts;
  for (std::size_t i = 0; i < 300; ++i) {
    Copy& at = copies[i / 7 % 3];
    if (i == 150) at.copy.redraw(ActorId{4});
    at.take(copies[0]);
    const Bytes value = (i % 2 == 0 ? "ann " : "bob ") + std::to_string(i / 2);
    contexts[i % 2] = at.put({.context = contexts[i % 2], .value = value, .now = now})->context;
    copies[0].take(at);
    REQUIRE(at.values().size() <= 3);
  }
  CHECK(copies[0].values() == std::vector<Bytes>{"ann 149", "bob 149", "foreign"});
  CHECK(copies[0].record().context.size() <= 9);
  CHECK(decode_context(key, contexts[0])->seen.size() <= 4);
}

TEST_CASE("a put replaces its writer's last one at an owner that has missed all earlier writes") {
  Copy first(1);
  Copy behind(2);
  REQUIRE(first.put({.value = "foreign", .now = now}));
  const Bytes context = first.put({.value = "own 1", .now = now})->context;
  REQUIRE(behind.put({.context = context, .value = "own 2", .now = now}));
  behind.take(first);
  CHECK(behind.values() == std::vector<Bytes>{"foreign", "own 2"});
}

TEST_CASE("two puts with one context do not replace each other later") {
  Copy copy;
  REQUIRE(copy.put({.value = "foreign", .now = now}));
  const Bytes shared = copy.put({.value = "draft", .now = now})->context;
  REQUIRE(copy.put({.context = shared, .value = "left", .now = now}));
  const Bytes right = copy.put({.context = shared, .value = "right 1", .now = now})->context;
  REQUIRE(copy.put({.context = right, .value = "right 2", .now = now}));
  CHECK(copy.values() == std::vector<Bytes>{"foreign", "left", "right 2"});
}

TEST_CASE("a retry and a repetition of a put beside a sibling return a context that covers it") {
  Copy first(1);
  Copy second(2);
  REQUIRE(first.put({.value = "foreign", .now = now}));
  const MintRequest request{.id = {.high = 9, .low = 1}, .value = "own 1", .now = now};
  const Bytes context = first.put(request)->context;
  CHECK(first.put(request)->context == context);
  REQUIRE(second.put({.value = "other", .now = now}));
  const Bytes repeated =
      second
          .put({.id = {.high = 9, .low = 2}, .value = "own 1", .now = now, .repeats_after_ms = 1})
          ->context;
  REQUIRE(first.put({.context = repeated, .value = "own 2", .now = now}));
  first.take(second);
  CHECK(first.values() == std::vector<Bytes>{"foreign", "other", "own 2"});
}

TEST_CASE("blind puts fill a context only up to a limit, and writers still replace their puts") {
  Copy copy;
  REQUIRE(copy.put({.value = "foreign", .now = now}));
  for (std::size_t i = 0; i < 2 * aliases_most; ++i) {
    const Bytes blind = copy.put({.value = "brief", .now = now})->context;
    REQUIRE(copy.put({.context = blind, .is_delete = true, .now = now})->siblings == 1);
  }
  CHECK(copy.record().context.size() == aliases_most);
  std::array<Bytes, 2> contexts;
  for (std::size_t i = 0; i < 12; ++i) {
    if (i == 6) copy.copy.redraw(ActorId{8});
    const Bytes value = std::to_string(i);
    contexts[i % 2] = copy.put({.context = contexts[i % 2], .value = value, .now = now})->context;
  }
  CHECK(copy.values() == std::vector<Bytes>{"10", "11", "foreign"});
  CHECK(copy.record().context.size() == aliases_most + 2);
}

TEST_CASE("an invented dot of an alias is refused, or makes the copy draw a new actor") {
  Copy copy;
  const Dot first = copy.put({.value = "1", .now = now})->dot;
  const Dot second = copy.put({.value = "2", .now = now})->dot;
  REQUIRE(first.actor != second.actor);
  for (const ActorId actor : {first.actor, second.actor}) {
    ClientContext forged;
    forged.seen.add({.actor = actor, .sequence = 99});
    const Bytes context = encode_context(key, forged);
    CHECK(copy.put({.context = context, .value = "3", .now = now}).error().code ==
          ErrorCode::invalid_argument);
    Copy other(8);
    REQUIRE(other.put({.context = context, .value = "3", .now = now}));
    CHECK(merge(copy.copy, key, copy.bytes, *other.bytes, {})->forgot_own_dot);
  }
}

TEST_CASE("a put needs the old values only if it keeps one, or is a retry") {
  Copy copy;
  const RequestId id{.high = 1, .low = 2};
  const Minted first = copy.put({.id = id, .value = "1", .now = now}).value();
  const Bytes outline = outline_of(key, first.record);
  CHECK(replaces_all(key, outline, {.context = first.context}));
  CHECK(replaces_all(key, outline, {.resolver = Resolver::lww}));
  CHECK_FALSE(replaces_all(key, outline, {}));
  CHECK_FALSE(replaces_all(key, outline, {.id = id, .resolver = Resolver::lww}));
  CHECK_FALSE(replaces_all(key, outline, {.context = first.context, .is_restore = true}));
}

TEST_CASE("a request that was minted is recognised while its sibling lives") {
  Copy copy;
  const MintRequest request{.id = RequestId{.high = 1, .low = 2}, .value = "v", .now = now};
  const Minted first = copy.put(request).value();
  const Minted again = copy.put(request).value();
  CHECK(again.is_known);
  CHECK(again.record.empty());
  CHECK(again.dot == first.dot);
  CHECK(again.timestamp == first.timestamp);
  CHECK(again.digest == first.digest);
  CHECK(again.new_leaf_hash == again.old_leaf_hash);
  CHECK(again.context == first.context);
  // A put without a request id cannot be recognised, so each one is a new write.
  CHECK_FALSE(copy.put({.value = "v", .now = now})->is_known);
  CHECK_FALSE(copy.put({.value = "v", .now = now})->is_known);
}

TEST_CASE("a context of another key, or none at all, is refused") {
  Copy copy;
  const Bytes other = encode_key({.bucket = BucketId{1}, .partition_key = "o"}).value();
  const Bytes context = encode_context(other, {});
  CHECK(copy.put({.context = context, .now = now}).error().code == ErrorCode::wrong_context);
  CHECK(copy.put({.context = "x", .now = now}).error().code == ErrorCode::invalid_argument);
  CHECK_FALSE(copy.bytes.has_value());
}

TEST_CASE("a context that claims dots not minted yet cannot swallow the write") {
  Copy copy;
  ClientContext forged;
  forged.seen.add({ActorId{7}, 1000});
  CHECK(copy.put({.context = encode_context(key, forged), .value = "v", .now = now}).error().code ==
        ErrorCode::invalid_argument);
}

TEST_CASE("deletes: a tombstone in a siblings bucket, a sibling in an lww bucket") {
  Copy siblings;
  const Minted put = siblings.put({.value = "v", .now = now}).value();
  const Minted gone = siblings.put({.context = put.context, .is_delete = true, .now = now}).value();
  CHECK(gone.siblings == 0);
  CHECK(siblings.record().siblings.empty());
  CHECK(siblings.record().context.covers(gone.dot));

  Copy lww;
  CHECK(lww.put({.value = "v", .resolver = Resolver::lww, .now = now}).has_value());
  const MintRequest remove{
      .value = "ignored", .is_delete = true, .resolver = Resolver::lww, .now = now};
  CHECK(lww.put(remove).has_value());
  REQUIRE(lww.record().siblings.size() == 1);
  CHECK(lww.record().siblings[0].is_delete);
  CHECK(lww.record().siblings[0].value.empty());
}

TEST_CASE("in an lww bucket a put's timestamp exceeds the record's and the context's") {
  Copy copy;
  const Minted first = copy.put({.value = "1", .resolver = Resolver::lww, .now = now}).value();
  const MintRequest behind{.value = "2", .resolver = Resolver::lww, .now = now - 1h};
  const Minted second = copy.put(behind).value();
  CHECK(second.timestamp > first.timestamp);
  CHECK(copy.record().siblings[0].value == "2");

  Copy other(9);
  const Bytes seen = encode_context(key, {.greatest = Timestamp{second.timestamp.value + 5}});
  CHECK(other.put({.context = seen, .resolver = Resolver::lww, .now = now - 1h})->timestamp.value >
        second.timestamp.value + 5);
}

TEST_CASE("a damaged local record is reported, and nothing is minted over it") {
  Copy copy;
  CHECK(copy.put({.value = "v", .now = now}).has_value());
  for (std::size_t at = 0; at < copy.bytes->size(); ++at) {
    Bytes damaged = *copy.bytes;
    damaged[at] ^= 0x10;
    CHECK(mint(copy.copy, copy.clock, key, damaged, {.value = "w", .now = now}).error().code ==
          ErrorCode::corrupt);
  }
}

TEST_CASE("64 siblings are taken, the 65th is not, a delete always is") {
  Copy copy;
  for (std::size_t i = 0; i < limits::siblings_most; ++i) {
    CHECK(copy.put({.value = "v", .now = now}).has_value());
  }
  CHECK(copy.put({.value = "v", .now = now}).error().code == ErrorCode::too_many_siblings);
  CHECK(copy.put({.is_delete = true, .now = now}).has_value());
  const Bytes all = encode_context(key, {.seen = copy.record().context});
  CHECK(copy.put({.context = all, .value = "v", .now = now})->siblings == 1);
}

TEST_CASE("an actor whose local record lacks its own dots, or knows more of them, mints nothing") {
  Copy copy;
  const auto minted = copy.put({.value = "v", .now = now}).value();
  const auto dot = minted.dot.sequence;
  CHECK(copy.put({.value = "w", .now = now, .minted_before = dot}).has_value());
  CHECK(last_words([&] {
          copy.bytes.reset();
          (void)copy.put({.value = "x", .now = now, .minted_before = dot});
        }).find("reflects its own dots") != std::string::npos);
  CHECK(last_words([&] {
          copy.copy = new_copy();
          (void)copy.put({.value = "x", .now = now});
        }).find("has yet to mint") != std::string::npos);
}

}  // namespace coterie::mint_test
