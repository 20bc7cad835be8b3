#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace coterie {

/// A setting from a variable or from the command line. It replaces that of the file.
struct Override {
  std::string name;  // such as "node.zone" or "bucket.carts.kind"; it may be mistyped
  std::string value;
  std::string source;  // the name of the variable, or option_source
};

inline constexpr std::string_view option_source = "--set";

struct Overrides {
  /// A later entry replaces an earlier one.
  std::vector<Override> settings = {};
  std::vector<std::string> warnings = {};

  /// Takes an entry `NAME=VALUE` of the environment, if it is meant as a setting.
  void add_variable(std::string_view entry);
  /// Returns false unless the text has the form `NAME=VALUE`.
  [[nodiscard]] bool add_option(std::string_view text);
};

/// Returns COTERIE__NODE__ZONE for "node.zone".
[[nodiscard]] std::string variable_of(std::string_view setting);

}  // namespace coterie
