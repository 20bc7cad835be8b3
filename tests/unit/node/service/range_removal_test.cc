#include "node/service/range_removal.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace coterie::service::range_removal_test {
namespace {

using namespace std::chrono_literals;

struct StillClock final : Clock {
  [[nodiscard]] Instant now() const override { return {}; }
  [[nodiscard]] WallTime wall_now() const override { return {}; }
};

/// A removal in an eventual bucket with three copies. Its scan finds `page`.
struct Removal final : LocalClient {
  Removal(const Bucket& bucket, wire::Quorum w, wire::ScanReply found = {}, wire::Quorum r = {})
      : page(std::move(found)) {
    remove_range(*this, clock, bucket, 3, {.partition_key = "key", .r = r, .w = w},
                 clock.now() + 1s, [this](const Result<wire::RemoveRangeReply>& reply) {
                   if (reply) removed = reply->removed;
                 });
    for (auto& then : std::exchange(waiting, {})) then(wire::PutReply{});
  }
  void apply(Call /*call*/, Then<wire::ApplyReply> /*then*/) override {}
  void get(const wire::Get& /*get*/, Then<wire::GetReply> /*then*/) override {}
  void put(const wire::Put& put, Then<wire::PutReply> then) override {
    CHECK(put.is_delete);
    deleted += Bytes(put.key.sort_key) + ":" + Bytes(put.context) + " ";
    waiting.push_back(std::move(then));
  }
  void scan(const wire::Scan& scan, Then<wire::ScanReply> then) override {
    CHECK(scan.for_removal);
    read_with = scan.r.count;
    scan_w = scan.w.count;
    then(page);
  }

  StillClock clock;
  wire::ScanReply page;
  std::vector<Then<wire::PutReply>> waiting;
  std::uint8_t read_with = 0;
  std::uint8_t scan_w = 0;
  Bytes deleted;
  std::optional<std::uint64_t> removed;
};

}  // namespace

TEST_CASE("a range delete reads the higher of R and W owners") {
  using Q = wire::Quorum;
  CHECK(Removal({.r = 3, .w = 3}, {Q::quorum}).read_with == Q::bucket_default);
  CHECK(Removal({.r = 1, .w = 3}, {Q::quorum}).read_with == Q::quorum);
  CHECK(Removal({.r = 1, .w = 3}, {}).read_with == 3);
  CHECK(Removal({.r = 3, .w = 1}, {2}).read_with == Q::bucket_default);
  CHECK(Removal({.r = 2, .w = 2}, {1}).read_with == Q::bucket_default);
  CHECK(Removal({.r = 2, .w = 2}, {Q::all}).read_with == Q::all);
}

TEST_CASE("a range delete keeps a stated R, and a local one stays in its site") {
  CHECK(Removal({}, {wire::Quorum::all}, {}, {1}).read_with == 1);
  CHECK(Removal({}, {wire::Quorum::local}).read_with == wire::Quorum::local);
}

TEST_CASE("a range delete deletes a half-deleted record again, but does not count it") {
  const Removal removal(
      {}, {},
      {.entries = {{.sort_key = "a", .context = "x"},
                   {.sort_key = "b", .context = "y", .siblings = {wire::SiblingView{}}}}});
  CHECK(removal.deleted == "a:x b:y ");
  CHECK(removal.removed == 1);
}

TEST_CASE("the scan of a range delete states the W of its deletes") {
  using Q = wire::Quorum;
  CHECK(Removal({.r = 1, .w = 3}, {}, {}, {1}).scan_w == 3);
  CHECK(Removal({.r = 1, .w = 3}, {1}).scan_w == 1);
  CHECK(Removal({.r_sites = SiteQuorum::local, .w_sites = SiteQuorum::each}, {}).scan_w == Q::each);
}

TEST_CASE("the delete of a scanned record ends only when W owners hold the newer value") {
  const auto outcome = [](const Result<wire::PutReply>& second) {
    Removal client({}, {});
    std::optional<ErrorCode> code;
    remove_scanned(client, Resolver::lww, {.context = "x", .is_delete = true},
                   [&code](const Result<wire::PutReply>& reply) { code = reply.error().code; });
    std::exchange(client.waiting, {}).at(0)(fail(ErrorCode::refused, "newer"));
    CHECK(!code);
    CHECK(client.deleted == ":\xffx :\xff\xffx ");
    client.waiting.at(0)(second);
    return code;
  };
  CHECK(outcome(wire::PutReply{}) == ErrorCode::refused);
  CHECK(outcome(fail(ErrorCode::invalid_argument, "an older node")) == ErrorCode::refused);
  CHECK(outcome(fail(ErrorCode::unknown_outcome, "too few")) == ErrorCode::unknown_outcome);
}

}  // namespace coterie::service::range_removal_test
