#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/instant.h"
#include "base/log.h"
#include "base/wire/messages_changes.h"
#include "gossip/gossip.h"
#include "node/common/file_jobs.h"
#include "ring/epoch.h"

namespace coterie {

/// Measures for how long this node has missed each member, by its monotonic clock. A member
/// whose disk has failed or hangs counts as missed, too.
///
/// Gossip forgets that a member said goodbye after a day, and at a restart. The autopilot would
/// then take a drained node for a dead one. So this class keeps the goodbyes in the file "stopped".
class Absences {
 public:
  Absences(FileJobs& files, Log& log, const gossip::Gossip& gossip)
      : files_(files), log_(log), gossip_(gossip) {}

  /// Loads the goodbyes. A file that cannot be read is logged, and counts as empty.
  void open();
  /// Compares all members with gossip. Call this for each new epoch, and now and then.
  void look(const Epoch& epoch, Instant now);
  /// Compares one member with gossip. Call this for each event about it. Returns true if the
  /// member has gone or come back.
  bool look_at(NodeId node, Instant now);
  /// Writes the file if the goodbyes have changed. After a failure, the next call tries again.
  void keep();
  /// Lists the members that are away, and those that have been back for less time than they were
  /// away. A member that was never heard of has been away since the first look().
  [[nodiscard]] std::vector<wire::NodeAbsence> report(Instant now) const;

 private:
  struct Absence {
    Instant since;
    std::optional<Instant> until = {};
    std::uint64_t incarnation = 0;
    std::optional<RunId> bad_disk_in = {};  // the run of the member that has announced a bad disk
  };
  using Goodbyes = std::map<NodeId, std::uint64_t>;  // the incarnation of each goodbye

  FileJobs& files_;
  Log& log_;
  const gossip::Gossip& gossip_;
  std::map<NodeId, Absence> absences_;  // the latest one of each member
  Goodbyes goodbyes_;
  Goodbyes stored_;  // what the file has after the last write, unless `has_failed_` is set
  bool has_failed_ = false;
};

}  // namespace coterie
