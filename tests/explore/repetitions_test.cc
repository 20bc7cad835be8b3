#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/wire/write_names.h"
#include "node/coordinator/common/visible.h"
#include "node/replica/merge.h"
#include "node/replica/mint.h"
#include "node/replica/purge.h"
#include "storage/records/key.h"
#include "storage/records/versions.h"
#include "tests/explore/explorer.h"

// A sender gives the put "v" up and repeats it. Each attempt may reach its owner at any time, or
// never. Another client reads one owner, and overwrites what it has seen at one owner. So the rules
// must hold for R = 1 and W = 1, and thereby for all quorums.
namespace coterie::repetitions_test {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t owners = 3;
constexpr WallTime start{1000s};
/// The sender's clock in each period. Attempt n is sent when period n begins.
constexpr std::array<std::chrono::milliseconds, 4> periods = {0ms, 300ms, 600ms, 3000ms};
const wire::Key put_key{.bucket = BucketId{1}, .partition_key = "k"};
const Bytes key = encode_key({.bucket = BucketId{1}, .partition_key = "k"}).value();

std::uint64_t window_end_ms(std::size_t attempt) {
  return static_cast<std::uint64_t>((start + periods[attempt] + 250ms).time_since_epoch().count());
}

/// When the same sender begins the put "w" of the key.
enum class Second : std::uint8_t { never, at_once, after_doubt };

struct Scope {
  Resolver resolver = Resolver::siblings;
  std::size_t attempts = 2;
  bool overwrites = true;
  bool deletes = true;  ///< if false, the other client puts "y"
  Second second = Second::never;
  std::array<std::chrono::milliseconds, owners> skews{};
};

enum class Act : std::uint8_t { wait, attempt, second, read, overwrite, send, purge };
struct Action {
  Act act = Act::wait;
  std::size_t at = 0;
  std::size_t from = 0;
};

std::string describe(const Action& action) {
  const std::string at = std::to_string(action.at);
  const std::array<std::string, 7> texts = {
      "time passes",
      "attempt " + at + " reaches owner " + at,
      "the second put reaches owner " + at,
      "the client reads owner " + at,
      "the client overwrites at owner " + at,
      "owner " + std::to_string(action.from) + " sends its record to owner " + at,
      "all owners purge"};
  return texts[static_cast<std::size_t>(action.act)];
}

class World {
 public:
  explicit World(const Scope& scope) : scope_(scope) {
    WriteNames names(7);
    WriteNames::Taken first = names.take(put_key, scope.resolver, start).value();
    name_ = first.name;
    if (scope.second == Second::after_doubt) names.give_back(first, true);
    second_name_ = names.take(put_key, scope.resolver, start).value().name;
  }

  [[nodiscard]] std::vector<Action> actions() const {
    std::vector<Action> out;
    if (period_ + 1 < periods.size()) out.push_back({Act::wait});
    const bool has_second = !is_second_sent_ && scope_.second != Second::never &&
                            (scope_.second == Second::at_once || period_ > 0);
    for (std::size_t at = 0; at < owners; ++at) {
      if (at < scope_.attempts && at <= period_ && !has_arrived_[at]) {
        out.push_back({Act::attempt, at});
      }
      if (has_second) out.push_back({Act::second, at});
      if (scope_.overwrites && !context_ && count(records_[at], "v") > 0) {
        out.push_back({Act::read, at});
      }
      // In a merging bucket, a write removes only what its own read has found.
      if (context_ && !has_overwritten_ &&
          (scope_.resolver != Resolver::merge || count(records_[at], "v") > 0)) {
        out.push_back({Act::overwrite, at});
      }
      for (std::size_t from = 0; from < owners; ++from) {
        if (records_[from] && records_[from] != records_[at]) out.push_back({Act::send, at, from});
      }
    }
    if (may_purge()) out.push_back({Act::purge});
    return out;
  }

  void perform(const Action& action) {
    const std::size_t at = action.at;
    if (action.act == Act::wait) ++period_;
    if (action.act == Act::attempt) attempt(at);
    if (action.act == Act::second) {
      is_second_sent_ = true;
      is_second_stored_ = mint(at, named(second_name_, "w")).has_value();
    }
    if (action.act == Act::read) context_ = coordinator::context_of(key, decoded(records_[at]));
    if (action.act == Act::overwrite) {
      has_overwritten_ = mint(at, {.id = {9, 1},
                                   .context = *context_,
                                   .value = scope_.deletes ? "" : "y",
                                   .is_delete = scope_.deletes})
                             .has_value();
    }
    if (action.act == Act::send) records_[at] = merged(records_[at], records_[action.from]);
    if (action.act == Act::purge) purge();
  }

  [[nodiscard]] std::string violation() const {
    const auto end = merged(merged(records_[0], records_[1]), records_[2]);
    if (end != merged(merged(records_[2], records_[1]), records_[0])) {
      return "the order of the merges matters";
    }
    if (count(end, "v") > 1) return "the value stands twice";
    if (has_overwritten_ && count(end, "v") > 0) return "the overwritten value is back";
    if (has_overwritten_ && !scope_.deletes && count(end, "y") == 0) return "the overwrite is lost";
    if (is_stored_ && !has_overwritten_ && count(end, "v") == 0) return "the put is lost";
    if (is_second_stored_ && count(end, "w") == 0) return "the second put is lost";
    if (is_in_doubt_ && !has_purged_) return "a repetition fails, although nothing was purged";
    return {};
  }

  [[nodiscard]] Bytes fingerprint() const {
    Bytes out;
    for (const auto& bytes : {records_[0], records_[1], records_[2], context_}) {
      out += std::to_string(bytes.value_or("").size()) + ":" + bytes.value_or("");
    }
    for (std::size_t at = 0; at < owners; ++at) {
      out += std::to_string(sequences_[at]) + (has_arrived_[at] ? "a" : "-");
    }
    for (const bool flag : {is_stored_, is_in_doubt_, has_overwritten_, has_purged_,
                            is_second_sent_, is_second_stored_}) {
      out += flag ? '1' : '0';
    }
    return out + std::to_string(period_) + " " + std::to_string(forgotten_.value);
  }

 private:
  using Stored = std::optional<Bytes>;

  [[nodiscard]] WallTime time(std::size_t at) const {
    return start + periods[period_] + scope_.skews[at];
  }
  static Record decoded(const Stored& stored) {
    return stored ? decode_record(key, *stored).value() : Record();
  }
  /// Counts the siblings, and not only those that a read shows.
  static std::ptrdiff_t count(const Stored& stored, BytesView value) {
    return std::ranges::count_if(decoded(stored).siblings, [value](const Sibling& sibling) {
      return !sibling.is_delete && sibling.value.ends_with(value);
    });
  }
  static replica::PartitionCopy copy_of(std::uint64_t actor) {
    return {PartitionId{0}, ActorId{actor}, ConfigurationNumber{1}, Generation{0}};
  }
  [[nodiscard]] Stored merged(const Stored& own, const Stored& other) const {
    if (!other) return own;
    const auto both =
        replica::merge(copy_of(99), key, own, *other, {.resolver = scope_.resolver}).value();
    if (both.outcome == replica::MergeOutcome::take_merged) return both.record;
    return both.outcome == replica::MergeOutcome::take_incoming ? other : own;
  }
  static replica::MintRequest named(const WriteName& name, BytesView value) {
    return {.id = {name.request_high(), name.repetition + 1U}, .value = value, .name = name};
  }

  Result<void> mint(std::size_t at, replica::MintRequest request) {
    request.resolver = scope_.resolver;
    request.now = time(at);
    request.forgotten = forgotten_;
    replica::PartitionCopy copy = copy_of(10 + at);
    while (copy.last_sequence() < sequences_[at]) (void)copy.next_dot();
    HybridClock clock;
    const auto minted = replica::mint(copy, clock, key, records_[at], request);
    if (!minted) return std::unexpected(minted.error());
    sequences_[at] = copy.last_sequence();
    if (!minted->is_known) records_[at] = minted->record;
    return {};
  }

  void attempt(std::size_t number) {
    has_arrived_[number] = true;
    WriteName name = name_;
    name.repetition = static_cast<std::uint8_t>(number);
    replica::MintRequest request = named(name, "v");
    request.not_after_ms = window_end_ms(number);
    request.repeats_after_ms = number == 0 ? 0 : window_end_ms(number - 1);
    const Result<void> done = mint(number, request);
    is_stored_ |= done.has_value();
    is_in_doubt_ |= !done && done.error().code != ErrorCode::expired;
  }

  [[nodiscard]] std::optional<merging::Due> due(std::size_t at) const {
    if (!records_[at] || records_[at] != records_[0]) return std::nullopt;
    return replica::purge_for(decoded(records_[at]), scope_.resolver, time(at));
  }
  [[nodiscard]] bool may_purge() const { return due(0) && due(1) && due(2); }
  void purge() {
    const merging::Due work = due(0).value();
    const replica::Purged purged =
        replica::purge({.key = key, .digest = work.digest, .what = work.what}, records_[0],
                       scope_.resolver, time(0))
            .value();
    forgotten_ = std::max(forgotten_, purged.forgotten);
    has_purged_ = true;
    records_.fill(purged.outcome == replica::PurgeOutcome::erase ? Stored() : purged.record);
  }

  Scope scope_;
  WriteName name_;
  WriteName second_name_;
  std::array<Stored, owners> records_;
  std::array<std::uint64_t, owners> sequences_{};
  std::array<bool, owners> has_arrived_{};
  std::size_t period_ = 0;
  Timestamp forgotten_;
  Stored context_;  // of the other client's read
  bool is_stored_ = false;
  bool is_in_doubt_ = false;
  bool has_overwritten_ = false;
  bool has_purged_ = false;
  bool is_second_sent_ = false;
  bool is_second_stored_ = false;
};

void explore_all(const Scope& scope, std::size_t least_states) {
  const explore::Explored explored = explore::Explorer(World(scope)).run();
  INFO("resolver ", static_cast<int>(scope.resolver), ", skews ", scope.skews[0].count(), " ",
       scope.skews[1].count(), " ", scope.skews[2].count(), ", states ", explored.states);
  REQUIRE_MESSAGE(explored.violation.empty(), explored.violation);
  CHECK(explored.states >= least_states);
}

constexpr std::array resolvers = {Resolver::siblings, Resolver::lww, Resolver::merge};

}  // namespace

TEST_CASE("a put that is repeated twice has one effect, whenever it is deleted or replaced") {
  for (const Resolver resolver : resolvers) {
    for (const bool deletes : {true, false}) {
      explore_all({.resolver = resolver, .attempts = 3, .deletes = deletes}, 1000);
    }
  }
}

TEST_CASE("a repeated put has one effect, whichever clocks are wrong") {
  for (const Resolver resolver : resolvers) {
    for (int n = 0; n < 27; ++n) {
      const auto skew = [n](int digit) { return (n / digit % 3 - 1) * 500ms; };
      // An owner whose clock is ahead refuses its attempt, so some of these worlds are tiny.
      explore_all({.resolver = resolver, .skews = {skew(1), skew(3), skew(9)}}, 2);
    }
  }
}

TEST_CASE("another put of the same sender and key does not pass for an attempt") {
  for (const Second second : {Second::at_once, Second::after_doubt}) {
    explore_all({.overwrites = false, .second = second}, 500);
  }
}

}  // namespace coterie::repetitions_test
