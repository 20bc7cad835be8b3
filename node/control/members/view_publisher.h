#pragma once

#include <functional>
#include <map>
#include <memory>

#include "base/ids.h"
#include "gossip/gossip.h"
#include "node/common/ring_view.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/members/clock_watch.h"

namespace coterie {

/// Builds and publishes RingViews. Each combines the newest epoch, the member states from gossip,
/// and how this node's clock compares with those of its peers.
class ViewPublisher {
 public:
  using OnView = std::function<void(std::shared_ptr<const RingView>)>;
  ViewPublisher(const ClockWatch::Seams& clock, const gossip::Gossip& gossip,
                const EpochLog& epochs, OnView on_view)
      : gossip_(gossip),
        epochs_(epochs),
        on_view_(std::move(on_view)),
        clock_(clock, gossip, epochs) {}

  /// Publishes a new view if something has changed since the last one. Does nothing before the
  /// first epoch.
  void publish();
  /// Publishes the last view again, if there is one.
  void repeat() const {
    if (view_ != nullptr) on_view_(view_);
  }
  /// Call this each time gossip has processed an input. Publishes a new view if gossip reported
  /// events, or if the result of comparing this node's clock with its peers' has changed.
  void on_step(bool has_events);
  /// Lets later views show these encoded SharedSettings for all members that announce their hash.
  void learn_settings(BytesView encoded);
  /// Returns the last published view, or nullptr before the first one.
  [[nodiscard]] const std::shared_ptr<const RingView>& last() const { return view_; }
  /// Builds a view of the current state without publishing it. Returns nullptr before the first
  /// epoch.
  [[nodiscard]] std::shared_ptr<const RingView> look() const;
  [[nodiscard]] ClockWatch& clock() { return clock_; }
  [[nodiscard]] const ClockWatch& clock() const { return clock_; }

 private:
  const gossip::Gossip& gossip_;
  const EpochLog& epochs_;
  OnView on_view_;
  ClockWatch clock_;
  std::shared_ptr<const RingView> view_;
  std::map<std::uint64_t, std::shared_ptr<const SharedSettings>> settings_;  // by their hashes
};

}  // namespace coterie
