#pragma once

#include <string>

namespace coterie {

/// Returns the project's version, such as "0.3.0".
[[nodiscard]] const char* release_number();
/// Returns the commit from which the program was built, with "-dirty" if there were uncommitted
/// changes. Returns "unknown" in a build without git, and in tests.
[[nodiscard]] const char* built_commit();
/// Returns the name by which nodes tell their builds apart, such as "0.3.0+1a2b3c4d5e".
[[nodiscard]] std::string build_name();
/// Returns the answer to --version, such as "coterie 0.3.0 (1a2b3c4d5e)".
[[nodiscard]] std::string version_line(const std::string& program);

}  // namespace coterie
