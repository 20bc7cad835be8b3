#pragma once

#include <cstddef>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/env/posix/file_descriptor.h"
#include "base/random.h"
#include "bench/verify/admin.h"
#include "bench/verify/recorder.h"
#include "bench/verify/settings.h"
#include "tools/cluster_admin/local/local_cluster.h"

namespace coterie::bench::verify {

class AimedFaults;
class HttpPorts;

/// A cluster in a temporary folder. A child process guards it: when this object is destroyed, or
/// this program is killed, the guard kills the nodes and removes the folder.
class LocalNodes {
 public:
  using Node = admin_tool::LocalNode;

  explicit LocalNodes(const LocalSettings& settings) : settings_(settings) {}
  LocalNodes(const LocalNodes&) = delete;
  LocalNodes& operator=(const LocalNodes&) = delete;
  ~LocalNodes();

  /// Starts the cluster, and waits until it is healthy. Call it before any other thread runs.
  [[nodiscard]] Result<void> create();
  [[nodiscard]] const std::filesystem::path& folder() const { return folder_; }
  [[nodiscard]] std::vector<Node>& nodes() { return nodes_; }
  /// Returns one kind of address of all running nodes.
  [[nodiscard]] Ports ports(Address admin_tool::LocalConfig::*port) const;
  /// Returns the HTTP ports of all nodes, also of those that do not run.
  [[nodiscard]] std::vector<std::string> http_addresses() const;

  /// Starts further nodes in these sites. They are the last of nodes(), and wait to be joined.
  [[nodiscard]] Result<void> add(const std::vector<std::string>& sites);
  [[nodiscard]] Result<void> kill(Node& node);
  /// Ends all faults: heals cuts, continues frozen nodes, and starts those that do not run.
  [[nodiscard]] Result<void> restore();
  /// Cuts the network as Node::side says.
  [[nodiscard]] Result<void> apply_sides();
  /// Forgets a killed node, and deletes its data.
  void discard(std::size_t index);
  [[nodiscard]] Result<void> wait_until_healthy();
  /// If a node has exited by itself, returns how, with the end of its log. It then counts as
  /// killed.
  [[nodiscard]] std::optional<std::string> take_exit();

 private:
  const LocalSettings& settings_;
  std::filesystem::path folder_;
  int guard_ = -1;
  FileDescriptor guard_pipe_;
  std::vector<Node> nodes_;
  std::size_t nodes_made_ = 0;
};

/// Strikes a local cluster with one fault after another, and notes them in the history.
///
/// A join or a removal goes on beside the next faults. But the next change of the ring waits for
/// it, so no partition loses a second copy before the first is replaced. The choices depend only on
/// the seed, and not on the timing.
class Faults {
 public:
  struct Parts {
    const Settings& settings;
    LocalNodes& cluster;
    const Recorder& recorder;
    History& history;  ///< Its operations are left to the recorder.
    Say say;
    std::function<bool()> must_end;
    HttpPorts* http_ports = nullptr;  ///< learns of the nodes that come and go; may be null
    AimedFaults* aimed = nullptr;     ///< null if the run has no aimed faults
  };
  explicit Faults(Parts parts)
      : parts_(std::move(parts)),
        random_(parts_.settings.seed),
        aim_random_(parts_.settings.seed + 1) {}

  /// Returns after the duration, but not before each kind of fault has struck once. Ends early if a
  /// node exits by itself, or if `must_end` returns true. All nodes run afterwards.
  [[nodiscard]] Result<void> run();
  /// Waits until the last change of the ring has ended, and the cluster is healthy.
  [[nodiscard]] Result<void> settle();
  /// Adds the nodes that have exited by themselves to the history.
  void note_exits();

 private:
  /// Returns false if the run ends early.
  bool wait(Micros time);
  [[nodiscard]] Micros draw_time(double least_s, double most_s);
  [[nodiscard]] std::vector<LocalNodes::Node*> draw_nodes(FaultKind kind);
  void note(FaultKind kind, const std::vector<LocalNodes::Node*>& nodes, bool is_aimed = false);
  [[nodiscard]] Admin admin() const;

  [[nodiscard]] Result<void> disturb(FaultKind kind);
  [[nodiscard]] Result<void> strike_aimed_faults();
  [[nodiscard]] Result<void> strike_aimed(FaultKind kind, bool splits_owners);
  [[nodiscard]] Result<void> change_ring(FaultKind kind);
  [[nodiscard]] Result<void> join();
  [[nodiscard]] Result<void> remove(std::size_t index);
  [[nodiscard]] Result<void> begin(const MemberChange& change);
  [[nodiscard]] Result<void> wait_for_change();
  void poll_change();

  Parts parts_;
  Random random_;
  Random aim_random_;  ///< The other faults of a seed do not depend on the workloads.
  std::optional<MemberChange> change_;  ///< the change of the ring that is in progress
  std::size_t fault_of_change_ = 0;     ///< its index in History::faults
};

}  // namespace coterie::bench::verify
