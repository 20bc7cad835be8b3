#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/limits.h"

// CLI11 is slow to compile, so its classes are forward-declared here instead of including the
// library.
namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace coterie::tool {

/// Makes `app` and its subcommands report usage errors briefly: the program's name, what is wrong,
/// and which --help to read. Also word-wraps the help text, and checks how whole numbers are
/// written. Call this after all subcommands and options have been added.
void speak_plainly(CLI::App& app);

/// Wraps `text` at word boundaries so that no line is longer than `columns`. Lines that begin with
/// a space are examples and are left unchanged.
[[nodiscard]] std::string wrapped(const std::string& text, std::size_t columns);

/// Returns the words of a command line without the program's name. If the user wrote options before
/// the command, the command is moved to the front.
[[nodiscard]] std::vector<std::string> command_first(const CLI::App& app, int argc,
                                                     const char* const* argv);

/// If the first of `words` is not a known command, prints a message to standard error and returns
/// true.
[[nodiscard]] bool complain_of_command(const CLI::App& app, const std::vector<std::string>& words);

struct TimeRule {
  /// The unit in which the option's value is stored. It also applies to a number typed without a
  /// unit.
  std::chrono::milliseconds unit;
  std::chrono::milliseconds least{0};
  std::chrono::milliseconds most = limits::time_to_live_most;
  /// True if the option accepts fractions of `unit`, such as 0.5.
  bool takes_parts = false;
};

/// Makes the option accept a time in the form that parse_time() reads. If the user types a number
/// without a unit, a warning is printed on standard error, because the unit is not the same for all
/// options.
void take_time(CLI::Option& option, const TimeRule& rule);

/// Lets a positional argument take all further words as they are, and at least one.
void take_words(CLI::Option& option);

/// Parses the command line. If it is invalid or asks for help, prints the error or the help text
/// and returns the exit code (`usage_code` or 0). Otherwise returns nullopt.
[[nodiscard]] std::optional<int> parse(CLI::App& app, const std::vector<std::string>& words,
                                       int usage_code);

/// Returns true if the command line contains --json. Usage errors are then printed as JSON, too.
[[nodiscard]] bool has_json_option(const std::vector<std::string>& words);

}  // namespace coterie::tool
