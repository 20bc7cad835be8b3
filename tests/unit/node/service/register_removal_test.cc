#include <doctest/doctest.h>

#include <deque>
#include <string>
#include <utility>

#include "base/wire/batch.h"
#include "node/service/range_removal.h"

namespace coterie::service::register_removal_test {
namespace {

using namespace std::chrono_literals;

/// Unlike HandClock, this clock also moves the wall time.
struct MovingClock final : Clock {
  [[nodiscard]] Instant now() const override { return Instant(passed); }
  [[nodiscard]] WallTime wall_now() const override { return WallTime(passed); }
  std::chrono::milliseconds passed{0};
};

/// A removal in a linearizable bucket, whose calls the test answers.
struct Removal final : LocalClient {
  explicit Removal(std::uint64_t not_after_ms = 60'000) {
    const Bucket bucket{.kind = BucketKind::linearizable};
    remove_range(*this, clock, bucket, 3,
                 {.partition_key = Bytes("key"),
                  .sort_key_from = Bytes("a"),
                  .sort_key_to = Bytes("b"),
                  .not_after_ms = not_after_ms},
                 clock.now() + 1s, [this](const Result<wire::RemoveRangeReply>& reply) {
                   outcome = reply ? std::to_string(reply->removed) : "failed";
                   if (!reply) failure = reply.error().code;
                 });
  }
  void apply(Call call, Then<wire::ApplyReply> then) override {
    CHECK(call.partition_key == "key");
    CHECK(call.not_after_ms != 0);
    CHECK(call.arguments == wire::encode(wire::RangeRead{.from = "a", .to = "b"}));
    waiting.push_back(std::move(then));
  }
  void get(const wire::Get& /*get*/, Then<wire::GetReply> /*then*/) override {}
  void put(const wire::Put& /*put*/, Then<wire::PutReply> /*then*/) override {}
  void scan(const wire::Scan& /*scan*/, Then<wire::ScanReply> /*then*/) override {}
  void answer(const wire::RangeReply& reply) {
    REQUIRE(waiting.size() == 1);
    auto then = std::move(waiting.front());
    waiting.pop_front();
    then(wire::ApplyReply{.result = wire::encode(reply)});
  }

  MovingClock clock;
  std::deque<Then<wire::ApplyReply>> waiting;
  std::string outcome;
  ErrorCode failure{};
};

}  // namespace

TEST_CASE("a removal from a register calls again while expired records are left") {
  Removal removal;
  removal.answer({.has_more = true});
  CHECK(removal.outcome.empty());
  removal.answer({.count = 7});
  CHECK(removal.outcome == "7");
}

TEST_CASE("a removal from a register makes no call after its time has ended") {
  Removal slow;
  slow.clock.passed = 1s;
  slow.answer({.has_more = true});
  CHECK(slow.failure == ErrorCode::overloaded);
  CHECK(slow.waiting.empty());

  Removal late(10);
  late.clock.passed = 500ms;
  late.answer({.has_more = true});
  CHECK(late.failure == ErrorCode::expired);
  CHECK(late.waiting.empty());
}

}  // namespace coterie::service::register_removal_test
