#pragma once

#include <optional>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/wire/messages_marks.h"
#include "node/common/file_jobs.h"
#include "node/common/identity.h"
#include "node/common/shard_evidence.h"
#include "node/control/epochs/voting.h"
#include "node/control/recovery/recovery.h"

namespace coterie {

/// Makes this node's own mark, which says what the node has stored durably: its life, its votes and
/// the lengths of its logs.
class OwnMark {
 public:
  /// `files` and `voting` must outlive this object.
  OwnMark(const Identity& identity, RunId run, FileJobs& files, Voting& voting)
      : identity_(identity), run_(run), files_(files), voting_(voting), logs_(identity.shards) {}

  /// Loads the progress of this node's recovery (--recover-as), if any. A recovering node has
  /// forgotten its votes, so this also turns voting off until it is safe again. Call this after
  /// Voting::open(). Errors: those of load_recovery().
  [[nodiscard]] Result<void> open();

  /// Returns true if a node has been started with this data directory before.
  [[nodiscard]] bool has_started_before() const { return identity_.incarnation > 1; }

  /// Records how far a shard's log has advanced. Returns true if this is the first report since the
  /// shard opened its log.
  bool note_log(ShardIndex shard, const OwnLog& log);
  [[nodiscard]] bool are_logs_open() const;

  /// Returns this node's mark, which other nodes remember to notice a restored disk. The mark
  /// counts only log writes that are synced.
  [[nodiscard]] wire::LifeMark synced() const { return mark(false); }
  /// Returns this node's mark, including log writes that have not been synced yet.
  [[nodiscard]] wire::LifeMark written() const;

  /// Returns the progress of this node's recovery (--recover-as), or nullopt if the node was never
  /// started with that option.
  [[nodiscard]] const std::optional<Recovery>& recovery() const { return recovery_; }
  /// Returns true if this node was started with --recover-as and does not know the number of its
  /// new life yet.
  [[nodiscard]] bool is_without_life() const { return recovery_ && recovery_->life == 0; }
  /// Stores the progress of this node's recovery (--recover-as) durably. recovery() changes only
  /// then. Errors: those of FileJobs::run().
  void keep(const Recovery& next, FileJobs::Done done);
  [[nodiscard]] bool is_keeping() const { return is_keeping_; }

 private:
  [[nodiscard]] wire::LifeMark mark(bool with_unsynced) const;
  [[nodiscard]] bool is_unproven(const wire::LifeMark& own) const;
  void settle_votes();

  Identity identity_;
  RunId run_;
  FileJobs& files_;
  Voting& voting_;
  std::vector<OwnLog> logs_;  // how far the log of each shard has advanced
  wire::LifeMark at_start_;
  std::optional<Recovery> recovery_;
  bool is_keeping_ = false;
};

}  // namespace coterie
