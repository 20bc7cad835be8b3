#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "tools/coterie/files/choice.h"

// Forward-declared because the CLI11 header is slow to compile.
namespace CLI {
class App;
}  // namespace CLI

namespace coterie::tool {

struct Collecting;

/// The options that say how to read a file, as the user typed them. interpret_file_options() checks
/// them when all options have been read.
struct RawFileOptions {
  std::string separator;
  std::string escapes;
  bool has_header = false;
  bool has_no_header = false;
  std::vector<std::string> keys;
  std::vector<std::string> sort_keys;
  std::string source;
  std::string columns;
  std::string value;
};

/// Adds the options that name a file and say how to read it.
void add_file_options(CLI::App& command, FileChoice& choice, RawFileOptions& raw);

/// Adds the options of `import --follow` and `import kafka://`.
void add_collect_options(CLI::App& command, Collecting& out);

/// Validates the options in `raw` and stores them in `choice`. Error: `invalid_argument` if a value
/// is invalid or two options conflict.
[[nodiscard]] Result<void> interpret_file_options(const RawFileOptions& raw, FileChoice& choice);

}  // namespace coterie::tool
