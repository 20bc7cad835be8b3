#include "bench/compare/loaded_system.h"

#include <cstdio>
#include <string>
#include <utility>

#include "base/env/posix/system.h"

namespace coterie::bench {
namespace {

const RunEvents no_events{.on_phase = [](const std::string&) {}, .on_second = [](const Second&) {}};
constexpr std::size_t load_pipeline = 16;

}  // namespace

LoadedSystem::LoadedSystem(const Settings& settings)
    : pids_(settings.server_pids),
      space_(std::make_shared<KeySpace>(settings.bucket, settings.key_prefix, settings.records)) {}

Result<LoadedSystem> LoadedSystem::start(const System& system, const Settings& settings,
                                         Place place, const std::atomic<bool>& interrupted) {
  LoadedSystem subject(settings);
  auto directory = TemporaryDirectory::make(place.directory);
  if (!directory) return std::unexpected(directory.error());
  subject.directory_.emplace(std::move(*directory));
  place.directory = subject.directory_->path();
  auto running = system.start(system, place);
  if (!running) return std::unexpected(running.error());
  subject.running_.emplace(std::move(*running));
  subject.pids_ = subject.running_->pids();
  if (auto loaded = subject.load(settings, interrupted); !loaded) {
    return std::unexpected(loaded.error());
  }
  return subject;
}

Result<LoadedSystem> LoadedSystem::at_seeds(const Settings& settings,
                                            const std::atomic<bool>& interrupted) {
  LoadedSystem subject(settings);
  if (auto loaded = subject.load(settings, interrupted); !loaded) {
    return std::unexpected(loaded.error());
  }
  return subject;
}

Result<void> LoadedSystem::load(Settings settings, const std::atomic<bool>& interrupted) {
  settings.pipeline = load_pipeline;
  settings.is_loading = true;
  settings.is_running = false;
  settings.server_pids = pids_;
  Target target{.make_session = {}, .space = space_};
  if (running_) target.make_session = running_->sessions(settings, *space_);
  auto report = run(settings, no_events, interrupted, target);
  if (!report) return std::unexpected(report.error());
  for (const auto& [code, error] : report->load->total.tally.errors) {
    if (code != ErrorCode::condition_failed) {
      return fail(ErrorCode::unavailable, "loading failed: " + error.message);
    }
    // After CouchDB's status 202 or 409, at least one node has the record, so measuring can go on.
    std::fprintf(stderr, "loading: writes without a quorum: %s; for example %s\n",
                 std::to_string(error.count).c_str(), error.message.c_str());
  }
  return {};
}

Result<PhaseReport> LoadedSystem::measure(Settings settings,
                                          const std::atomic<bool>& interrupted) const {
  settings.is_loading = false;
  settings.is_running = true;
  settings.records = records();
  // With the same seed, a measurement would put the values that the previous one has stored.
  // MongoDB writes nothing for such a put.
  settings.random_seed = random_bits();
  settings.server_pids = pids_;
  Target target{.make_session = {}, .space = space_};
  if (running_) target.make_session = running_->sessions(settings, *space_);
  auto report = run(settings, no_events, interrupted, target);
  if (!report) return std::unexpected(report.error());
  if (!report->run) return fail(ErrorCode::closed, "interrupted");
  return std::move(*report->run);
}

}  // namespace coterie::bench
