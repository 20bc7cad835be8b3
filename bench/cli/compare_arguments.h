#pragma once

#include <memory>
#include <optional>
#include <variant>

#include "bench/compare/compare.h"
#include "bench/compare/sweep.h"

namespace CLI {
class App;
}  // namespace CLI

namespace coterie::bench {

/// Defines and reads the options of the commands `compare` and `sweep`.
class CompareArguments {
 public:
  /// Adds the `compare` and `sweep` commands to `app`. Both arguments must outlive this object.
  CompareArguments(CLI::App& app, tool::Access& access);
  CompareArguments(const CompareArguments&) = delete;
  CompareArguments& operator=(const CompareArguments&) = delete;
  ~CompareArguments();

  /// Returns the settings of `compare` or `sweep`, or nullopt if the user typed another command.
  /// Call it after `app` has parsed the command line. Returns an error if an option has an invalid
  /// value.
  [[nodiscard]] Result<std::optional<std::variant<CompareSettings, SweepSettings>>> asked();

 private:
  struct Raw;
  std::unique_ptr<Raw> raw_;
  tool::Access& access_;
};

}  // namespace coterie::bench
