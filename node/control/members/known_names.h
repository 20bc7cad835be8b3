#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/env/file.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/log.h"
#include "gossip/gossip.h"
#include "node/common/file_jobs.h"
#include "node/control/members/calls.h"
#include "ring/epoch.h"
#include "ring/node_names.h"

namespace coterie {

using NameById = std::map<NodeId, std::string>;

inline constexpr const char* names_path = "names";
/// Reads the file "names". Returns no names if it does not exist. Errors: corrupt,
/// unsupported_version, io.
[[nodiscard]] Result<NameById> load_names(FileSystem& files);

/// Knows the names of the nodes. Each node announces its name by gossip. But gossip forgets a dead
/// node, and that is when operators need its name. So this class stores the names in the file
/// "names", and asks other members for those that it lacks.
class KnownNames {
 public:
  struct Seams {
    FileJobs& files;
    Log& log;
    Calls& calls;
    const gossip::Gossip& gossip;
  };
  /// `own_name` is empty if this node has no name.
  KnownNames(Seams seams, std::string own_name) : seams_(seams), own_name_(std::move(own_name)) {}

  /// Loads the stored names. A file that cannot be read is logged, and counts as empty.
  void open();
  /// Notes the name that a node announces by gossip.
  void heard(const gossip::Member& member);
  /// Forgets the nodes that neither `epoch` nor gossip knows, except the `newcomers`, whose joins
  /// are staged. A node stores names only if its own cluster's epoch was given here.
  void on_epoch(const std::shared_ptr<const Epoch>& epoch, const std::vector<NodeId>& newcomers);
  /// Notes the epoch of a cluster that this node does not belong to, and asks for its names.
  void on_foreign_epoch(const std::shared_ptr<const Epoch>& epoch);
  /// Asks a few live members if a member is unknown to gossip and has no name.
  void ask_for_missing();

  /// Returns this node's name, or all names, for another node (wire::NodeFactsReply::names).
  [[nodiscard]] Bytes told(bool is_all) const;
  /// Takes what told() has returned at the node `from`. Names of third nodes only fill gaps,
  /// because they may be outdated.
  void take(NodeId from, BytesView names);

  /// Returns the members, and all other nodes whose names are known.
  [[nodiscard]] NodeNames all() const;

 private:
  void note(NodeId node, const std::string& name);
  void keep();

  Seams seams_;
  std::string own_name_;
  NameById names_;
  std::shared_ptr<const Epoch> epoch_;
  bool is_stored_ = false;    // whether this node has a cluster, and so keeps the file
  bool has_changed_ = false;  // whether `names_` differs from the file
  bool is_keeping_ = false;   // true while the worker writes the file
  std::set<NodeId> asked_;
};

}  // namespace coterie
