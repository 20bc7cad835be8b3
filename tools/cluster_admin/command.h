#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tools/cluster_admin/session.h"

// CLI11 is slow to compile, so its classes are forward-declared here instead of included.
namespace CLI {
class App;
class Option;
}  // namespace CLI

/// Each command of cluster-admin is a Command: a description for --help, its options, and the
/// function that runs it.
namespace coterie::admin_tool {

/// Says which values an option or an argument accepts.
struct OptionRule {
  bool is_required = false;
  std::vector<std::string> choices{};  ///< the allowed values, or empty if any text is allowed
  /// The value to use if the user gives the option without one. If empty, a value is required.
  std::string value_if_missing{};
  bool may_be_empty = true;
};

/// Declares the options and positional arguments of one command. A name that starts with a dash
/// declares an option. The variables passed in are set when the command line is parsed.
class OptionList {
 public:
  explicit OptionList(CLI::App& command) : command_(command) {}
  CLI::Option& add(const std::string& name, std::string& value, const std::string& meaning,
                   const OptionRule& rule = {});
  CLI::Option& add(const std::string& name, int& value, const std::string& meaning,
                   const OptionRule& rule = {});
  CLI::Option& add(const std::string& name, std::vector<std::string>& values,
                   const std::string& meaning, const OptionRule& rule = {});
  void add_flag(const std::string& name, bool& value, const std::string& meaning);

 private:
  CLI::App& command_;
};

/// What --help says about a command.
struct About {
  std::string name;
  std::string summary;     ///< one line, for the list of commands
  std::string details{};   ///< further text for the command's own --help
  std::string examples{};  ///< example command lines, each on a line of its own
  /// True if the arguments are keys, which may contain any bytes. If false, they must be UTF-8,
  /// like all names in a cluster.
  bool takes_any_bytes = false;
  /// True if the command logs in to a cluster, and therefore takes the options for TLS and
  /// accounts.
  bool logs_in = true;
  /// False if the command knows its nodes, and therefore needs neither --node nor a profile.
  bool seeks_node = true;

  [[nodiscard]] bool uses_profile() const { return logs_in && seeks_node; }
};

struct Command {
  About about;
  std::function<void(OptionList&)> declare;
  std::function<int(const Options&)> run;  ///< runs the command and returns its exit code
};

/// Help texts for options that several commands share.
inline constexpr const char* node_help =
    "the node: its name, its id, the first digits of its id, or one of its addresses";
inline constexpr const char* force_help = "do it even if the cluster refuses it as unsafe";

/// Makes a command that has options of its own. The struct `Own` holds their values.
template <class Own>
[[nodiscard]] Command command_with(const About& about, void (*declare)(OptionList&, Own&),
                                   int (*run)(const Options&, const Own&)) {
  const auto own = std::make_shared<Own>();
  return {.about = about,
          .declare = [own, declare](OptionList& list) { declare(list, *own); },
          .run = [own, run](const Options& options) { return run(options, *own); }};
}

/// Makes a command that has no options of its own.
[[nodiscard]] inline Command plain_command(const About& about, int (*run)(const Options&)) {
  return {.about = about, .declare = [](OptionList&) {}, .run = run};
}

}  // namespace coterie::admin_tool
