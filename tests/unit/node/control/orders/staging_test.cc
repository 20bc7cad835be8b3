#include "node/control/orders/staging.h"

#include <optional>

#include <doctest/doctest.h>

#include "node/common/identity.h"
#include "ring/plan/plan.h"
#include "tests/sim/env/file.h"
#include "tests/sim/env/worker.h"
#include "tests/sim/env/world.h"
#include "tests/unit/node/samples.h"

using namespace coterie;

namespace {

struct Disk {
  sim::SimWorld sim{1};
  sim::NodeIndex node = sim.add_node();
  sim::SimFileSystem files{sim, node};
  FileJobs jobs{files};

  Staging opened() {
    Staging staging(jobs);
    REQUIRE(staging.open());
    return staging;
  }
};

void must_succeed(const Result<void>& stored) {
  REQUIRE(stored);
}

Member newcomer(std::uint64_t number) {
  return {.id = node_id(number), .zone = "z", .weight = 3, .address = "10.0.0.9:1"};
}

std::shared_ptr<const Epoch> changed(const Epoch& base, auto change) {
  EpochContents next = base.contents();
  next.number.number += 1;
  change(next);
  return std::make_shared<const Epoch>(*Epoch::make(std::move(next)));
}

}  // namespace

TEST_CASE("a staged number of copies is kept in format 2, and other changes keep format 1") {
  Disk disk;
  const auto body = [&disk] {
    const Bytes bytes = **read_file(disk.files, "staged");
    return bytes.substr(0, bytes.size() - 8);
  };
  auto staging = disk.opened();
  REQUIRE(staging.add(*sample_epoch(4), {}, plan::Replicas{2}));
  CHECK(body() == Bytes("\2\0\1\6\2\0\0\0\0", 9));
  CHECK(disk.opened().staged() == staging.staged());
  staging.clear();
  REQUIRE(staging.add(*sample_epoch(4), {}, plan::Leave{node_id(1)}));
  CHECK(body().starts_with(Bytes("\1\0\1\4", 4)));
}

TEST_CASE("the staged copies of sites are kept in format 3") {
  Disk disk;
  auto staging = disk.opened();
  REQUIRE(staging.add(*sample_epoch(4), {}, plan::Replicas{2, {{"east", 2}}}));
  CHECK((*read_file(disk.files, "staged"))->starts_with(Bytes("\3\0\1\6\2\0\0\0\6east=2\0", 16)));
  CHECK(disk.opened().staged() == staging.staged());
}

TEST_CASE("a staged balance is kept in format 4") {
  Disk disk;
  const auto epoch = sample_epoch(4);
  const PartitionId partition{5};
  const auto owners = epoch->owners(partition);
  const plan::Balance balance{{{{partition, {owners.rbegin(), owners.rend()}}, {1}}}};
  auto staging = disk.opened();
  REQUIRE(staging.add(*epoch, {}, balance));
  const Bytes start("\4\0\1\10\1\5\0\0\0\1\0\0\0\0\0\0\0\3", 18);
  CHECK((*read_file(disk.files, "staged"))->starts_with(start));
  CHECK(disk.opened().staged() == staging.staged());
}

TEST_CASE("what is staged is there again after a restart, in its order") {
  Disk disk;
  const auto epoch = sample_epoch(7);
  const std::vector<plan::StagedChange> all = {
      plan::Leave{.node = node_id(2)},
      plan::Weigh{.node = node_id(1), .weight = 5},
      plan::Rezone{.node = node_id(3), .zone = "elsewhere"},
      plan::Remove{.node = node_id(4)},
      plan::Join{.member = newcomer(20)},
      plan::Replace{
          .node = node_id(5), .by = {.id = node_id(21), .address = "10.0.0.10:1"}, .is_dead = true},
  };
  auto staging = disk.opened();
  for (const auto& change : all) REQUIRE(staging.add(*epoch, {}, change));
  CHECK(disk.opened().staged() == all);
  CHECK(staging.add(*epoch, {}, plan::Leave{.node = node_id(1)}).error().code ==
        ErrorCode::refused);
  CHECK(staging.remove(node_id(77)).error().code == ErrorCode::not_found);
  REQUIRE(staging.remove(node_id(21)));
  CHECK(disk.opened().staged().size() == 5);
  staging.clear();
  CHECK(disk.opened().staged().empty());
}

TEST_CASE(
    "what an epoch does is not staged any more; what it rules out is dropped, and it says so") {
  Disk disk;
  const auto epoch = sample_epoch(5);
  auto staging = disk.opened();
  REQUIRE(staging.add(*epoch, {}, plan::Weigh{.node = node_id(1), .weight = 5}));
  REQUIRE(staging.add(*epoch, {}, plan::Weigh{.node = node_id(2), .weight = 6}));
  REQUIRE(staging.add(*epoch, {}, plan::Join{.member = newcomer(20)}));
  const auto next = changed(*epoch, [](EpochContents& contents) {
    contents.members[0].weight = 5;
    contents.members.push_back({.id = node_id(30), .address = newcomer(20).address});
  });
  staging.settle(*next, {}, must_succeed);
  CHECK(staging.staged() ==
        std::vector<plan::StagedChange>{plan::Weigh{.node = node_id(2), .weight = 6}});
  for (const auto& known : {staging.dropped(), disk.opened().dropped()}) {
    REQUIRE(known.size() == 1);
    CHECK(known[0].find("join") == 0);
    CHECK(known[0].find("is the address of member") != std::string::npos);
  }
  staging.clear();
  CHECK(disk.opened().dropped().empty());
}

TEST_CASE("a damaged file of what was staged is told of, and does not keep a node from starting") {
  Disk disk;
  auto staging = disk.opened();
  REQUIRE(staging.add(*sample_epoch(4), {}, plan::Leave{.node = node_id(2)}));
  const Bytes good = **read_file(disk.files, "staged");
  for (std::size_t size = 0; size <= good.size(); ++size) {
    Bytes bad = good.substr(0, size);
    if (size == good.size()) bad[size / 2] ^= 1;
    REQUIRE(replace_file(disk.files, "staged", bad));
    const auto opened = disk.opened();
    CHECK(opened.staged().empty());
    CHECK(opened.dropped().size() == 1);
  }
}

TEST_CASE("a staged balance is dropped when the number of copies begins to change") {
  const auto epoch = sample_epoch(6);
  for (const std::uint32_t copies : {2U, 5U}) {
    const auto resize =
        plan::make_plan(*epoch, std::vector<plan::StagedChange>{plan::Replicas{copies}}, {});
    REQUIRE(resize);
    // The move has the first owners of the resize, so it must not be taken for done.
    const PartitionId first{0};
    const auto wanted = std::span(resize->owners).first(epoch->replicas());
    const plan::Balance balance{
        {{{first, {wanted.begin(), wanted.end()}}, epoch->configuration(first)}}};
    Disk disk;
    auto staging = disk.opened();
    REQUIRE(staging.add(*epoch, {}, balance));
    staging.settle(resize->next, {}, must_succeed);
    CHECK(staging.staged().empty());
    CHECK(staging.dropped().size() == 1);
  }
}

TEST_CASE("an edit is confirmed only when it is stored, and is undone if that fails") {
  Disk disk;
  sim::SimWorker worker(disk.sim, disk.node, disk.files);
  FileJobs jobs(disk.files, &worker);
  Staging staging(jobs);
  const auto stage = [&](std::uint64_t number) {
    std::optional<Result<void>> out;
    REQUIRE(staging.add(*sample_epoch(5), {}, plan::Leave{node_id(number)}));
    staging.when_stored([&out](Result<void> stored) { out = std::move(stored); });
    CHECK_FALSE(out.has_value());
    disk.sim.run_for(std::chrono::seconds(1));
    return out.value();
  };
  CHECK(stage(1));
  disk.sim.faults(disk.node).disk.sync_error = 1;
  CHECK_FALSE(stage(2));
  CHECK(staging.staged().size() == 1);
  CHECK(disk.opened().staged() == staging.staged());
}
