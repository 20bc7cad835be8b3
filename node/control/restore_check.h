#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/env/clock.h"
#include "base/env/file.h"
#include "base/env/timers.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/wire/messages_marks.h"
#include "node/control/calls.h"
#include "node/control/membership.h"
#include "node/control/own_mark.h"
#include "node/control/voting.h"

namespace coterie {

/// Finds out whether this node runs on an old copy of its data directory (docs/architecture.md,
/// Restored nodes). It tells other nodes, the witnesses, how much this node has stored, and
/// compares what they remember with what this node holds. It also lets a node begin anew under the
/// id of a lost one.
class RestoreCheck {
 public:
  struct Seams {
    const Clock& clock;
    Timers& timers;
    FileSystem& files;
    Log& log;
    Calls& calls;
    Voting& voting;
    const Membership& members;
    /// Fetches the epoch of a node that has a newer one.
    std::function<void(NodeId)> seek_epoch;
    /// Called once, when this node may begin to serve: is_compared() is true from then on.
    std::function<void()> on_compared;
    /// Called once if this node must stop serving at once. restored() says why.
    std::function<void(const Error&)> on_restored;
    /// Called once in each limits::marks_interval. The first call comes limits::marks_patience
    /// after begin().
    std::function<void()> on_interval;
  };
  /// `witnesses` is the number of other nodes that remember how much this node has stored.
  RestoreCheck(Seams seams, OwnMark own, std::size_t witnesses)
      : seams_(std::move(seams)), own_(std::move(own)), witnesses_(witnesses) {}
  RestoreCheck(const RestoreCheck&) = delete;
  RestoreCheck& operator=(const RestoreCheck&) = delete;
  ~RestoreCheck() { seams_.timers.cancel(timer_); }

  /// Reads the progress of this node's recovery (--recover-as), if there is one. Errors: those of
  /// OwnMark::open().
  [[nodiscard]] Result<void> open() { return own_.open(); }
  /// Begins to ask all members what they remember of this node. `was_here_before` is true if an
  /// earlier run has stored an epoch. Call this once, when there is an epoch.
  void begin(bool was_here_before);
  /// Call this with each newer epoch. It calls begin() if that has not happened yet.
  void on_epoch();
  /// Checks whether this node may serve now. If so, is_compared() becomes true.
  void look();
  /// Continues the recovery of a node that was started with --recover-as. Then checks whether this
  /// node may serve now, as look() does.
  void look_further();

  void note_log(ShardIndex shard, const OwnLog& log);
  /// Sends this node's mark to the members that remember it (its witnesses), unless they have the
  /// current mark already.
  void tell_witnesses();
  /// Normally does the same as tell_witnesses(). But after --recover-as, this node may not know yet
  /// on which epochs it may vote. It then sends its mark to all members, because it needs their
  /// answers to find out.
  void tell_members();
  /// Fetches a newer epoch that another node has reported. Does nothing if this node serves
  /// already.
  void seek_missed_epoch();
  /// Ends this node for the reason `why`, because it must not serve.
  void end(std::string why);

  /// Returns true once this node may serve. See Control::is_compared().
  [[nodiscard]] bool is_compared() const { return is_compared_; }
  /// If this node must not serve, says why and what to do. Otherwise returns nullopt.
  [[nodiscard]] const std::optional<std::string>& restored() const { return restored_; }
  [[nodiscard]] const OwnMark& own() const { return own_; }

 private:
  void ask_unanswered();
  void on_timer();
  [[nodiscard]] std::vector<NodeId> witnesses() const;
  void tell(NodeId node);
  void on_reply(NodeId from, const wire::LifeMark& told, const wire::LifeMarkReply& reply);
  void judge_own_state();
  /// Returns a node that has reported a later epoch than the newest one here, or nullopt if there
  /// is none.
  [[nodiscard]] std::optional<NodeId> who_is_ahead() const;
  [[nodiscard]] std::optional<std::uint64_t> former_life() const;
  void further_recovery();

  Seams seams_;
  OwnMark own_;
  std::size_t witnesses_;
  // For each other node, the last mark that it has received from this node and stored.
  std::map<NodeId, wire::LifeMark> told_;
  // Nodes that were sent this node's mark and have not answered yet, each with the address that was
  // used.
  std::map<NodeId, Address> telling_;
  // Nodes that were asked at the start and have not answered yet.
  std::set<NodeId> unanswered_;
  // The latest reply of each node since this process started.
  std::map<NodeId, wire::LifeMarkReply> replies_;
  bool is_comparing_ = false;  // begin() was called
  bool is_compared_ = false;
  Instant compare_until_;
  std::optional<std::string> restored_;
  TimerId timer_;
};

}  // namespace coterie
