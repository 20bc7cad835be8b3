#pragma once

#include "node/coordinator/common/parts.h"
#include "node/coordinator/writes/outcome_memory.h"
#include "node/coordinator/writes/replication.h"
#include "node/coordinator/writes/request_memory.h"
#include "ring/bucket.h"

namespace coterie::coordinator {

/// Returns the error for a put that finds no free slot.
[[nodiscard]] Error too_many_puts();

/// Decides what becomes of each put and delete that this shard coordinates; see Coordinator. A
/// request is refused, gets a new dot, or is recognised as the retry of one that has a dot already.
/// Replication does the rest.
class Puts {
 public:
  explicit Puts(Parts& parts);

  struct Start {
    ClientHandle client;
    Instant deadline;
    const Bucket& bucket;
    const Placement& placement;
    BytesView key;
    const wire::Put& put;
    SeenRecord seen = {};
  };
  void start(const Start& start, const Now& now);
  [[nodiscard]] bool remembers(RequestId id, Instant now) {
    return memory_.find(id, now) != nullptr;
  }
  [[nodiscard]] Replication& replication() { return replication_; }
  [[nodiscard]] const Replication& replication() const { return replication_; }

 private:
  [[nodiscard]] bool may_be_forgotten(const Start& start, Instant now) const;
  void mint(const Start& start, const Owners& owners, transition::Needed w, const Now& now);
  void try_again(const Start& start, const Owners& owners, transition::Needed w,
                 RequestMemory::Entry& known, const Now& now);
  [[nodiscard]] bool join_running(const Start& start, const Owners& owners, transition::Needed w,
                                  const RequestMemory::Entry& known);
  void send_again(const Start& start, const Owners& owners, transition::Needed w,
                  RequestMemory::Entry& known, const Now& now);
  [[nodiscard]] RunningPut* begin(const Start& start, const Owners& owners, transition::Needed w,
                                  const Now& now);
  void refuse(const Start& start, const Error& error) { replication_.refuse(start.client, error); }

  Parts& parts_;
  RequestMemory memory_;
  OutcomeMemory outcomes_;
  Replication replication_;
};

}  // namespace coterie::coordinator
