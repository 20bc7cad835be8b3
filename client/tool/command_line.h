#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/limits.h"

// CLI11 is slow to compile. This header only declares its classes, so that it need not include the
// library.
namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace coterie::tool {

/// Makes a program and its commands report a wrong command line in a short form: the program's
/// name, what is wrong, and which --help to read. Also breaks long lines of --help between words.
/// Call it when all commands have been added.
void speak_plainly(CLI::App& app);

/// Breaks lines between words, so that none is longer than `columns`. Lines that begin with a blank
/// are examples, and stay as they are.
[[nodiscard]] std::string wrapped(const std::string& text, std::size_t columns);

/// Returns the words of a command line without the program's name. If the user wrote options before
/// the command, the command is moved to the front.
[[nodiscard]] std::vector<std::string> command_first(const CLI::App& app, int argc,
                                                     const char* const* argv);

/// Checks that the first of `words` is a command. If it is not, prints what is wrong on standard
/// error and returns true.
[[nodiscard]] bool complain_of_command(const CLI::App& app, const std::vector<std::string>& words);

struct TimeRule {
  /// The unit of the option's variable, and of a number that the user types without a unit.
  std::chrono::milliseconds unit;
  std::chrono::milliseconds least{0};
  std::chrono::milliseconds most = limits::time_to_live_most;
  /// True if the option's variable can hold fractions such as 0.5.
  bool takes_parts = false;
  /// The shortest time that the user may type without a unit. This catches mistakes, such as typing
  /// 5 for 5 seconds when the unit is milliseconds.
  std::chrono::milliseconds bare_least{0};
};

/// Makes the option accept a time in the form that parse_time() reads. If the user types a number
/// without a unit, a warning is printed on standard error, because the unit is not the same for all
/// options.
void take_time(CLI::Option& option, const TimeRule& rule);

/// Reads the command line. If it is wrong or asks for help, prints the message and returns the exit
/// code: `usage_code` or 0. Otherwise returns nullopt.
[[nodiscard]] std::optional<int> parse(CLI::App& app, const std::vector<std::string>& words,
                                       int usage_code);

/// Returns true if the words contain --json. Errors in the command line are then also printed as
/// JSON.
[[nodiscard]] bool has_json_option(const std::vector<std::string>& words);

}  // namespace coterie::tool
