#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/faults/nemesis.h"
#include "tests/sim/feed/mirror.h"

namespace coterie::sim {

/// One simulation of change feeds. Writers and readers work during faults and changes of the ring.
/// Then all faults end, and each reader's copy must become equal to its bucket. A reader may have
/// had a gap only if enough nodes can have lost notes.
class FeedRun {
 public:
  explicit FeedRun(std::uint64_t seed);
  FeedRun(const FeedRun&) = delete;
  FeedRun& operator=(const FeedRun&) = delete;
  ~FeedRun() { cluster_.story().listen({}); }

  [[nodiscard]] std::optional<Violation> run(const Story::Line& listen);
  /// Plays a fixed story instead: a node leaves while the readers are stopped, and another one then
  /// dies for good. The readers must not wait for it.
  [[nodiscard]] std::optional<Violation> run_two_losses(const Story::Line& listen);
  [[nodiscard]] const Tally& tally() const { return tally_; }
  [[nodiscard]] std::uint64_t hash() { return cluster_.world().hash(); }

 private:
  [[nodiscard]] Cluster::Settings draw_cluster(std::uint64_t seed);
  [[nodiscard]] bool turn_feeds_on();
  void start_readers();
  void disturb_readers();
  void change_ring();
  [[nodiscard]] std::shared_ptr<const Epoch> newest_epoch();
  [[nodiscard]] bool is_at_rest();
  [[nodiscard]] std::optional<Contents> contents_of(const std::string& bucket);
  [[nodiscard]] std::optional<Violation> compare(const std::string& bucket);
  [[nodiscard]] std::optional<Violation> judge(const Mirror& mirror);

  Random random_;
  bool changes_ring_;
  bool has_short_feed_;
  bool starts_in_peace_;
  Cluster cluster_;
  std::vector<std::string> buckets_;
  Tally tally_;
  History history_;  // only the nemesis uses it
  std::optional<Nemesis> nemesis_;
  std::optional<FeedWriters> writers_;
  std::deque<Mirror> mirrors_;
};

}  // namespace coterie::sim
