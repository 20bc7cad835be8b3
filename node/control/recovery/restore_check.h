#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/wire/messages_marks.h"
#include "node/common/file_jobs.h"
#include "node/control/epochs/voting.h"
#include "node/control/members/calls.h"
#include "node/control/members/membership.h"
#include "node/control/recovery/own_mark.h"

namespace coterie {

/// Detects whether this node's data directory was restored from an old state (docs/architecture.md,
/// Restored nodes). The node tells some other nodes, its keepers, how much it has stored, and
/// compares what they remember with what it actually holds. This class also drives --recover-as,
/// where an empty node takes over the id of a lost one.
class RestoreCheck {
 public:
  struct Seams {
    const Clock& clock;
    Timers& timers;
    FileJobs& files;
    Log& log;
    Calls& calls;
    Voting& voting;
    const Membership& members;
    /// Fetches the epoch of a node that has a newer one.
    std::function<void(NodeId)> seek_epoch;
    /// Called once, when the check for a restored data directory has ended and this node may begin
    /// to serve.
    std::function<void()> on_compared;
    /// Called once if this node must stop serving immediately. restored() gives the reason.
    std::function<void(const Error&)> on_restored;
    /// Does the periodic work, such as sending this node's mark to the members that remember it.
    /// The first call comes limits::marks_patience after begin(), then one every
    /// limits::marks_interval.
    std::function<void()> on_interval;
  };
  /// `keepers` is the number of other nodes that remember how much this node has stored.
  RestoreCheck(Seams seams, OwnMark own, std::size_t keepers)
      : seams_(std::move(seams)), own_(std::move(own)), keepers_(keepers) {}
  RestoreCheck(const RestoreCheck&) = delete;
  RestoreCheck& operator=(const RestoreCheck&) = delete;
  ~RestoreCheck() { seams_.timers.cancel(timer_); }

  /// Loads the saved progress of a recovery (--recover-as), if any. Errors: the same as
  /// OwnMark::open().
  [[nodiscard]] Result<void> open() { return own_.open(); }
  /// Starts asking all members for the mark that they remember for this node. `was_here_before` is
  /// true if an earlier run stored an epoch. Call this once, when the node has an epoch.
  void begin(bool was_here_before);
  /// Starts asking the members which mark they remember for this node, unless that has already
  /// begun, and continues a recovery (--recover-as). Call this whenever the node learns a newer
  /// epoch.
  void on_epoch();
  /// Lets this node begin to serve if the check at startup is complete and has found no restore.
  /// Does nothing while the node still waits for replies, a missed epoch or its new life number.
  void look();
  /// Continues the recovery of a node that was started with --recover-as. Then checks whether this
  /// node may serve now, as look() does.
  void look_further();

  void note_log(ShardIndex shard, const OwnLog& log);
  /// Sends this node's mark to the members that remember it (its keepers), unless they have the
  /// current mark already.
  void tell_keepers();
  /// Sends this node's mark to other members, normally only to its keepers. After --recover-as,
  /// it sends the mark to all members, until their replies show when this node may vote again.
  void tell_members();
  /// Fetches a newer epoch that another node has reported. Does nothing if this node is already
  /// serving requests.
  void seek_missed_epoch();
  /// Stops this node from serving requests. `why` explains the reason to the operator; restored()
  /// returns it.
  void end(std::string why);

  /// Returns true once the check for a restored data directory has ended and this node may serve.
  /// See Control::is_compared().
  [[nodiscard]] bool is_compared() const { return is_compared_; }
  /// Returns true if the time for that check is over, but this node goes on waiting, because the
  /// autopilot may have removed it and no member has said otherwise.
  [[nodiscard]] bool awaits_any_member() const;
  /// Returns a message that explains why this node must not serve requests and what the operator
  /// should do, or nullopt if no problem was found.
  [[nodiscard]] const std::optional<std::string>& restored() const { return restored_; }
  [[nodiscard]] const OwnMark& own() const { return own_; }

 private:
  void ask_unanswered();
  void on_timer();
  [[nodiscard]] std::vector<NodeId> keepers() const;
  void tell(NodeId node);
  void on_reply(NodeId from, const wire::LifeMark& told, const wire::LifeMarkReply& reply);
  void judge_own_state();
  /// Returns a node that has reported a newer epoch than this node has, or nullopt if none has.
  [[nodiscard]] std::optional<NodeId> who_is_ahead() const;
  [[nodiscard]] std::optional<std::uint64_t> former_life() const;
  void further_recovery();

  Seams seams_;
  OwnMark own_;
  std::size_t keepers_;
  // For each other node, the last mark that it has received from this node and stored.
  std::map<NodeId, wire::LifeMark> told_;
  // The nodes that were sent this node's mark and have not yet acknowledged it, each with the
  // address that was used.
  std::map<NodeId, Address> telling_;
  // The nodes that were asked at startup which mark they remember for this node, and have not
  // answered yet.
  std::set<NodeId> unanswered_;
  // Each node's latest reply, which says what mark that node remembers for this node. Holds only
  // replies since this process started.
  std::map<NodeId, wire::LifeMarkReply> replies_;
  // True once this node has begun to ask the other nodes which mark they remember for it.
  bool is_comparing_ = false;
  bool is_compared_ = false;
  Instant compare_until_;
  std::optional<std::string> restored_;
  TimerId timer_;
};

}  // namespace coterie
