#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "bench/verify/admin.h"
#include "bench/verify/local_nodes.h"
#include "bench/verify/recorder.h"

namespace coterie::bench::verify {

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
  };
  explicit Faults(Parts parts) : parts_(std::move(parts)), random_(parts_.settings.seed) {}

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
  void note(FaultKind kind, const std::vector<LocalNodes::Node*>& nodes);
  [[nodiscard]] Admin admin() const;

  [[nodiscard]] Result<void> disturb(FaultKind kind);
  [[nodiscard]] Result<void> change_ring(FaultKind kind);
  [[nodiscard]] Result<void> join();
  [[nodiscard]] Result<void> remove(std::size_t index);
  [[nodiscard]] Result<void> begin(const MemberChange& change);
  [[nodiscard]] Result<void> wait_for_change();
  void poll_change();

  Parts parts_;
  Random random_;
  std::optional<MemberChange> change_;  ///< the change of the ring that is in progress
  std::size_t fault_of_change_ = 0;     ///< its index in History::faults
};

}  // namespace coterie::bench::verify
