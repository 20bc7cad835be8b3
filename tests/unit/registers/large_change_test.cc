#include "node/registers/transactions/large_change.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "redis_formats/record_roles.h"
#include "tests/unit/registers/bucket.h"

namespace coterie::registers::large_change_test {
namespace {

using Model = std::map<Bytes, std::map<Bytes, Bytes>>;
using Kind = Rpc::Kind;

/// Makes random changes to the registers a and b. `put` and `erase` get the register first.
void edit(std::uint64_t seed, const auto& put, const auto& erase) {
  Random random(seed);
  const auto name = [](std::uint64_t number) { return std::to_string(1000 + number); };
  for (std::uint64_t steps = 1 + random.below(6); steps > 0; --steps) {
    const Bytes key = random.chance(0.5) ? "a" : "b";
    const std::uint64_t first = random.below(600);
    const std::uint64_t end = first + 1 + random.below(random.chance(0.5) ? 400 : 4);
    if (random.chance(0.4)) {
      erase(key, random.chance(0.2) ? "" : name(first), name(end));
      continue;
    }
    std::vector<Bytes> names;
    for (std::uint64_t i = first; i < end; i += 1 + random.below(3)) names.push_back(name(i));
    put(key, names, std::to_string(seed));
  }
}

Result<Bytes> run_edit(Draft& home, BytesView seed) {
  const auto put = [&](const Bytes& key, const std::vector<Bytes>& names, const Bytes& value) {
    std::vector<RegisterEntry> entries;
    for (const Bytes& name : names) entries.push_back({.sort_key = name, .value = value});
    home.other(key).put(entries);
  };
  edit(std::stoull(Bytes(seed)), put, [&](const Bytes& key, const Bytes& from, const Bytes& to) {
    home.other(key).remove_range(from, to);
  });
  return Bytes(seed);
}
constexpr Function edit_function{"edit", run_edit, [](BytesView) { return false; }};

Result<Bytes> run_fill(Draft& draft, BytesView /*arguments*/) {
  for (int i = 0; i < 100; ++i) draft.put(std::to_string(i), "value", 0);
  return Bytes();
}
constexpr Function fill_function{"fill", run_fill, [](BytesView) { return false; }};

void edit_model(Model& model, std::uint64_t seed) {
  const auto put = [&](const Bytes& key, const std::vector<Bytes>& names, const Bytes& value) {
    for (const Bytes& name : names) model[key][name] = value;
  };
  edit(seed, put, [&](const Bytes& key, const Bytes& from, const Bytes& to) {
    model[key].erase(model[key].lower_bound(from), model[key].lower_bound(to));
  });
}

struct Driver : TestBucket {
  /// Runs the change to its end. The RPC with the number `failing` fails without arriving.
  Result<Bytes> drive(LargeChange::Options options, std::size_t failing = 0) {
    options.first_holder = ++holders * 100;
    options.page_bytes = 100;
    LargeChange change(redis::record_roles, std::move(options));
    for (std::size_t count = 0;;) {
      const Rpcs due = change.take_rpcs();
      for (const Rpc& rpc : due) {
        ++sent[rpc.kind];
        if (rpc.kind == expires_at) change.expire();
        const bool fails =
            ++count == failing && rpc.kind < Kind::commit && rpc.kind != Kind::unlock;
        const auto answer = fails ? fail(ErrorCode::unavailable, "")
                                  : apply(rpc.partition_key, function_of(rpc.kind), rpc.arguments);
        change.on_rpc(rpc, answer ? Result<BytesView>(*answer) : std::unexpected(answer.error()));
      }
      if (change.wants_run())
        change.on_run(change.run(now), now);
      else if (change.result() && due.empty())
        return *change.result();
    }
  }

  /// Checks the records of a register, and that it stores no page but those of its tree.
  void check_register(const Bytes& key, const std::map<Bytes, Bytes>& expected) {
    Stored& one = stored[key];
    one.tidy();
    std::map<Bytes, Bytes> found;
    one.round([&](Draft& draft) {
      for (std::size_t i = 0; i < draft.size(); ++i)
        found.emplace(draft.at(i).sort_key, draft.at(i).value);
      REQUIRE_FALSE(draft.is_stuck());
    });
    REQUIRE(found == expected);
    REQUIRE(one.loaded == one.pages.size());
    REQUIRE_FALSE(one.contents().marks.are_pending());
  }

  std::uint64_t holders = 0;
  std::optional<Kind> expires_at;
  std::map<Kind, std::size_t> sent;
};

TEST_CASE("a large change takes effect whole or not at all, and leaves no unused page") {
  Driver driver;
  Model model;
  Random random(1);
  std::size_t failures = 0;
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    CAPTURE(seed);
    const auto result = driver.drive({.function = &edit_function,
                                      .home = "a",
                                      .arguments = std::to_string(seed),
                                      .journal_bytes = random.chance(0.3) ? 2000U : 0U,
                                      .store_bytes = 1000},
                                     random.chance(0.4) ? 1 + random.below(20) : 0);
    if (result) edit_model(model, seed);
    if (!result) ++failures;
    REQUIRE(result.value_or(std::to_string(seed)) == std::to_string(seed));
    for (const Bytes key : {"a", "b"}) driver.check_register(key, model[key]);
  }
  CHECK(failures > 10);
  CHECK(driver.sent[Kind::store] > 300);
}

TEST_CASE("a large change that has expired does not commit") {
  Driver driver;
  driver.expires_at = Kind::store;
  const auto result = driver.drive({.function = &fill_function, .home = "a", .journal_bytes = 0});
  CHECK(result.error().code == ErrorCode::unavailable);
  CHECK(driver.sent[Kind::commit] == 0);
  driver.check_register("a", {});
}

Result<Bytes> run_walk(Draft& draft, BytesView elements) {
  draft.want(0, draft.size(), std::stoull(Bytes(elements)));
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < draft.size(); ++i) bytes += draft.at(i).value.size();
  return std::to_string(bytes);
}
constexpr Function walk_function{"walk", run_walk, [](BytesView) { return true; }};

TEST_CASE("a large read takes no lock, and fetches each level of the tree at once") {
  Driver driver;
  driver.stored["a"].fill(500);
  driver.stored["a"].tidy();
  const LargeChange::Options options{
      .function = &walk_function, .home = "a", .arguments = "500", .only_reads = true};
  CHECK(driver.drive(options) == "2500");
  CHECK(driver.sent[Kind::large_lock] == 0);
  CHECK(driver.sent[Kind::pages] <= driver.stored["a"].contents().height);

  LargeChange::Options beyond = options;
  beyond.arguments = std::to_string(limits::large_change_elements + 1);
  driver.sent.clear();
  CHECK(driver.drive(beyond).error().message.contains("at most 2500000 elements"));
  CHECK(driver.sent[Kind::pages] == 0);
  beyond = options;
  beyond.read_bytes = 5000;
  CHECK(driver.drive(beyond).error().code == ErrorCode::too_large);
}

TEST_CASE("a hurried change ends before it holds up the loop, and the next one has all its time") {
  Stored stored;
  stored.page_bytes = limits::register_page_bytes;
  constexpr std::size_t writes = limits::round_work_bytes / limits::round_write_bytes + 1;
  stored.round([](Draft& draft) {
    for (const bool is_hurried : {true, false}) {
      if (is_hurried) draft.pages().hurry();
      for (std::size_t i = 0; i < writes; ++i) draft.put("one", "value", 0);
      const auto fits = draft.check_change(0);
      CHECK(fits.has_value() == !is_hurried);
      if (!fits) CHECK(fits.error().reason == ErrorReason::exceeds_round);
      draft.undo();
    }
  });
}

}  // namespace
}  // namespace coterie::registers::large_change_test
