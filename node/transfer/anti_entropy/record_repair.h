#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/lifeline.h"
#include "node/transfer/anti_entropy/anti_entropy_port.h"
#include "storage/store.h"

namespace coterie::transfer {

/// The result for one key whose records were found to differ.
struct RepairedKey {
  enum class Outcome {
    /// The records matched when compared again, so the difference came from a write in flight.
    same,
    repaired,  ///< the records still differed, and were made equal unless Options::changes is false
    failed,
  };
  PartitionId partition;
  Bytes key;
  Outcome outcome = Outcome::same;
  bool is_pulled = false;  ///< true if this node received data that it lacked
  bool is_pushed = false;  ///< true if this node sent data that the other node lacked
  Result<void> why;        ///< the error, if the repair of the key has failed
};

/// Repairs keys whose records differ between this node and one other owner. Each key is compared
/// again after a pause. If the records still differ, this node merges the other owner's record into
/// its own, and sends that owner whatever it lacks. Concurrent writes are safe, because records are
/// merged rather than overwritten, and their generations are checked. Not thread-safe.
class RecordRepair {
 public:
  struct Options {
    /// If false, records are compared but never modified. Keys that still differ are nevertheless
    /// reported as `repaired`.
    bool changes = true;
    /// If false, nothing is sent to the other owner. A copy that may lack data never sends its
    /// records, even if this is true.
    bool pushes = true;
    Duration pause{};
  };
  struct Environment {
    const Store& store;
    RepairedCopies& copies;
    OtherOwners& others;
  };
  using Done = std::function<void(const RepairedKey&)>;

  RecordRepair(const Environment& environment, NodeId other, const Options& options, Done done);
  RecordRepair(const RecordRepair&) = delete;
  RecordRepair& operator=(const RecordRepair&) = delete;

  /// Queues a key for repair. Add the keys of a partition consecutively, so that they can be
  /// compared in batches.
  void add(PartitionId partition, BytesView key, Instant now);
  /// Does one small piece of work. Returns false if there is nothing to do until an answer arrives
  /// or due() is reached.
  bool step(Instant now);
  /// Returns when the next queued key may be handled, or Instant::max() if the queue is empty. Each
  /// key waits a while, because its records may differ only until a write in flight arrives.
  [[nodiscard]] Instant due() const;
  /// Returns the number of keys that are queued or being repaired.
  [[nodiscard]] std::size_t size() const { return waiting_.size() + open_; }

 private:
  struct Suspect {
    PartitionId partition;
    Bytes key;
    Instant due;
    std::size_t tries = 0;
  };
  struct Push {
    Suspect suspect;
    Generation generation;
    bool is_pulled = false;
  };

  void ask(std::vector<Suspect> suspects);
  void take(std::vector<Suspect> suspects, const wire::ReplicaRecordsReply& reply);
  void take(Suspect suspect, const wire::RecordAnswer& answer, Generation theirs);
  void push(const Push& push);
  void try_again(Suspect suspect, const Error& error);
  void finish(const Suspect& suspect, RepairedKey::Outcome outcome, bool is_pulled, bool is_pushed);
  void fail_with(const Suspect& suspect, const Error& error);
  /// Returns the digest of the local record, or 0 if there is none. Errors: corrupt, or any store
  /// error.
  [[nodiscard]] Result<std::uint64_t> digest_here(BytesView key) const;

  Environment env_;
  NodeId other_;
  Options options_;
  Done done_;
  std::deque<Suspect> waiting_;
  std::deque<Push> pushes_;
  std::size_t open_ = 0;       // the number of keys that are being repaired
  std::size_t questions_ = 0;  // comparison requests in flight
  std::size_t pushing_ = 0;    // records sent but not yet acknowledged
  Lifeline lifeline_;
};

}  // namespace coterie::transfer
