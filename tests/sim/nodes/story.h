#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/log.h"
#include "tests/sim/env/world.h"

namespace coterie::sim {

/// Returns the time in seconds, for example "12.345678".
[[nodiscard]] std::string seconds_text(Instant when);

/// Tells what happens in a run, for people who want to understand a failure. It costs almost
/// nothing if nobody listens.
class Story {
 public:
  using Line = std::function<void(const std::string&)>;

  explicit Story(SimWorld& world) : world_(world) {}
  void listen(Line line) { line_ = std::move(line); }
  [[nodiscard]] bool is_heard() const { return line_ != nullptr; }
  /// Adds a line to the story. `who` is, for example, "node 2" or "client 5".
  void tell(std::string_view who, std::string_view what) const;

 private:
  SimWorld& world_;
  Line line_;
};

/// Adds the log of a node to the story.
class SimLog final : public Log {
 public:
  SimLog(const Story& story, std::string who) : story_(story), who_(std::move(who)) {}
  void write(LogLevel level, std::string_view component, std::string_view line) override;

 private:
  const Story& story_;
  std::string who_;
};

}  // namespace coterie::sim
