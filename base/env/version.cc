#include "base/env/version.h"

namespace coterie {

const char* release_number() {
  return COTERIE_VERSION;
}

// The programs replace this with built_commit.cc.in. So a new commit links no test again.
[[gnu::weak]] const char* built_commit() {
  return "unknown";
}

std::string build_name() {
  const std::string commit = built_commit();
  return release_number() + (commit == "unknown" ? "" : "+" + commit);
}

std::string version_line(const std::string& program) {
  const std::string commit = built_commit();
  return program + " " + release_number() + (commit == "unknown" ? "" : " (" + commit + ")");
}

}  // namespace coterie
