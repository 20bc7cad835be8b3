#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/env/posix/descriptors.h"
#include "base/instant.h"

namespace coterie {

/// Returns the number of file descriptors that are reserved for files and for connections to other
/// nodes. Clients may not use them. `most` is the process's file descriptor limit.
[[nodiscard]] std::uint64_t descriptors_kept(std::uint64_t most);
/// Returns how many value files each shard may keep open. Together they take at most a quarter of
/// the reserved file descriptors, but each shard gets one.
[[nodiscard]] std::uint64_t value_files_kept_open(std::uint64_t most, std::uint64_t shards);
/// Returns true if so many file descriptors are open that new clients are refused, or soon will be.
[[nodiscard]] bool is_short(const DescriptorUse& use);
/// Returns a message for operators: how many file descriptors are in use and what to do.
[[nodiscard]] std::string describe_shortage(const DescriptorUse& use);

/// Decides when to warn that file descriptors are running out or that accept() is failing:
/// immediately when the trouble begins, and then at most once a minute.
class DescriptorWatch {
 public:
  /// Says how many connections could not be accepted since the node started, and why.
  struct Counts {
    std::uint64_t refused = 0;  // clients refused because file descriptors were running out
    std::uint64_t failed = 0;   // failed calls to accept()
    int why = 0;                // errno of the last failed accept()
  };
  /// Returns a warning to log now, or nullopt if there is nothing to log.
  [[nodiscard]] std::optional<std::string> look(Instant now, const DescriptorUse& use,
                                                const Counts& counts);

 private:
  Counts told_;
  std::optional<Instant> told_at_;
};

}  // namespace coterie
