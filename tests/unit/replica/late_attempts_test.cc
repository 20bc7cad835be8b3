#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <vector>

#include "node/replica/merge.h"
#include "node/replica/mint.h"
#include "node/replica/purge.h"
#include "storage/records/key.h"
#include "storage/records/versions.h"

// A put is given up, repeated and then deleted. These tests try every order of that with the
// arrival of the first attempt, merges and a purge, on three owners.
namespace coterie::late_attempts_test {
namespace {

const Bytes key = encode_key({.bucket = BucketId{1}, .partition_key = "k"}).value();
constexpr std::uint64_t window_end_ms = 100'000;

struct Scope {
  Resolver resolver = Resolver::lww;
  std::array<std::int64_t, 3> skew_ms{};
  bool has_window = true;
  bool names_attempt = true;
};

struct State {
  std::array<std::optional<Bytes>, 3> records;
  int step = 0;  // 1: the window has closed, 2: the put is answered, 3: the delete is answered
  bool has_arrived = false;
  auto operator<=>(const State&) const = default;
};

struct Search {
  [[nodiscard]] WallTime time(const State& state, std::size_t owner) const {
    // The ports wait only for their own clock. In buckets with siblings, the SDK waits for all.
    const std::int64_t wait_ms = scope.resolver == Resolver::lww ? 0 : 1000;
    const std::int64_t ms = state.step == 0 ? -600 : wait_ms + state.step;
    return WallTime(
        std::chrono::milliseconds(std::int64_t{window_end_ms} + ms + scope.skew_ms[owner]));
  }
  static replica::PartitionCopy copy(std::uint64_t actor) {
    return {PartitionId{0}, ActorId{actor}, ConfigurationNumber{1}, Generation{0}};
  }
  void write(State& state, std::size_t owner, replica::MintRequest request) const {
    request.resolver = scope.resolver;
    request.now = time(state, owner);
    auto minter = copy(10 + request.id.low);
    HybridClock clock;
    const auto minted = replica::mint(minter, clock, key, state.records[owner], request);
    if (minted) state.records[owner] = minted->record;
  }
  void send(State& state, std::size_t from, std::size_t to) const {
    if (!state.records[from]) return;
    const auto merged = replica::merge(copy(99), key, state.records[to], *state.records[from],
                                       {.resolver = scope.resolver})
                            .value();
    if (merged.outcome == replica::MergeOutcome::take_incoming)
      state.records[to] = state.records[from];
    if (merged.outcome == replica::MergeOutcome::take_merged) state.records[to] = merged.record;
  }
  /// The client's next step, with the quorum of `at` and `other`.
  [[nodiscard]] State advanced(State state, std::size_t at, std::size_t other) const {
    if (state.step == 1) {
      write(state, at,
            {.id = {7, 2},
             .value = "v",
             .repeats_after_ms = scope.names_attempt ? window_end_ms : 0});
    } else if (state.step == 2) {
      send(state, other, at);
      const Record read = decode_record(key, state.records[at].value()).value();
      const Bytes context = encode_context(key, {read.context, greatest_timestamp(read)});
      write(state, at, {.id = {8, 3}, .context = context, .is_delete = true});
    }
    if (state.step++ > 0) send(state, at, other);
    return state;
  }
  /// Whether a read of the owners `at` and `other` returns a value.
  [[nodiscard]] bool shows_value(State state, std::size_t at, std::size_t other) const {
    send(state, other, at);
    return state.records[at] &&
           !std::ranges::all_of(decode_record(key, *state.records[at])->siblings,
                                &Sibling::is_delete);
  }
  [[nodiscard]] bool may_purge(const State& state) const {
    return std::ranges::all_of(std::array{0U, 1U, 2U}, [&](std::size_t at) {
      return state.records[at] && state.records[at] == state.records[0] &&
             replica::purgeable(decode_record(key, *state.records[at]).value(), scope.resolver,
                                time(state, at)) == wire::Purging::erase;
    });
  }
  [[nodiscard]] bool finds_undone_delete() const {
    std::set<State> seen;
    for (std::vector<State> open(1); !open.empty();) {
      const State state = open.back();
      open.pop_back();
      if (!seen.insert(state).second) continue;
      if (may_purge(state)) open.emplace_back(state).records = {};
      if (!state.has_arrived) {
        open.emplace_back(state).has_arrived = true;
        write(open.back(), 0,
              {.id = {7, 1}, .value = "v", .not_after_ms = scope.has_window ? window_end_ms : 0});
      }
      for (std::size_t pair = 0; pair < 6; ++pair) {
        const std::size_t at = pair / 2;
        const std::size_t other = (at + 1 + pair % 2) % 3;
        if (state.step == 3 && shows_value(state, at, other)) return true;
        if (state.step < 3) open.push_back(advanced(state, at, other));
        send(open.emplace_back(state), at, other);
      }
    }
    return false;
  }

  Scope scope;
};

/// Tries all combinations of clocks that are right, behind and ahead.
bool can_undo(Scope scope) {
  for (std::int64_t n = 0; n < 27; ++n) {
    scope.skew_ms = {(n % 3 - 1) * 500, (n / 3 % 3 - 1) * 500, (n / 9 - 1) * 500};
    if (Search{scope}.finds_undone_delete()) return true;
  }
  return false;
}

}  // namespace

TEST_CASE("the first attempt of a repeated put undoes no delete, and both rules are needed") {
  for (const Resolver resolver : {Resolver::lww, Resolver::siblings}) {
    CHECK_FALSE(can_undo({.resolver = resolver}));
    CHECK(can_undo({.resolver = resolver, .has_window = false}));
    CHECK(can_undo({.resolver = resolver, .names_attempt = false}));
  }
}

TEST_CASE("a put that repeats an impossible attempt is refused") {
  auto copy = Search::copy(1);
  HybridClock clock;
  for (const replica::MintRequest& request :
       {replica::MintRequest{.id = {1, UINT64_MAX}, .repeats_after_ms = 1},
        replica::MintRequest{.id = {1, 2}, .repeats_after_ms = UINT64_MAX}}) {
    CHECK(replica::mint(copy, clock, key, {}, request).error().code == ErrorCode::invalid_argument);
  }
}

}  // namespace coterie::late_attempts_test
