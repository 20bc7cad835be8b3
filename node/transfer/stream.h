#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/random.h"
#include "node/transfer/handoff_stream.h"
#include "node/transfer/stream_pace.h"
#include "node/transfer/stream_port.h"
#include "node/transfer/stream_state.h"
#include "node/transfer/stream_status.h"
#include "node/transfer/throttle.h"
#include "ring/epoch.h"
#include "storage/store.h"

namespace coterie::transfer {

/// Receives the partitions that this node will own, for one shard (docs/architecture.md, Changes of
/// owners). StreamSource is the other side, and explains why no record is missed.
///
/// While a change is open, the new owner copies the records of the owner that it replaces. If that
/// owner is gone or may lack data, several others are the sources instead. They must include a
/// member of every write quorum (ring/transition/sources.h).
///
/// Records come in batches, sorted by key, and are merged into the local copy. The cursor says how
/// far the stream has come. It is written to the log after the records, so that a stream can
/// continue after a restart of either side. Each time a stream is opened, it gets a new session id,
/// and answers with an earlier id are ignored.
///
/// A few streams run at the same time. Their speed is limited, and they pause while clients wait.
/// Used by one thread, on the shard's loop.
class Streams {
 public:
  struct Environment {
    const Clock& clock;
    Timers& timers;
    Store& store;
    StreamPort& port;
    Log& log;
    /// Returns true while clients wait. The streams pause then.
    std::function<bool()> should_yield;
    /// Called when this node durably holds all that it needs from one more source of the partition.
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
  Streams(const Streams&) = delete;
  Streams& operator=(const Streams&) = delete;
  ~Streams();

  /// Call this when the ring has changed, or when nodes have died or come back. Give the new epoch
  /// to the shard's copies first.
  void on_view(std::shared_ptr<const Epoch> epoch);
  void set_rate(std::uint64_t bytes_a_second);

  /// Returns the old owners from which nothing more is needed, sorted by id. This node durably
  /// holds everything that their copies held when the change began, that is, when they stored the
  /// fence for it.
  [[nodiscard]] std::vector<NodeId> covered(PartitionId partition) const;
  /// Returns the configuration with which the change began, or 0 if this shard does not receive the
  /// partition.
  [[nodiscard]] ConfigurationNumber opened(PartitionId partition) const;
  [[nodiscard]] StreamsStatus status() const;

 private:
  /// One of the old owners, from which records may be copied.
  struct Source {
    StreamState state;
    bool is_durable = false;  // whether all that is needed from this source is durable on this node
    bool is_removed = false;  // whether an operator has removed the node as dead
    unsigned failures = 0;    // number of failures since the last good answer
    Instant retry_at;
  };
  /// One partition that this node will own.
  struct Incoming {
    std::uint64_t change = 0;
    ConfigurationNumber opened;
    bool is_paused = false;
    bool is_filled = false;  // whether the copy is complete
    std::map<NodeId, Source> sources;
    std::optional<NodeId> displaced;  // the source to ask first: see transition::first_source()
    std::uint64_t session = 0;        // the id of the open stream; 0 if none is open
    NodeId current;                   // the source that was asked last
    std::uint64_t asked = 0;          // the id of the request that waits for its reply, or 0
    Instant retry_at;  // when to continue after this node itself could not store records
    std::string why;   // the message of the last problem
    RateMeter rate;
  };
  using Entry = std::map<PartitionId, Incoming>::value_type;

  void load();
  void add(PartitionId partition, const Change& change);
  void end(PartitionId partition);

  void run();
  [[nodiscard]] std::optional<Instant> held_until(Instant now);
  void wake_at(Instant when);
  /// Sends a source the next request for the partition, if possible. Returns true if a request now
  /// waits for its reply.
  bool further(PartitionId partition, Incoming& incoming, Instant now);
  [[nodiscard]] static bool is_useful(const Source& source);
  [[nodiscard]] static bool waits_for_displaced(const Incoming& incoming);
  [[nodiscard]] static Instant due_of(const Incoming& incoming);
  [[nodiscard]] std::optional<NodeId> source_of(PartitionId partition, const Incoming& incoming,
                                                Instant now) const;
  [[nodiscard]] bool is_enough(PartitionId partition, const Incoming& incoming) const;
  bool open(PartitionId partition, Incoming& incoming, NodeId source);
  bool ask_batch(PartitionId partition, Incoming& incoming);
  /// Returns the state of the partition's stream, or null if the stream no longer waits for the
  /// reply to this request.
  [[nodiscard]] Incoming* asker(PartitionId partition, std::uint64_t question);
  void on_opened(PartitionId partition, std::uint64_t question,
                 const Result<wire::StreamOpenReply>& reply);
  void on_batch(PartitionId partition, std::uint64_t question,
                const Result<wire::StreamBatchReply>& reply);
  [[nodiscard]] Result<void> take(PartitionId partition, Incoming& incoming,
                                  const wire::StreamBatchReply& reply);
  void report(PartitionId partition, Incoming& incoming);
  void on_durable(PartitionId partition, NodeId source, ConfigurationNumber opened);
  void fill(PartitionId partition, Incoming& incoming);
  void on_failed(Incoming& incoming, const Error& error);
  void hold_here(Incoming& incoming, const Error& error);
  [[nodiscard]] Result<void> save(PartitionId partition, NodeId source, const StreamState& state);
  // The next function is defined in stream_status.cc.
  [[nodiscard]] StreamStatus status_of(PartitionId partition, const Incoming& incoming,
                                       const StoreStatus& store) const;

  Environment env_;
  Options options_;
  Random random_;
  Throttle throttle_;
  StreamPace pace_;
  std::shared_ptr<const Epoch> epoch_;
  // The progress that earlier runs have stored. An entry leaves this list when the stream of its
  // partition begins.
  std::map<StreamKey, StreamState> known_;
  std::map<PartitionId, Incoming> incoming_;
  std::uint64_t questions_ = 0;
  std::optional<Instant> yielding_since_;
  bool is_running_ = false;
  StreamsStatus counts_;
  TimerId timer_;
  std::optional<Instant> wake_at_;
};

}  // namespace coterie::transfer
