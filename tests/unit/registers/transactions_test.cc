#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/limits/transaction_limits.h"
#include "base/wire/batch.h"
#include "tests/unit/registers/bucket.h"

namespace coterie::registers::transactions_test {
namespace {

using Kind = Rpc::Kind;

struct Bank : TestBucket {
  /// Runs the same step on each key. The home is a register of its own.
  Result<wire::BatchReply> each(const std::vector<Bytes>& keys, const wire::Step& step) {
    const wire::Transact transact{{keys.begin(), keys.end()}, {{keys.size(), step}}};
    const auto result = apply("home", *find_function("transact"), wire::encode(transact));
    if (!result) return std::unexpected(result.error());
    last = *result;
    return wire::decode_batch_reply(last);
  }
  [[nodiscard]] bool is_clean() const {
    return std::ranges::none_of(
        stored, [](auto& one) { return one.second.contents().marks.are_pending(); });
  }
  Bytes last;
};

Bytes numbered(std::size_t number) {
  return "key " + std::to_string(number);
}

/// Touches numbered keys until it finds one with a record.
Result<Bytes> search(Draft& draft, BytesView /*arguments*/) {
  std::size_t number = 0;
  while (!draft.is_stuck() && !draft.other(numbered(number)).get("")) ++number;
  return numbered(number);
}

constexpr Function search_function{"search", search, [](BytesView) { return true; }};

}  // namespace

TEST_CASE_FIXTURE(Bank, "a transaction tells the revisions that its records really get") {
  stored["b"].fill(100);
  const auto written = each({"a", "b", "b"}, {.action = wire::Action::add, .amount = 2}).value();
  CHECK(written.results[2].value == "4");
  CHECK(rpcs[Kind::lock] == 2);
  CHECK(is_clean());
  for (const std::size_t i : {0U, 1U}) {
    stored[i == 0 ? "a" : "b"].round([&](Draft& draft) {
      CHECK(draft.get("").value().revision == written.results[i].revision);
      CHECK(draft.revision() == written.results[i].revision);
    });
  }
}

TEST_CASE_FIXTURE(Bank, "a transaction that only reads locks only to remove expired records") {
  REQUIRE(each({"a", "b"}, {.action = wire::Action::put, .value = "v", .time_to_live_ms = 5}));
  rpcs.clear();
  CHECK(each({"a", "b"}, {}).value().results[1].value == "v");
  CHECK(rpcs[Kind::lock] == 0);
  CHECK(rpcs[Kind::recheck] == 2);

  // A register removes only so many expired records by itself.
  stored["a"].fill(4 * limits::register_step, 5);
  now += std::chrono::seconds(1);
  CHECK_FALSE(each({"a"}, {.sort_key = "r999"}).value().results[0].is_present);
  CHECK(rpcs[Kind::lock] == 1);
  stored["a"].now = {};
  stored["a"].round([](Draft& draft) { CHECK_FALSE(draft.get("r999")); });
}

TEST_CASE_FIXTURE(Bank, "a transaction that writes too much changes nothing") {
  const Bytes large(limits::transaction_write_bytes / 3, 'v');
  const wire::Step put{.action = wire::Action::put, .value = large};
  CHECK(each({"a", "b", "c", "d"}, put).error().code == ErrorCode::too_large);
  for (const auto& [key, one] : stored) CHECK(records_in(one.contents()) == 0);
  CHECK(is_clean());
  CHECK(each({"a", "b"}, put));
}

TEST_CASE_FIXTURE(Bank, "a transaction may put the time into a key") {
  static constexpr Function stamp{"stamp",
                                  [](Draft& draft, BytesView) -> Result<Bytes> {
                                    draft.other(numbered(draft.shown_ms())).put("", "v", 0);
                                    return numbered(draft.shown_ms());
                                  },
                                  [](BytesView) { return false; }};
  tick = std::chrono::milliseconds(1);
  const Bytes key = apply("home", stamp, {}).value();
  CHECK(records_in(stored[key].contents()) == 1);
  CHECK(rpcs[Kind::lock] == 2);
}

TEST_CASE_FIXTURE(Bank, "guesses find many keys at once, but do not run away") {
  REQUIRE(each({numbered(5)}, {.action = wire::Action::put}));
  CHECK(apply("home", search_function, {}) == numbered(5));
  CHECK(rpcs[Kind::look] == limits::transaction_guesses);

  REQUIRE(each({numbered(5)}, {.action = wire::Action::remove}));
  CHECK(apply("home", search_function, {}).error().code == ErrorCode::too_large);
}

}  // namespace coterie::registers::transactions_test
