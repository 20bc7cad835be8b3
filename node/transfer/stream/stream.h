#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/random.h"
#include "node/transfer/hinted_handoff/handoff_stream.h"
#include "node/transfer/stream/stream_pace.h"
#include "node/transfer/stream/stream_port.h"
#include "node/transfer/stream/stream_state.h"
#include "node/transfer/stream/stream_status.h"
#include "node/transfer/throttle.h"
#include "ring/epoch.h"
#include "storage/store.h"

namespace coterie::transfer {

/// Receives the partitions that this node will own, for one shard (docs/architecture.md, Changes of
/// owners). StreamSource is the sending side; its comment explains why no record is missed.
///
/// While a change is open, the new owner copies the records of the owner that it replaces. If that
/// owner is gone or may lack data, several other owners act as sources instead. They must include a
/// member of every write quorum (ring/transition/sources.h).
///
/// A further source sends only the leaves of its Merkle tree that differ.
///
/// Records arrive in batches, sorted by key, and are merged into the local copy. New records pass
/// no log (Write::is_streamed), and neither does the cursor that tracks the stream's progress. So
/// after a crash, a stream resumes where the last checkpoint has left it. A stream counts as
/// complete only after a checkpoint. Each time a stream is opened, it gets a new session id, and
/// replies with an earlier id are ignored.
///
/// A few streams run at a time, within a rate limit. Used only on the shard's thread.
class Streams {
 public:
  struct Environment {
    const Clock& clock;
    Timers& timers;
    Store& store;
    StreamPort& port;
    Log& log;
    /// Called each time the partition's stream from one source is complete and durably stored on
    /// this node.
    std::function<void(PartitionId)> on_covered;
  };
  struct Options {
    NodeId self;
    ShardIndex shard;
    std::uint16_t shards = 1;
    std::uint64_t bytes_a_second = limits::stream_rate_bytes;
    std::size_t window = limits::streams_a_shard;
  };

  Streams(const Environment& environment, const Options& options, Random random);

  /// Starts, pauses and ends incoming streams to match the epoch's changes of owners. Call this
  /// when the ring has changed, or when nodes have died or come back. Give the new epoch to the
  /// shard's copies first.
  void on_view(std::shared_ptr<const Epoch> epoch);
  /// Fetches the records of a copy that has lost most of its data, from one other owner. Afterwards
  /// the copy still needs its comparisons with the other owners, but they find little. The stream
  /// gives up if it cannot go on.
  void refill(PartitionId partition);
  [[nodiscard]] bool refills(PartitionId partition) const;

  /// Returns the old owners from which streaming is complete, sorted by id. This node has durably
  /// stored everything that their copies held when they stored the fence for the change.
  [[nodiscard]] std::vector<NodeId> covered(PartitionId partition) const;
  /// Returns the configuration with which the change began, or 0 if this shard does not receive the
  /// partition.
  [[nodiscard]] ConfigurationNumber opened(PartitionId partition) const;
  [[nodiscard]] StreamsStatus status() const;

 private:
  /// One of the old owners, from which records may be copied.
  struct Source {
    StreamState state;
    // whether this node has durably stored everything that it needs from this source
    bool is_durable = false;
    bool is_removed = false;  // whether an operator has removed the node as dead
    unsigned failures = 0;    // failures since the last successful reply
    Instant retry_at;
  };
  /// One partition that this node will own, or refills.
  struct Incoming {
    std::uint64_t change = 0;  // 0 for a refill
    ConfigurationNumber opened;
    bool is_paused = false;
    bool has_all = false;    // whether all records have arrived
    bool is_filled = false;  // whether they are stored, too
    LogPosition stored_at;   // of the last write; a checkpoint makes it durable
    unsigned holds = 0;      // local errors since the last batch
    std::map<NodeId, Source> sources;
    // An old owner that gives up the partition, and is asked for its records first. Empty if all
    // old owners stay. See transition::first_source().
    std::optional<NodeId> displaced;
    std::uint64_t session = 0;  // the id of the open stream; 0 if none is open
    NodeId current;             // the source that was asked last
    std::uint64_t asked = 0;    // the id of the request in flight, or 0 if there is none
    Instant retry_at;           // when to retry after a local storage error
    std::string why;            // the most recent error message
    bool is_starting = false;   // whether that error is usual at the start of a change
    RateMeter rate;

    [[nodiscard]] bool is_refill() const { return change == 0; }
  };
  using Entry = std::map<PartitionId, Incoming>::value_type;

  void load();
  void add(PartitionId partition, const Change& change, bool is_damaged);
  void end(PartitionId partition);

  void run();
  /// Returns true if a request is now in flight, or the rate limit holds one back.
  bool ask_sources(Instant now);
  void report_stored(Instant now, bool is_streaming);
  bool further_refill(PartitionId partition, Incoming& incoming, Instant now);
  /// Sends the partition's next stream request to a source, if possible. Returns true if a request
  /// is now in flight.
  bool further(PartitionId partition, Incoming& incoming, Instant now);
  [[nodiscard]] static bool is_useful(const Source& source);
  [[nodiscard]] static bool waits_for_displaced(const Incoming& incoming);
  [[nodiscard]] static Instant due_of(const Incoming& incoming);
  [[nodiscard]] std::optional<NodeId> source_of(PartitionId partition, const Incoming& incoming,
                                                Instant now) const;
  [[nodiscard]] bool is_enough(PartitionId partition, const Incoming& incoming) const;
  [[nodiscard]] static std::pair<std::vector<NodeId>, std::vector<NodeId>> covered_and_removed(
      const Incoming& incoming);
  bool open(PartitionId partition, Incoming& incoming, NodeId source);
  bool ask_batch(PartitionId partition, Incoming& incoming);
  /// Returns the state of the partition's stream, or null if the stream is no longer waiting for a
  /// reply to the request with the id `question`.
  [[nodiscard]] Incoming* asker(PartitionId partition, std::uint64_t question);
  void on_opened(PartitionId partition, std::uint64_t question,
                 const Result<wire::StreamOpenReply>& reply);
  void on_batch(PartitionId partition, std::uint64_t question,
                const Result<wire::StreamBatchReply>& reply);
  [[nodiscard]] Result<void> take(PartitionId partition, Incoming& incoming,
                                  const wire::StreamBatchReply& reply);
  void report(PartitionId partition, Incoming& incoming);
  void on_durable(PartitionId partition, NodeId source, ConfigurationNumber opened);
  void on_failed(Incoming& incoming, const Error& error);
  void hold_here(Incoming& incoming, const Error& error);
  [[nodiscard]] Result<void> save(PartitionId partition, Incoming& incoming, NodeId source,
                                  const StreamState& state);
  [[nodiscard]] StreamStatus status_of(PartitionId partition, const Incoming& incoming,
                                       const StoreStatus& store) const;

  Environment env_;
  Options options_;
  Random random_;
  Throttle throttle_;
  StreamPace pace_;
  std::shared_ptr<const Epoch> epoch_;
  // Stream progress saved before the last restart. An entry is removed when its partition's stream
  // resumes.
  std::map<StreamKey, StreamState> known_;
  std::map<PartitionId, Incoming> incoming_;
  std::uint64_t questions_ = 0;
  // The partitions whose report waits for a checkpoint, and since when.
  std::map<PartitionId, Instant> unstored_;
  Instant throttled_at_ = Instant::min();
  bool is_running_ = false;
  StreamsStatus counts_;
  Alarm alarm_{env_.clock, env_.timers, [this] { run(); }};
};

}  // namespace coterie::transfer
