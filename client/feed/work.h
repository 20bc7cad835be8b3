#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/lifeline.h"
#include "base/wire/codec.h"
#include "base/wire/feed_limits.h"
#include "client/feed/cluster.h"
#include "client/feed_events.h"

namespace coterie::client::feed {

/// Maps hashes to numbers, and forgets the oldest entries.
class Memory {
 public:
  [[nodiscard]] bool has(std::uint64_t name, std::uint64_t value = 0) const;
  void put(std::uint64_t name, std::uint64_t value = 0);

 private:
  std::unordered_map<std::uint64_t, std::uint64_t> young_;
  std::unordered_map<std::uint64_t, std::uint64_t> old_;
};

/// Counts the failures of one source in a row, and spaces out its tries.
struct Tries {
  std::uint32_t failures = 0;
  Instant next = {};
  std::optional<Error> last_error = {};

  void on_failure(Error error, Instant now);
  [[nodiscard]] std::chrono::milliseconds patience() const;
};

/// The state that the parts of a reader share, from its start or a gap until the next gap. Answers
/// that arrive after this object is destroyed are dropped.
class Work {
 public:
  /// `wake` is called after each answer.
  Work(Cluster& cluster, Bucket bucket, std::function<void()> wake)
      : cluster_(cluster), bucket_(std::move(bucket)), wake_(std::move(wake)) {}

  [[nodiscard]] Cluster& cluster() const { return cluster_; }
  [[nodiscard]] const Bucket& bucket() const { return bucket_; }
  void set_bucket(const Bucket& bucket) { bucket_ = bucket; }
  [[nodiscard]] Instant now() const { return cluster_.clock().now(); }
  [[nodiscard]] PartitionId partition_of(BytesView key) const {
    return cluster_.epoch().partition(cluster_.epoch().token(bucket_, key));
  }

  struct Route {
    PartitionId partition = {};
    std::optional<Target> target = {};  ///< without one, any owner of the partition is asked
    std::chrono::milliseconds deadline;
  };
  /// Sends a request. `then` gets a Result<Reply>, whose views are valid during the call.
  template <class Reply, class Then>
  void send(const Route& route, Bytes frame, Then then) {
    FrameCall call{.bucket = bucket_.name,
                   .partition = route.partition,
                   .target = route.target,
                   .frame = std::move(frame),
                   .done = nullptr};
    call.done = lifeline_.guard([this, then = std::move(then)](Result<Bytes> body) mutable {
      note_answer(body);
      then(body ? wire::decode<Reply>(*body) : std::unexpected(body.error()));
      wake_();
    });
    cluster_.send(std::move(call), route.deadline);
  }
  /// Returns how many reads may be under way, judged by the sizes of recent answers.
  [[nodiscard]] std::size_t reads_most() const {
    return std::clamp<std::size_t>(limits::feed_answer_bytes / large_answer_bytes_, 2,
                                   limits::feed_reads);
  }
  /// Returns an error that no retry can mend, if a request has got one.
  [[nodiscard]] const std::optional<Error>& refusal() const { return refusal_; }

  /// Adds an event for the program, unless it repeats the last one of its record.
  void deliver(FeedEvent event, bool may_repeat = false);
  [[nodiscard]] bool has_events() const { return !events_.empty(); }
  [[nodiscard]] bool has_room() const { return event_bytes_ < limits::feed_event_bytes; }
  [[nodiscard]] std::vector<FeedEvent> take_events();

 private:
  void note_answer(const Result<Bytes>& body);

  Cluster& cluster_;
  Bucket bucket_;
  std::function<void()> wake_;
  std::optional<Error> refusal_;
  std::vector<FeedEvent> events_;
  std::size_t event_bytes_ = 0;
  std::size_t large_answer_bytes_ = limits::feed_answer_bytes / 16;
  Memory delivered_;
  Lifeline lifeline_;
};

}  // namespace coterie::client::feed
