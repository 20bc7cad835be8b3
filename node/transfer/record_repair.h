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
#include "node/transfer/anti_entropy_port.h"
#include "storage/store.h"

namespace coterie::transfer {

/// The result for one key whose records were found to differ.
struct RepairedKey {
  enum class Outcome {
    /// The second comparison found no difference. A write was under way during the first one.
    same,
    repaired,  ///< the records still differed, and were made equal unless Options::changes is false
    failed,
  };
  PartitionId partition;
  Bytes key;
  Outcome outcome = Outcome::same;
  bool is_pulled = false;  ///< this node lacked something and got it from the other one
  bool is_pushed = false;  ///< the other node lacked something and got it from this one
  Result<void> why;        ///< the error, if the repair of the key has failed
};

/// Repairs keys whose records differ between this node and one other owner. After a pause, it
/// compares each key a second time. If the records still differ, the other owner's record is merged
/// here. Then the other owner is sent what it lacks. Records are only merged, and their generations
/// are checked, so writes at the same time do no harm. Used by one thread.
class RecordRepair {
 public:
  struct Options {
    /// If false, this class only compares and changes nothing. Keys that still differ are reported
    /// as `repaired` all the same.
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

  /// Adds a key to repair. Add all keys of a partition one after another, because then one request
  /// can compare many of them.
  void add(PartitionId partition, BytesView key, Instant now);
  /// Does one small piece of work. Returns false if there is nothing to do until an answer arrives
  /// or due() is reached.
  bool step(Instant now);
  /// Returns when the next key must be compared again, or Instant::max() if no key waits.
  [[nodiscard]] Instant due() const;
  /// Returns the number of keys that wait or are being repaired.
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
  void push(Push push);
  void try_again(Suspect suspect, const Error& error);
  void finish(const Suspect& suspect, RepairedKey::Outcome outcome, bool is_pulled, bool is_pushed);
  void fail_with(const Suspect& suspect, const Error& error);
  /// Returns the digest of the local record, or 0 if there is none. Errors: corrupt, those of the
  /// store.
  [[nodiscard]] Result<std::uint64_t> digest_here(BytesView key) const;
  [[nodiscard]] wire::ReplicaScope scope_of(PartitionId partition) const;

  Environment env_;
  NodeId other_;
  Options options_;
  Done done_;
  std::deque<Suspect> waiting_;
  std::deque<Push> pushes_;
  std::size_t open_ = 0;       // keys that are being repaired
  std::size_t questions_ = 0;  // requests to compare keys that are not answered yet
  std::size_t pushing_ = 0;    // sent records that are not confirmed yet
  /// Callbacks check this pointer. If an answer comes after this object is destroyed, it is
  /// ignored.
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::transfer
