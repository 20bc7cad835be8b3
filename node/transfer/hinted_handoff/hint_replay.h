#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "node/transfer/hinted_handoff/handoff_port.h"
#include "node/transfer/hinted_handoff/handoff_stream.h"
#include "node/transfer/hinted_handoff/hint_book.h"
#include "node/transfer/hinted_handoff/record_hints.h"
#include "node/transfer/throttle.h"
#include "ring/epoch.h"

namespace coterie::transfer {

/// Delivers the hints of one shard. When the target of a strict hint is back and still owns the
/// partition, this class sends it the current record. The hint is dropped only after the target has
/// confirmed that the record is durable.
///
/// The record of any other hint goes first to its target, then to other owners, until as many
/// owners hold it as the hint requires. Only then is the hint dropped. While the target is down,
/// the record goes to the other owners, if enough of them are reachable.
///
/// The number of records in flight to each target is limited. All targets share one rate limit,
/// which is lower while clients are waiting. Use this class only on the shard's thread.
class HintReplay {
 public:
  struct Environment {
    const Clock& clock;
    Alarm& alarm;  ///< its owner calls run() when it rings
    HintBook& book;
    RecordHints& records;
    HandoffPort& port;
    Log& log;
  };
  struct Options {
    NodeId self;
    std::uint64_t bytes_a_second = 0;
    std::size_t window = 0;
  };
  /// See HandoffStatus.
  struct Counters {
    std::uint64_t replayed = 0;
    std::uint64_t replayed_bytes = 0;
    std::uint64_t failures = 0;
    std::uint64_t forgotten = 0;
  };

  HintReplay(const Environment& environment, const Options& options, Random random);
  HintReplay(const HintReplay&) = delete;
  HintReplay& operator=(const HintReplay&) = delete;

  void set_epoch(std::shared_ptr<const Epoch> epoch) { epoch_ = std::move(epoch); }
  void set_paused(bool is_set) { is_paused_ = is_set; }
  /// Sends what can be sent now. All hints must have been counted.
  void run(Instant now);
  /// Keeps the hint even if the target confirms the record that is in flight.
  void note_missed_again(const HintKey& hint);

  [[nodiscard]] bool is_paused() const { return is_paused_; }
  [[nodiscard]] bool is_idle() const { return streams_.empty(); }
  /// Returns null if the replay to this target has ended or has not begun.
  [[nodiscard]] const HandoffStream* stream_to(NodeId target) const;
  [[nodiscard]] const Counters& counters() const { return counters_; }

 private:
  using Stream = HandoffStream;

  [[nodiscard]] bool has_hints(NodeId target) const;
  /// Charges sent bytes against the rate limit, which may delay later records.
  void charge(Instant now, std::size_t bytes);
  void replay(NodeId target, Stream& stream, Instant now);
  [[nodiscard]] bool is_blocked(NodeId target, Stream& stream, Instant now);
  static void begin_pass(Stream& stream);
  [[nodiscard]] bool fill(NodeId target, Stream& stream, std::size_t& pages_left);
  void end_pass(NodeId target, Stream& stream, Instant now);
  void send_next(NodeId target, Stream& stream, Instant now);
  [[nodiscard]] bool is_far(NodeId target) const;
  void share_far_window();
  [[nodiscard]] std::vector<NodeId> lacking_beside(const HintKey& hint) const;
  void on_unsent(Stream& stream, const Bytes& hint, std::size_t bytes, Instant now);
  void on_answer(NodeId target, const Bytes& hint, const Result<void>& answer);
  void back_off(Stream& stream, Instant now);
  void erase(const Bytes& hint);
  // The next functions deliver hints that hold records. Such a hint is dropped once enough
  // owners hold its record.
  void send_record(NodeId target, Stream& stream, const Bytes& hint);
  [[nodiscard]] bool send_to(NodeId owner, NodeId target, const Bytes& hint,
                             HandoffStream::InFlight& sent);
  [[nodiscard]] std::vector<NodeId> owners_ready(NodeId target, PartitionId partition) const;
  [[nodiscard]] std::size_t lacking(const Bytes& hint, std::uint32_t w,
                                    const std::vector<NodeId>& held_by) const;
  [[nodiscard]] bool send_on(NodeId target, const Bytes& hint, HandoffStream::InFlight& sent);
  void on_record_answer(NodeId target, const Bytes& hint, NodeId owner, const Result<void>& answer);
  void settle_record(Stream& stream, const Bytes& hint, bool is_held);
  [[nodiscard]] Result<void> keep_here(const Bytes& hint, const RecordHint& kept);
  [[nodiscard]] wire::ReplicaWrite write_of(const Bytes& hint, const RecordHint& kept) const;
  void drop_damaged(const Bytes& hint);

  Environment env_;
  Options options_;
  Random random_;
  Throttle throttle_;
  std::shared_ptr<const Epoch> epoch_;
  std::map<NodeId, Stream> streams_;
  std::size_t far_window_ = 0;  // how many records may be in flight to a target in another site
  bool is_paused_ = false;
  Counters counters_;
};

}  // namespace coterie::transfer
