#include <doctest/doctest.h>

#include <algorithm>
#include <ranges>
#include <set>
#include <string>
#include <vector>

#include "base/hash.h"
#include "base/random.h"
#include "base/session/limits.h"
#include "base/session/memory.h"
#include "base/text/base64.h"

namespace coterie::session {
namespace {

constexpr BucketId carts{3};
const Holders east = Holders::majority_in("east");

Scope cart(std::uint64_t number) {
  return Scope::of_key(carts, "cart" + std::to_string(number), "");
}

Receipt receipt_at(std::uint64_t time_ms, Holders holders = east) {
  return {.epoch = 4, .supersedes = true, .floor = {time_ms, holders, {{7, time_ms % 1000 + 1}}}};
}

std::vector<Floor> floors_for(const Memory& memory, const Scope& scope) {
  return decode_demand(memory.ask(scope).demand).value().floors;
}

Memory resumed(const std::string& token) {
  Memory memory(limits::session_memory_bytes);
  REQUIRE(memory.add_token(token));
  return memory;
}

TEST_CASE("a session demands the floor of a key for that key and its ranges, and for no other") {
  Memory memory = resumed("none");
  CHECK(memory.token() == "none");
  memory.note(memory.ask(cart(1)), receipt_at(5000));
  CHECK(floors_for(memory, cart(1)) == std::vector{receipt_at(5000).floor});
  CHECK(floors_for(memory, cart(2)).empty());
  CHECK(floors_for(memory, Scope::of_range(carts, "cart2")).empty());
  CHECK(floors_for(memory, Scope::of_range(BucketId{4}, "")).empty());
  const std::vector<Floor> without_dots = {{5000, east}};
  CHECK(floors_for(memory, Scope::of_range(carts, "cart1")) == without_dots);
  CHECK(floors_for(memory, Scope::of_range(carts, "")) == without_dots);
  memory.note(memory.ask(cart(1)), {.is_everywhere = true, .supersedes = true});
  CHECK(memory.size() == 0);
}

TEST_CASE("a token is bounded, and still demands at least each floor of its session") {
  Random random(1);
  for (const std::uint64_t kinds : {1U, 3U, 500U}) {
    Memory memory(20'000);
    std::vector<std::pair<Scope, Floor>> all;
    for (std::uint64_t i = 0; i < 1500; ++i) {
      const BucketId bucket{static_cast<std::uint32_t>(1 + random.below(kinds))};
      const Scope scope = Scope::of_key(bucket, std::to_string(i), "s");
      const Holders holders{static_cast<std::uint32_t>(random.below(kinds + 1))};
      memory.note(memory.ask(scope), receipt_at(1'800'000'000'000 + i, holders));
      all.emplace_back(scope, receipt_at(1'800'000'000'000 + i, holders).floor);
    }
    CHECK(memory.size() < 1000);
    REQUIRE(memory.token().size() <= limits::session_token_bytes);
    const Memory there = resumed(memory.token());
    for (const auto& [scope, floor] : all) {
      REQUIRE(std::ranges::any_of(floors_for(there, scope), [&floor](const Floor& kept) {
        return kept == floor || (kept.dots.empty() && kept.time_ms >= floor.time_ms &&
                                 (kept.holders == floor.holders || kept.holders.value == 0));
      }));
    }
  }
}

TEST_CASE("a full token forgets first what a majority holds, and of that the oldest") {
  Memory memory = resumed("none");
  memory.note(memory.ask(cart(0)), receipt_at(1000, Holders::some_owner()));
  for (std::uint64_t i = 1; i <= 200; ++i) memory.note(memory.ask(cart(i)), receipt_at(1000 + i));
  const Memory there = resumed(memory.token());
  const std::vector<Floor> of_others = floors_for(there, cart(999));
  REQUIRE(of_others.size() == 1);
  CHECK(of_others[0].holders == east);
  CHECK(of_others[0].time_ms < 1170);
  CHECK(floors_for(there, cart(0)).back().dots.size() == 1);
}

TEST_CASE("a token gets short again when the horizons have passed its floors") {
  Memory memory = resumed("none");
  for (std::uint64_t i = 0; i < 30; ++i) memory.note(memory.ask(cart(i)), receipt_at(10'000 + i));
  CHECK(memory.token().size() > 1000);
  memory.note(memory.ask(cart(99)), {.horizon_ms = 20'000, .is_everywhere = true});
  CHECK(memory.token().size() < 60);
  CHECK(floors_for(memory, cart(5)) == std::vector<Floor>{{10'029, east}});
}

TEST_CASE("a floor without a time gets that of a later answer, but not that of a concurrent one") {
  Memory memory = resumed("none");
  const Memory::Asked concurrent = memory.ask(cart(2));
  memory.note(memory.ask(cart(1)), receipt_at(unknown_time));
  memory.note(concurrent, receipt_at(5000));
  CHECK(floors_for(memory, cart(1)).at(0).time_ms == unknown_time);
  memory.note(memory.ask(cart(2)), receipt_at(6000));
  CHECK(floors_for(memory, cart(1)).at(0).time_ms == 6000);
}

TEST_CASE("two tokens with a period between them demand what both do") {
  Memory one = resumed("none");
  Memory other = resumed("none");
  one.note(one.ask(cart(1)), receipt_at(5000));
  other.note(other.ask(cart(2)), receipt_at(6000));
  const Memory both = resumed(one.token() + "." + other.token() + ".none");
  CHECK(floors_for(both, cart(1)) == floors_for(one, cart(1)));
  CHECK(floors_for(both, cart(2)) == floors_for(other, cart(2)));
}

TEST_CASE("a session belongs to the cluster that has answered first") {
  const ClusterId own{.high = 1, .low = 10};
  const ClusterId other{.high = 1, .low = 20};
  const auto answered_by = [](ClusterId cluster, Memory& memory) {
    Receipt receipt = receipt_at(5000);
    receipt.cluster = tag_of(cluster);
    receipt.epoch = cluster.low;
    memory.note(memory.ask(cart(cluster.low)), receipt);
    return memory.token();
  };
  Memory memory = resumed("none");
  CHECK(check_cluster(memory.ask(cart(1)).demand, other));
  const std::string token = answered_by(own, memory);
  CHECK(answered_by(other, memory).size() > token.size());
  CHECK(check_cluster(memory.ask(cart(1)).demand, own));
  CHECK(decode_demand(memory.ask(cart(1)).demand).value().epoch == own.low);
  CHECK(check_cluster(resumed(token).ask(cart(1)).demand, own));
  CHECK(check_cluster(resumed(token).ask(cart(1)).demand, other).error().reason ==
        ErrorReason::bad_session);
  Memory stranger = resumed("none");
  CHECK(resumed(token)
            .add_token(answered_by(other, stranger))
            .error()
            .message.contains("two clusters"));
}

TEST_CASE("a damaged token is refused") {
  Memory memory = resumed("none");
  memory.note(memory.ask(cart(1)), receipt_at(5000));
  const std::string token = memory.token();
  std::string changed = token;
  changed[20] = changed[20] == 'A' ? 'B' : 'A';
  for (const std::string& bad : {std::string(), std::string("None"), std::string("A"), token + ".",
                                 token.substr(0, token.size() - 3), changed}) {
    CAPTURE(bad);
    CHECK(Memory(1000).add_token(bad).error().code == ErrorCode::invalid_argument);
  }
  CHECK(Memory(1000).add_token(std::string(limits::session_joined_bytes + 1, 'A')).error().code ==
        ErrorCode::too_large);
}

/// Returns the token of a session that has written three keys.
std::string token_of_three_keys(std::uint64_t first) {
  Memory memory = resumed("none");
  for (std::uint64_t i = first; i < first + 3; ++i)
    memory.note(memory.ask(cart(i)), receipt_at(5000 + i));
  return memory.token();
}

bool is_refused(const std::string& token) {
  const auto added = Memory(limits::session_memory_bytes).add_token(token);
  return !added && added.error().reason == ErrorReason::bad_session;
}

TEST_CASE("a token that has lost its end or its start is refused, wherever the cut is") {
  const std::string token = token_of_three_keys(1);
  const std::string other = token_of_three_keys(7);
  for (std::size_t size = 1; size < token.size(); ++size) {
    CAPTURE(size);
    const std::string start = token.substr(0, size);
    CHECK(is_refused(start));
    CHECK(is_refused(token.substr(size)));
    CHECK(is_refused(std::string(other).append(".").append(start)));
    CHECK(is_refused(std::string(start).append(".").append(other)));
  }
}

TEST_CASE("release 0.4 can read the marks of a token, and its own tokens need none") {
  const std::string token = token_of_three_keys(1);
  const std::size_t first = token.find('.');
  const std::size_t last = token.rfind('.');
  for (const auto& [mark, epoch] :
       {std::pair(token.substr(0, first), '\1'), std::pair(token.substr(last + 1), '\0')}) {
    Bytes part = Bytes("\1\0\0\0\0", 5) + epoch;
    ByteWriter(part).u16(static_cast<std::uint16_t>(hash64(part)));
    CHECK(mark == to_url_base64(part));
  }
  CHECK(resumed(token.substr(first + 1, last - first - 1)).token() == token);
}

TEST_CASE("the Python package of release 0.4 may sort the parts of tokens, and send the first") {
  const std::string joined = token_of_three_keys(1) + "." + token_of_three_keys(7);
  std::set<std::string> parts;
  for (const auto part : std::views::split(joined, '.')) parts.emplace(part.begin(), part.end());
  std::string sorted;
  for (const std::string& part : parts) {
    const bool is_first = sorted.empty();
    sorted += (is_first ? "" : ".") + part;
    if (!is_first) CHECK_FALSE(is_refused(sorted));
  }
  CHECK(resumed(sorted).size() == 6);
}

TEST_CASE("a token fits into the room that other headers leave") {
  Memory memory = resumed("none");
  for (std::uint64_t i = 0; i < 100; ++i) memory.note(memory.ask(cart(i)), receipt_at(1000 + i));
  CHECK(memory.token(1000).size() <= 1000);
  CHECK(memory.token(0).size() <= limits::session_token_bytes_least);
  CHECK(floors_for(resumed(memory.token(0)), cart(0)).at(0).holders == east);
}

Receipt receipt_without(std::uint64_t time_ms, const NodeTags& excused) {
  Receipt receipt = receipt_at(time_ms, Holders::some_owner());
  receipt.floor.excused = excused;
  return decode_receipt(encode(receipt)).value();
}

TEST_CASE("a forgotten floor excuses the same nodes, until the horizons have passed it") {
  Memory memory = resumed("none");
  for (std::uint64_t i = 0; i < 200; ++i)
    memory.note(memory.ask(cart(i)), receipt_without(1000 + i, {8, 9}));
  memory = resumed(memory.token());
  const std::vector<Floor> floors = floors_for(memory, cart(999));
  REQUIRE(floors.size() == 1);
  CHECK(floors[0].dots.empty());
  CHECK(floors[0].excused == NodeTags{8, 9});
  memory.note(memory.ask(cart(999)), {.horizon_ms = 20'000, .is_everywhere = true});
  CHECK(floors_for(memory, cart(999)) == std::vector<Floor>{{1199}});
}

TEST_CASE("two floors that release 0.4 has joined excuse only the nodes that both do") {
  const Floor one{.time_ms = 1, .dots = {{7, 1}}, .excused = {8}};
  const Floor other{.time_ms = 2, .dots = {{6, 1}}, .excused = {9}};
  Floor joined{.time_ms = one.time_ms, .dots = one.written_dots()};
  joined.join({.time_ms = other.time_ms, .dots = other.written_dots()});
  const Floor read = decode_receipt(encode(Receipt{.floor = joined})).value().floor;
  CHECK(read.dots.size() == 2);
  CHECK(std::ranges::none_of(read.excused, [](auto tag) { return tag == 8 || tag == 9; }));
}

TEST_CASE("a query that has missed an owner leaves a second floor") {
  const Scope all = Scope::of_range(carts, "");
  for (const NodeTags& unheard : {NodeTags{}, NodeTags{8}}) {
    Memory memory = resumed("none");
    const Receipt receipt{.floor = {5000, east}, .unheard = unheard};
    memory.note(memory.ask(all), decode_receipt(encode(receipt)).value());
    CHECK(floors_for(resumed(memory.token()), cart(1)) ==
          std::vector<Floor>{{.time_ms = 5000, .excused = unheard}, {5000, east}});
  }
}

}  // namespace
}  // namespace coterie::session
