#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "base/wire/messages_registers.h"
#include "node/coordinator/common/waits.h"
#include "node/service/activity/report.h"
#include "node/service/activity/top_lists.h"
#include "ring/epoch.h"

namespace coterie::activity {

/// Says where a client request is coordinated, relative to the shard that admitted it.
enum class Route : std::uint8_t { here, other_shard, other_node };

/// Describes whose requests a client protocol carries.
struct Caller {
  std::string_view name;  ///< a string literal that labels the requests in metrics and logs
  /// True for the node's own work. Its requests are not measured, pass all rate limits, and keep
  /// trying without a quorum.
  bool is_background = false;
};

/// The data that a shard keeps to time one request in flight.
struct Timing {
  Instant admitted;
  Duration parked{0};
  Route route = Route::here;
  Operation operation = Operation::get;
  /// True if the request waits for data to change. Such a request is expected to take a long time,
  /// so it does not count as slow.
  bool is_watch = false;
  /// True if another node forwarded the request. That node records the request's latency.
  bool is_from_node = false;
  /// True if the order of the partition's owners has decided which node coordinates the request.
  bool is_led = false;
  Subject subject;

  /// Starts timing a request. Sets every field except `is_led`, `subject.token` and
  /// `subject.partition`, which depend on the ring.
  void begin(const auto& request, Route to, Instant now) {
    admitted = now;
    parked = {};
    route = to;
    is_from_node = request.forwarded;
    describe(request);
  }
  [[nodiscard]] bool is_write() const {
    return operation == Operation::put || operation == Operation::change;
  }

 private:
  void describe(const wire::Get& get) { describe(Operation::get, get.key); }
  void describe(const wire::Put& put) { describe(Operation::put, put.key); }
  void describe(const wire::Scan& scan) {
    describe(Operation::scan, {.bucket = scan.bucket, .partition_key = scan.partition_key});
  }
  void describe(const wire::Apply& apply) {
    describe(apply.id.is_zero() ? Operation::read : Operation::change, apply.key);
    is_watch = apply.until_revision != 0;
  }
  void describe(Operation kind, const wire::Key& key) {
    operation = kind;
    is_watch = false;
    subject.bucket = key.bucket;
    subject.key.assign(key.partition_key);
    subject.sort_key.assign(key.sort_key);
  }
};

/// The client requests that a shard has coordinated for one partition.
struct Coordinated {
  std::uint64_t led = 0;     ///< see Timing::is_led
  std::uint64_t free = 0;    ///< all other requests
  std::uint64_t writes = 0;  ///< the puts and changes among both kinds
};

/// Measures the client requests of one shard. Used by one thread.
class RequestMeter {
 public:
  /// A request counts as slow if it takes longer than `slow`. A value of 0 turns this off.
  RequestMeter(Log& log, Duration slow)
      : slow_(slow == Duration{0} ? Duration::max() : slow), slow_log_(log) {}

  /// Registers a client protocol. Protocols are indexed from 0 in the order of registration.
  void add_protocol(Caller caller);
  void set_epoch(std::shared_ptr<const Epoch> epoch);

  /// Adds a finished request, which took `total`, to the statistics.
  void count(const Timing& request, std::size_t protocol, Duration total, Instant now);
  void note_siblings(const Subject& subject, std::size_t siblings, Instant now) {
    sibling_keys_.note(subject, siblings, now);
  }
  [[nodiscard]] bool is_slow(Duration total) const { return total > slow_; }
  /// The outcome and timing of a slow request.
  struct SlowEnd {
    std::size_t protocol = 0;
    Duration total{0};
    /// Where the coordinator spent its time waiting; null if that was not measured.
    const coordinator::Waits* waits = nullptr;
    NodeId forwarded_to;  ///< the node that coordinated the request, if it was forwarded to one
    const Error* error = nullptr;
  };
  void note_slow(const Timing& request, const SlowEnd& end, Instant now, WallTime wall);

  [[nodiscard]] Report report(Instant now, WallTime wall) const;
  /// Returns the counters since the shard's start, indexed by partition.
  [[nodiscard]] const std::vector<Coordinated>& by_partition() const { return by_partition_; }

 private:
  struct OfBucket {
    BucketId id;
    // The bucket's request latencies: one entry for each pair of client protocol and Operation,
    // grouped by protocol.
    std::vector<Latencies> latencies;
  };

  [[nodiscard]] OfBucket* find(BucketId id);
  void make_room();

  Duration slow_;
  std::shared_ptr<const Epoch> epoch_;
  std::vector<Caller> protocols_;
  std::vector<OfBucket> buckets_;  // the latencies of each bucket, sorted by bucket id
  OfBucket* last_found_ = nullptr;
  std::uint64_t coordinated_ = 0;
  std::vector<Coordinated> by_partition_;
  HotKeys hot_keys_;
  SiblingKeys sibling_keys_;
  SlowLog slow_log_;
};

}  // namespace coterie::activity
