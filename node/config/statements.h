#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/config/settings.h"

namespace coterie {

/// One setting as the operator wrote it. Its value is not checked yet.
struct Statement {
  std::string name;  // as it was written, so perhaps an old name
  SettingValue value;
  std::string source;       // such as "node.toml:3", "COTERIE__NODE__ZONE" or "--set"
  bool names_file = false;  // true if the value is the path of a file that holds a secret
};

/// Collects the errors of a configuration, so that they can all be reported at once.
class Complaints {
 public:
  void add(std::string_view source, const std::string& setting, const std::string& what);
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  std::string text_;
};

/// The settings of the file, the variables and the command line together.
struct Statements {
  struct OfBucket {
    std::string label;  // overrides address the bucket by this name
    std::string source;
    std::map<std::string, Statement, std::less<>> by_key = {};
  };
  std::map<std::string, Statement, std::less<>> by_name;  // by the present name of the setting
  std::vector<OfBucket> buckets;
};

/// Fails if the text is no TOML. Unknown names go to `complaints`.
[[nodiscard]] Result<Statements> read_statements(std::string_view text, std::string_view file_name,
                                                 const Overrides& overrides,
                                                 Complaints& complaints);

}  // namespace coterie
