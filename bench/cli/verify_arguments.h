#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "bench/verify/settings.h"

namespace coterie::bench {

/// Defines and reads the options of the command `verify`.
class VerifyArguments {
 public:
  /// Adds the command to `app`, which must not parse after this object is gone.
  explicit VerifyArguments(CLI::App& app);
  VerifyArguments(const VerifyArguments&) = delete;
  VerifyArguments& operator=(const VerifyArguments&) = delete;

  [[nodiscard]] bool is_typed() const;
  /// Returns an error if an option has an invalid value.
  [[nodiscard]] Result<verify::Settings> settings();

 private:
  void add_run_options();
  void add_cluster_options();
  [[nodiscard]] Result<void> interpret_cluster();
  [[nodiscard]] Result<void> interpret_local();

  CLI::App& command_;
  verify::Settings out_;
  verify::LocalSettings local_;
  std::vector<std::string> seeds_;
  std::vector<std::string> admin_;
  std::vector<std::string> http_;
  std::string profile_;
  std::string site_;
  std::string sites_;
  std::size_t nodes_ = 5;
  std::string workloads_ = "all";
  std::string faults_ = "none";
  std::string quorums_ = "1/1,1/2,2/2";
  double duration_s_ = 60;
  std::int64_t deadline_ms_ = 2000;
  std::optional<std::uint64_t> seed_;
  bool is_local_ = false;
};

}  // namespace coterie::bench
