#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/instant.h"
#include "tools/coterie/collect/followed_log.h"
#include "tools/coterie/collect/log_files.h"

namespace coterie::tool {

/// All that one command follows.
struct FollowedLogs {
  FileChoice choice;
  LogPattern pattern;
  std::set<std::string> own_paths{};  ///< the files that the command writes; it never reads them
  std::list<FollowedLog> logs{};      ///< the oldest comes first
  std::uint64_t began_ns = 0;         ///< see LogCursor
  std::uint64_t searched_ns = 0;      ///< the time of the last search; 0 before the first of a run
};

struct LogFindings {
  std::vector<std::string> warnings;
  std::map<std::string, std::string> faults;  ///< says for a path why it cannot be read now
  std::vector<Item> last_lines;  ///< the lines without a line feed of logs that have ended
  bool has_new_logs = false;
};

/// Finds out where the known logs are now, and adds the new ones. It reads no lines.
///
/// A known log is recognized by its inode, or else by its contents. A log that was written and
/// rotated between two searches is recognized by its times and by the RotationScheme.
[[nodiscard]] LogFindings search_logs(FollowedLogs& followed, Instant now);

}  // namespace coterie::tool
