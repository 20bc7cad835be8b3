#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/feed/mirror.h"
#include "tests/sim/mix/activity.h"

namespace coterie::sim {

/// Writers change four buckets, and readers follow their feeds. In the healed cluster, each
/// reader's copy must become equal to its bucket, with the records of all other activities. A
/// reader may have had a gap only if enough nodes can have lost notes.
class FeedActivity final : public Activity {
 public:
  explicit FeedActivity(Scene& scene);

  void prepare() override;
  void start() override;
  void stop() override;
  [[nodiscard]] bool is_idle() const override { return writers_->is_idle(); }
  void judge() override;

 private:
  void start_readers();
  void disturb_readers();
  [[nodiscard]] std::optional<Contents> contents_of(const std::string& bucket);
  [[nodiscard]] std::optional<Violation> compare(const std::string& bucket);
  [[nodiscard]] std::optional<Violation> check_events(const Mirror& mirror);

  Scene& scene_;
  Recipe::Feeds feeds_;
  Random random_;
  std::vector<std::string> buckets_;
  bool is_stopped_ = false;
  std::optional<FeedWriters> writers_;
  std::deque<Mirror> mirrors_;
};

}  // namespace coterie::sim
