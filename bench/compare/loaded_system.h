#pragma once

#include <atomic>
#include <memory>
#include <optional>

#include "bench/compare/systems.h"
#include "bench/load/run.h"

namespace coterie::bench {

/// The database system being benchmarked, loaded with records and reusable for several
/// measurements. start() launches a new system, which is stopped when this object is destroyed.
/// at_seeds() uses a Coterie cluster that is already running.
class LoadedSystem {
 public:
  /// Starts the database system to be measured, and loads the benchmark's records into it. The
  /// servers get a new directory in `place.directory`, or in the system's directory for temporary
  /// files if that is empty.
  [[nodiscard]] static Result<LoadedSystem> start(const System& system, const Settings& settings,
                                                  Place place,
                                                  const std::atomic<bool>& interrupted);
  /// Connects to a running cluster through the seed addresses in `settings`, and loads the
  /// benchmark's records into it.
  [[nodiscard]] static Result<LoadedSystem> at_seeds(const Settings& settings,
                                                     const std::atomic<bool>& interrupted);

  /// Runs one measurement and returns its report. The records and server processes specified in
  /// `settings` are ignored, because this object has its own.
  [[nodiscard]] Result<PhaseReport> measure(Settings settings,
                                            const std::atomic<bool>& interrupted) const;

  /// Returns how many records were loaded.
  [[nodiscard]] std::uint64_t records() const { return space_->loaded(); }

 private:
  explicit LoadedSystem(const Settings& settings);
  Result<void> load(Settings settings, const std::atomic<bool>& interrupted);

  std::optional<TemporaryDirectory> directory_;
  // Declared after directory_, so that the servers stop before their directory is removed.
  std::optional<RunningSystem> running_;
  std::vector<int> pids_;
  std::shared_ptr<KeySpace> space_;
};

}  // namespace coterie::bench
