#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/instant.h"

namespace coterie::tool {

enum class ProgressMode : std::uint8_t { none, bar, lines };

/// Shows on standard error how much of a long command is done: as a bar on a terminal, or as lines
/// for scripts.
class Progress {
 public:
  struct State {
    std::uint64_t done = 0;
    std::uint64_t failed = 0;
    /// The total number of items, if known in advance. Otherwise the output shows the number of
    /// items read so far (`read`) as the total.
    std::optional<std::uint64_t> total;
    std::uint64_t read = 0;
  };

  /// `verb` is the first word of lines such as "acknowledged 40123 of 117659, 0 failed, 51234/s".
  Progress(ProgressMode mode, std::string verb, Instant now)
      : mode_(mode), verb_(std::move(verb)), begun_(now), shown_(now) {}

  /// Prints the progress, unless the last update was printed only a moment ago.
  void show(const State& state, Instant now);
  /// Prints the final progress state, even if the previous update was only a moment ago.
  void finish(const State& state, Instant now);

  [[nodiscard]] std::string line(const State& state, Instant now) const;
  [[nodiscard]] std::string bar(const State& state, Instant now) const;

 private:
  void print(const State& state, Instant now);

  ProgressMode mode_;
  std::string verb_;
  Instant begun_;
  Instant shown_;
};

/// Formats a number like "1,234,567".
[[nodiscard]] std::string grouped(std::uint64_t number);
/// Returns operations per second, rounded, or 0 if no time has passed.
[[nodiscard]] std::uint64_t rate_of(std::uint64_t count, Duration time);

}  // namespace coterie::tool
