#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// A forward declaration avoids including CLI11, which is slow to compile.
namespace CLI {
class App;
}  // namespace CLI

namespace coterie::tool {

/// The options of the commands that need a linearizable bucket.
struct Coordination {
  bool if_absent = false;  // `put --if-absent`: write only if the key does not exist
  // The value of `put --if-revision`. 0 means that the key must not exist.
  std::optional<std::uint64_t> if_revision;
  std::int64_t amount = 0;  // the increment for the `add` command
  std::optional<std::int64_t> if_at_least;
  std::optional<std::int64_t> if_at_most;
  /// If set, `watch` waits until the key's revision differs from this one, prints the key's state,
  /// and exits.
  std::optional<std::uint64_t> known_revision;
  // The fields from here on belong to the commands `lock` and `elect`.
  std::string name;
  std::vector<std::string> program;  // the program to run, followed by its arguments
  // The text that tells others who holds the lock. If empty, the host name and process id are used.
  std::string value;
  std::int64_t time_to_live_ms = 15'000;
  std::optional<std::int64_t> wait_ms;

  [[nodiscard]] bool has_condition() const { return if_absent || if_revision; }
  [[nodiscard]] bool has_bounds() const { return if_at_least || if_at_most; }
};

void add_conditions(CLI::App& put, Coordination& out);
void add_amount(CLI::App& add, Coordination& out);
void add_known_revision(CLI::App& watch, Coordination& out);
void add_lock_options(CLI::App& command, Coordination& out);

}  // namespace coterie::tool
