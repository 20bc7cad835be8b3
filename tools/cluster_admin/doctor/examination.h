#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"

namespace coterie::admin_tool::doctor {

enum class Severity : std::uint8_t { warning, critical };

struct Finding {
  std::string code;  ///< a stable, machine-readable name for this kind of finding
  Severity severity = Severity::warning;
  std::string node{};  ///< the id of the node, or empty if the finding is about the cluster
  std::string text;
  std::string remedy{};
  std::vector<std::string> commands{};
  /// The record keys that this finding is about. They must not appear in the other fields, so that
  /// `cluster-admin bundle` can keep users' keys out of its output.
  std::vector<std::string> keys{};
  bool is_harmless = false;  ///< if true, `doctor` prints the finding, but still ends with 0
};

struct Usage {
  std::uint64_t used = 0;
  std::uint64_t most = 0;  ///< the limit of the resource; 0 if unknown
  [[nodiscard]] double share() const {
    return most == 0 ? 0 : static_cast<double>(used) / static_cast<double>(most);
  }
};

/// A node's load, computed from two samples of its counters.
struct Work {
  double cpu_share = 0;  ///< the CPU use, where 1 means that all cores were busy
  double requests_a_second = 0;
  double refused_a_second = 0;
};

struct ExaminedNode {
  std::string id;
  std::string site{};
  std::string zone{};
  std::string build{};
  std::uint64_t partitions = 0;
  /// How far this node's clock is ahead of the clock of the node given with --node.
  std::optional<double> clock_ahead_ms{};
  double clock_error_ms = 0;
  /// The seconds until each certificate expires, by its kind: node, authority, client_authority.
  std::map<std::string, std::int64_t> certificates_left_s{};
  Usage disk{};  ///< the use of the node's disk, including the files of other programs
  Usage data{};  ///< without large values, which count towards no limit
  std::uint64_t large_value_bytes = 0;
  Usage reclaimable{};  ///< the part of the tables' files that a compaction would free
  std::uint64_t shards = 0;
  Usage memory{};
  Usage descriptors{};
  Usage connections{};
  Usage hints{};
  /// The node's load, computed from two samples. It is nullopt if a sample is missing or the node
  /// restarted between them.
  std::optional<Work> work{};

  [[nodiscard]] std::string name() const { return id.substr(0, 8); }
};

struct Timing {
  std::string node;
  std::uint64_t requests = 0;
  double mean_ms = 0;
};

/// The response times of the other owners, as measured by one coordinator.
struct Comparison {
  enum class Task : std::uint8_t { writes, reads };
  Task task = Task::writes;
  std::vector<Timing> timings{};
};

/// The facts about a cluster that `doctor` checks for problems.
struct Examination {
  std::vector<Finding> problems{};    ///< the problems that `cluster-admin status` reports
  std::vector<ExaminedNode> nodes{};  ///< the members that are alive
  std::uint64_t replicas = 0;
  std::uint64_t partitions = 0;
  std::uint64_t buckets = 0;
  bool is_settled = true;  ///< true if all members are alive and no change of owners is under way
  bool balances_itself = false;  ///< true if the autopilot evens out the load
  /// For the id of each member that is away, the tombstones that cannot be purged without it.
  std::map<std::string, std::uint64_t> tombstones_waiting{};
  std::vector<Comparison> comparisons{};
  std::map<std::string, std::uint64_t> siblings_by_key{};
  std::map<std::string, double> requests_a_second_by_key{};
  /// Messages that say which measurements are unavailable, and why.
  std::vector<std::string> unchecked{};
};

/// The JSON documents that `doctor` has fetched from the nodes. All but `status` may be empty.
struct Documents {
  std::string status;  ///< the /v1/status documents of the nodes, merged into one
  std::string ring{};
  std::string activity_before{};
  std::string activity{};
};

/// Extracts the facts that `doctor` checks from the admin door's JSON documents. Error: `corrupt`
/// if a document does not have the expected form.
[[nodiscard]] Result<Examination> examine(const Documents& documents);

}  // namespace coterie::admin_tool::doctor
