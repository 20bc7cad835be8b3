#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "base/error.h"
#include "bench/key_space.h"
#include "bench/report.h"
#include "bench/session.h"
#include "bench/settings.h"

namespace coterie::bench {

struct RunEvents {
  std::function<void(const std::string& phase)> on_phase;
  std::function<void(const Second& second)> on_second;
};

/// The system to measure. If this is left empty, the bench connects to Settings::seeds.
struct Target {
  MakeSession make_session;
  /// The records of the run. If several runs share this object, they also share the contexts, so
  /// that puts replace the values of earlier runs. If it is null, the run makes a new one.
  std::shared_ptr<KeySpace> space;
};

/// Loads records and performs the measured run, as the settings say. Blocks until the end. If
/// `interrupted` becomes true, it ends early, and the report says so. Returns an error if the
/// cluster cannot be reached, if a server process does not exist, or if the bucket is unknown.
[[nodiscard]] Result<Report> run(const Settings& settings, const RunEvents& events,
                                 const std::atomic<bool>& interrupted, const Target& target = {});

/// Makes sessions for the Coterie cluster at the seeds in the settings, with their R and W. `space`
/// must outlive the sessions.
[[nodiscard]] MakeSession coterie_target(const Settings& settings, KeySpace& space);

}  // namespace coterie::bench
