#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "bench/verify/judge/history.h"
#include "client/options.h"
#include "tools/cli/access.h"

namespace coterie::bench::verify {

/// The client ports, the admin ports or the HTTP ports of some nodes, and how to log in there.
struct Ports {
  std::vector<std::string> addresses{};
  tool::Access access{};
};

struct QuorumPair {
  std::string text{};
  client::Quorum r{};
  client::Quorum w{};
};

struct LocalSettings {
  std::string program{};    ///< empty for the usual coterie-node
  std::string directory{};  ///< the parent of the temporary folder; empty for the system's
  /// The site of each node that starts the cluster. Without sites, these texts are empty.
  std::vector<std::string> sites{};
  std::vector<FaultKind> faults{};
  bool keeps_folder = false;
  bool has_http = true;
};

struct Settings {
  Ports client{};
  Ports admin{};
  Ports http{};                      ///< without addresses, all clients use the SDK
  std::vector<std::string> sites{};  ///< the clients take turns at these sites
  std::optional<LocalSettings> local{};
  std::vector<Workload> workloads{};
  std::vector<QuorumPair> quorums{};
  std::chrono::milliseconds duration{};
  std::chrono::milliseconds deadline{};
  double rate = 400;        ///< the most requests per second of all clients together
  std::size_t clients = 4;  ///< for each workload
  std::uint64_t seed = 0;
  std::string judged_file{};  ///< if not empty, there is no run
  std::string history_file{};
  std::string html_file{};
  bool is_json = false;
};

/// Prints a line of progress.
using Say = std::function<void(const std::string&)>;

}  // namespace coterie::bench::verify
