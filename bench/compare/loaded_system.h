#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "bench/compare/systems.h"
#include "bench/load/run.h"

namespace coterie::bench {

/// The database system being benchmarked, loaded with records and reusable for several
/// measurements. start() launches a new system, which is stopped when this object is destroyed.
/// at_seeds() uses a Coterie cluster that is already running.
class LoadedSystem {
 public:
  struct Options {
    /// Specifies the number of records to load, and the time limit for loading (`load_most`).
    Settings settings;
    /// The directory in which the servers' data directories are made. If it is empty, the system's
    /// directory for temporary files is used.
    std::string directory;
    std::string node;
    std::size_t shards = 1;
  };

  /// Starts the database system to be measured, and loads the benchmark's records into it.
  [[nodiscard]] static Result<LoadedSystem> start(const System& system, const Options& options,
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
