#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/lifeline.h"
#include "node/common/ring_view.h"
#include "node/peers/shard_calls.h"
#include "node/shard/copies/held_copies.h"
#include "node/shard/sizes/survey_sheet.h"

namespace coterie::sizes {

/// Asks all shards of the cluster for the counts of their copies, and answers their questions. Used
/// by one shard's thread.
class Surveys {
 public:
  struct Parts {
    NodeId self;
    ShardIndex shard;
    std::uint16_t shards = 1;
    const Clock& clock;
    Timers& timers;
    Store& store;
    const HeldCopies& held;
    ShardCalls& calls;
  };
  using Done = std::move_only_function<void(std::vector<BucketCount>)>;

  /// `on_alert` hears the alerts of all shards.
  Surveys(const Parts& parts, std::function<void()> on_alert);
  Surveys(const Surveys&) = delete;
  Surveys& operator=(const Surveys&) = delete;
  ~Surveys();

  void set_view(std::shared_ptr<const RingView> view) { view_ = std::move(view); }
  /// Begins a survey. `done` gets the counts in the order of the bucket ids, within
  /// limits::survey_patience of the last question, and never during this call. It lacks the unknown
  /// buckets.
  void ask(std::span<const BucketId> buckets, Done done);
  /// Tells all shards that a bucket has become full. The message is a survey of no bucket.
  void alert() {
    ask({}, [](const std::vector<BucketCount>& /*counts*/) {});
  }
  /// Returns how many shards a survey asks at most.
  [[nodiscard]] std::size_t shards_in_cluster() const;

 private:
  struct Running {
    SurveySheet sheet;
    Done done;
    bool is_ending = false;
    TimerId timer = {};
  };

  /// A survey that needs several questions.
  struct Divided {
    std::vector<BucketId> unasked;
    Done done;
    std::size_t running = 0;
    std::vector<BucketCount> counts = {};
  };

  [[nodiscard]] std::size_t buckets_a_question() const;
  void ask_next(const std::shared_ptr<Divided>& survey);
  void ask_part(const std::shared_ptr<Divided>& survey);
  void ask_once(std::span<const BucketId> buckets, Done done);
  [[nodiscard]] Bytes answer(BytesView question);
  [[nodiscard]] std::vector<ShardCalls::Target> remote_shards() const;
  void take(std::uint64_t id, NodeId from, BytesView answer);
  void end_after(std::uint64_t id, Duration time);

  Parts parts_;
  std::function<void()> on_alert_;
  std::shared_ptr<const RingView> view_;
  std::map<std::uint64_t, Running> running_;
  std::uint64_t last_id_ = 0;
  Lifeline lifeline_;
};

}  // namespace coterie::sizes
