#pragma once

#include <cstdint>
#include <string>

// Forward-declared because the CLI11 header is slow to compile.
namespace CLI {
class App;
}  // namespace CLI

namespace coterie::tool {

/// The options of the commands that read a change feed: `changes` and `analyze`.
struct FeedChoice {
  std::string cursor_file;
  std::string reader;  // the name under which the cluster keeps the cursor
  bool forgets = false;
  bool follows = false;
  bool from_now = false;
  std::uint32_t part = 1;
  std::uint32_t parts = 1;
  std::int64_t retry_for_s = 60;
  std::string target;  // empty for standard output
  std::string table;
  std::string kafka_config;
  std::int64_t file_every_ms = 0;  // 0 if the option is not given

  // The fields from here on belong to `analyze`.
  std::string query;
  std::int64_t every_ms = 0;  // 0 runs the query once
  std::int64_t keep_ms = 0;   // 0 keeps all records
  std::string into;
  std::string result_key;
  std::string state_file;

  /// Returns the part in a form that fits into names, such as "1of4".
  [[nodiscard]] std::string part_name() const {
    return std::to_string(part) + "of" + std::to_string(parts);
  }
};

/// Add the subcommands with the options that only they have.
CLI::App* add_changes_command(CLI::App& app, FeedChoice& out);
CLI::App* add_analyze_command(CLI::App& app, FeedChoice& out);

}  // namespace coterie::tool
