#pragma once

#include <cstdint>

#include "node/coordinator/reads/gets.h"
#include "node/coordinator/writes/puts.h"

namespace coterie::coordinator {

/// Runs the writes that first read their key, and then go on as ordinary puts. In a merging bucket,
/// a write must remove, check and count what earlier writes have left on other owners. Under last
/// write wins, a session's write must get a timestamp above all that the session has seen. A
/// precheck must find the writes that other owners have acknowledged.
class ReadingPuts final : public Gets::Follower {
 public:
  ReadingPuts(Parts& parts, Puts& puts, Gets& gets) : parts_(parts), puts_(puts), gets_(gets) {}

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
    Bytes session;
    wire::Put put;  // points into the buffers above

    void reset() {}
  };

  [[nodiscard]] bool has_all_floors(const Puts::Start& start, const Now& now);
  void release(std::uint64_t id);

  Parts& parts_;
  Puts& puts_;
  Gets& gets_;
  Slab<Waiting> waiting_;
};

}  // namespace coterie::coordinator
