#pragma once

#include <cstdint>

#include "node/coordinator/reads/gets.h"
#include "node/coordinator/writes/puts.h"

namespace coterie::coordinator {

/// Runs the writes to merging buckets. Each first reads the key, so that it removes, checks and
/// counts what earlier writes have left on other owners. Then it goes on as an ordinary put.
class MergingPuts final : public Gets::Follower {
 public:
  MergingPuts(Parts& parts, Puts& puts, Gets& gets) : parts_(parts), puts_(puts), gets_(gets) {}

  void start(const Puts::Start& start, const Now& now);
  void on_read(std::uint64_t id, const SeenRecord& seen, const Now& now) override;
  void on_read_failed(std::uint64_t id) override { release(id); }

 private:
  /// A put whose read is in progress.
  struct Waiting {
    ClientHandle client;
    Instant deadline;
    Bucket bucket;
    PartitionId partition;
    bool is_sloppy = false;
    Bytes key;
    Bytes context;
    Bytes value;
    wire::Put put;  // points into the two buffers above

    void reset() {}
  };

  void release(std::uint64_t id);

  Parts& parts_;
  Puts& puts_;
  Gets& gets_;
  Slab<Waiting> waiting_;
};

}  // namespace coterie::coordinator
