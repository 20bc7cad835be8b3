#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "base/error.h"
#include "bench/load/report.h"
#include "bench/load/settings.h"
#include "bench/protocols/session.h"
#include "bench/workload/key_space.h"

namespace coterie::bench {

struct RunEvents {
  std::function<void(const std::string& phase)> on_phase;
  std::function<void(const Second& second)> on_second;
};

/// The system to measure. If this is left empty, the bench connects to Settings::seeds.
struct Target {
  MakeSession make_session;
  /// The keys that the benchmark uses, with their contexts. Share this object between benchmark
  /// runs so that puts replace the values that earlier runs wrote. If null, run() creates one.
  std::shared_ptr<KeySpace> space;
};

/// Loads the records and runs the benchmark that `settings` describes. Blocks until it is done. If
/// `interrupted` becomes true, the benchmark stops early and the report says so. Returns an error
/// if the cluster is unreachable, a server process does not exist, or the bucket is unknown.
[[nodiscard]] Result<Report> run(const Settings& settings, const RunEvents& events,
                                 const std::atomic<bool>& interrupted, const Target& target = {});

/// Returns a factory for sessions that connect to the Coterie cluster at Settings::seeds and use
/// the configured R and W. `space` must outlive the sessions.
[[nodiscard]] MakeSession coterie_target(const Settings& settings, KeySpace& space);

}  // namespace coterie::bench
