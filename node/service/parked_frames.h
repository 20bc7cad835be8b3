#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "base/bytes.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/lifeline.h"
#include "base/limits.h"
#include "storage/store.h"

namespace coterie {

/// Describes the records to fetch for one page of a scan, starting at the key `from`. It asks for
/// `records` + 1 records: the extra one shows whether another page follows.
[[nodiscard]] Wanted page_of(PartitionId partition, std::uint32_t partitions, BytesView from,
                             std::size_t records, std::size_t bytes, Detail detail);

/// Holds requests while other threads read their records from disk. Both the number of requests and
/// their total size are limited, and part of this capacity is reserved for requests from other
/// nodes. A bucket with few parked requests has a further reserve. Not thread-safe.
class ParkedFrames {
 public:
  ParkedFrames(Store& store, Timers& timers, const Clock& clock,
               std::size_t most_bytes = limits::fetch_frame_bytes_a_shard)
      : store_(store), timers_(timers), clock_(clock), most_bytes_(most_bytes) {}
  ParkedFrames(const ParkedFrames&) = delete;
  ParkedFrames& operator=(const ParkedFrames&) = delete;
  ~ParkedFrames();

  /// The origin of a request. It determines how much capacity of ParkedFrames the request may use.
  /// - `quorums`: reads and writes that other nodes send for their clients. They may use all of it.
  /// - `clients`: requests of this node's own clients. See limits::fetch_part_of_clients.
  /// - `background`: requests of background tasks. See limits::fetch_part_of_background.
  enum class Whose : std::uint8_t { clients, quorums, background };
  struct Request {
    std::vector<Wanted> wanted;
    std::size_t bytes = 0;
    Whose whose = Whose::quorums;
    Instant until = Instant::max();
  };
  /// Serves the request. `is_in_time` is false if its deadline has passed.
  using Serve = std::move_only_function<void(bool is_in_time)>;

  /// Parks a request. `serve` is called once, when the request's records have been read from disk
  /// or its deadline has passed. It is never called from within park(), or after this object is
  /// destroyed.
  ///
  /// Returns false, and never calls `serve`, if the capacity is exhausted or the deadline is too
  /// close.
  [[nodiscard]] bool park(Request request, Serve serve);
  /// Returns the error for a request that cannot wait for the disk because too many others are
  /// waiting.
  [[nodiscard]] static Error no_room();
  /// Calls `then` once the records in `wanted` are in memory. Calls it immediately if they already
  /// are, or if too many requests are parked. Use this only for the shard's internal work.
  void when_at_hand(Wanted wanted, std::move_only_function<void()> then);
  /// The same for any number of ranges of records.
  void when_ranges_at_hand(std::vector<Wanted> ranges, std::move_only_function<void()> then);
  /// Returns the number of waiting requests.
  [[nodiscard]] std::size_t size() const { return waiting_.size(); }
  /// Returns the total size of the waiting requests.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  /// Returns the number of requests refused because too many others were waiting for the disk.
  [[nodiscard]] std::uint64_t refused() const { return refused_; }

 private:
  struct Waiting {
    Whose whose = Whose::quorums;
    BucketId bucket;
    std::size_t bytes = 0;
    TimerId timer;
    Serve serve;
  };
  struct Held {
    std::size_t requests = 0;
    std::size_t bytes = 0;
  };

  void fetch_or_go_on(std::vector<Wanted> wanted, std::move_only_function<void()> then);
  [[nodiscard]] bool has_room(Whose whose, std::size_t bytes) const;
  [[nodiscard]] bool has_reserve(BucketId bucket, const Request& request) const;
  void serve(std::uint64_t id, bool is_in_time);

  Store& store_;
  Timers& timers_;
  const Clock& clock_;
  std::size_t most_bytes_;
  std::map<std::uint64_t, Waiting> waiting_;
  std::uint64_t last_id_ = 0;
  // The number and size of the parked requests by origin: clients, other nodes, background tasks.
  std::array<Held, 3> held_;
  std::map<BucketId, Held> by_bucket_;
  std::size_t bytes_ = 0;
  std::uint64_t refused_ = 0;
  Lifeline lifeline_;
};

}  // namespace coterie
