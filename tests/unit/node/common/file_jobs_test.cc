#include "node/common/file_jobs.h"

#include <doctest/doctest.h>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "base/limits/disk_limits.h"
#include "node/common/identity.h"
#include "tests/sim/env/file.h"
#include "tests/sim/env/worker.h"
#include "tests/sim/env/world.h"

namespace coterie::file_jobs_test {
namespace {

using Codes = std::vector<std::optional<ErrorCode>>;

struct World {
  void stall(unsigned seconds) {
    sim.faults(node).work_stalled_until = sim.now() + std::chrono::seconds(seconds);
  }
  void pass(unsigned seconds) {
    for (unsigned i = 0; i < seconds; ++i) {
      sim.run_for(std::chrono::seconds(1));
      jobs.tick();
    }
  }
  void write(const std::string& content) {
    jobs.replace("file", content, [this](const Result<void>& kept) {
      ended.push_back(kept ? std::nullopt : std::optional(kept.error().code));
    });
  }

  sim::SimWorld sim{1};
  sim::NodeIndex node = sim.add_node();
  sim::SimFileSystem disk{sim, node};
  sim::SimWorker worker{sim, node, disk};
  FileJobs jobs{disk, &worker};
  Codes ended;
};

}  // namespace

TEST_CASE_FIXTURE(World, "file jobs: a slow disk fails no job") {
  stall(limits::file_job_seconds - 1);
  write("first");
  write("second");
  std::size_t ended_before_wait = 0;
  jobs.wait([&](const Result<void>&) { ended_before_wait = ended.size(); });
  CHECK(ended.empty());
  pass(2 * limits::file_job_seconds);
  CHECK(ended == Codes(2));
  CHECK(ended_before_wait == 2);
  CHECK(read_file(disk, "file") == "second");
}

TEST_CASE_FIXTURE(World,
                  "file jobs: in a hang each job fails once, and afterwards jobs work again") {
  stall(limits::file_job_seconds + 5);
  write("first");
  write("second");
  pass(limits::file_job_seconds);
  CHECK(jobs.is_hung());
  write("third");
  CHECK(ended == Codes(3, ErrorCode::io));
  pass(6);
  CHECK_FALSE(jobs.is_hung());
  write("fourth");
  pass(1);
  REQUIRE(ended.size() == 4);
  CHECK(ended.back() == std::nullopt);
  CHECK(read_file(disk, "file") == "fourth");
}

TEST_CASE_FIXTURE(World, "file jobs: their number is limited") {
  for (std::size_t i = 0; i <= limits::file_jobs; ++i) write("content");
  CHECK(ended == Codes{ErrorCode::overloaded});
}

}  // namespace coterie::file_jobs_test
