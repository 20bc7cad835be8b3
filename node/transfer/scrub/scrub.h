#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/log.h"
#include "node/transfer/anti_entropy/anti_entropy_port.h"
#include "node/transfer/scrub/scrub_state.h"
#include "node/transfer/scrub/scrub_status.h"
#include "node/transfer/throttle.h"
#include "storage/store.h"
#include "storage/walker.h"

namespace coterie::transfer {

/// Slowly reads all records of one shard, to find data that has gone bad on the disk
/// (docs/architecture.md, Anti-entropy). A record with a bad checksum is reported for repair, as if
/// a client's read had found it. Each leaf of a partition's Merkle tree is compared with its
/// records, and corrected if it is wrong.
///
/// Clients can keep writing during a scrub. A leaf that took several turns to read is read again if
/// it changed in the meantime or seems wrong. A leaf that keeps changing is left for the next
/// scrub. The work per turn is short (limits::scrub_turn).
/// The scrub saves its position and resumes there after a restart. Used only on the shard's thread.
class Scrub {
 public:
  struct Environment {
    const Clock& clock;
    Timers& timers;
    Store& store;
    RepairedCopies& copies;
    Log& log;
    /// Returns how many damaged records are not repaired yet.
    std::function<std::size_t()> waiting;
    std::function<void()> on_begin = {};
  };
  struct Options {
    ShardIndex shard;
    ScrubOptions schedule;
    /// Any number that differs from node to node. It keeps the nodes from all beginning to scrub at
    /// the same time.
    std::uint64_t salt = 0;
  };

  Scrub(const Environment& environment, const Options& options);

  /// Call this after the shard has received a view and set up its copies. The first call schedules
  /// the periodic scrubs; later calls do nothing.
  void on_view();
  /// Begins a scrub now. Returns false if a scrub is already running, or if the shard has not set
  /// up its copies yet (see on_view()).
  bool start();
  /// Sets the handler that is called whenever a scrub begins.
  void set_begin_handler(std::function<void()> handler) { env_.on_begin = std::move(handler); }
  /// Ends the running scrub. Returns false if there is none.
  bool cancel();
  [[nodiscard]] ScrubStatus status() const;

 private:
  /// A leaf of the hash tree whose records are being read.
  struct Leaf {
    unsigned depth = 0;
    std::size_t index = 0;
    KeyRange range;
    bool is_last = false;  // whether this is the last leaf of its partition
    Bytes next;            // the key at which reading continues
    TreeCell before;       // the leaf's content in the Merkle tree when reading began
    TreeCell counted;      // the Merkle leaf's correct content, computed from the records
    ScrubFindings found;
    bool is_of_one_turn = true;
  };
  struct Turn {
    Instant until;
    std::size_t bytes_most = 0;  // how much to read in this turn; a single record may be larger
    std::size_t bytes = 0;
    std::size_t leaves = 0;
    bool is_over = false;
  };

  void begin();
  void go_on_after_stop();
  void save();
  void run();
  void fit_rate_to_data();
  void begin_walk();
  void end_walk();
  [[nodiscard]] std::size_t turn_bytes() const;
  /// Describes the records that the next turn reads. It may begin the next partition.
  [[nodiscard]] std::vector<Wanted> next_pages();
  void take_turn();
  /// Checks Merkle tree leaves against their records until this turn's budget is used up.
  void walk(Turn& turn);
  /// Finds the next partition that this shard holds. Returns false if there is none.
  bool find_partition();
  void begin_leaf(PartitionId partition);
  /// Reads records of the current leaf until this turn's budget is used up. Returns true once the
  /// whole leaf has been read.
  [[nodiscard]] Result<bool> read_leaf(PartitionId partition, Turn& turn);
  /// Compares the current Merkle tree leaf with its records. Returns false if the records must be
  /// read again.
  bool compare_leaf(PartitionId partition);
  void end_leaf(PartitionId partition);
  void end_partition(PartitionId partition);
  [[nodiscard]] TreeCell cell_of(PartitionId partition, const Leaf& leaf) const;
  [[nodiscard]] unsigned depth_of(PartitionId partition) const;
  [[nodiscard]] Duration spread(Duration most) const;

  Environment env_;
  Options options_;
  std::uint64_t rate_;  // in bytes per second
  Throttle throttle_;
  ScrubState state_;
  std::optional<Leaf> leaf_;
  // The results of earlier attempts to recompute the current Merkle leaf from its records. Each
  // differed from the tree. Getting the same result twice suggests that the tree is wrong, rather
  // than that a concurrent write disturbed the reading.
  std::vector<TreeCell> tries_;
  ScrubFindings in_partition_;
  std::size_t done_here_ = 0;  // partitions that this scrub has finished since the process started
  Instant went_on_at_;
  Instant saved_at_;
  Instant due_ = Instant::max();
  bool has_begun_ = false;
  /// True if the previous process died or stopped during this scrub, perhaps because of an
  /// unreadable disk page. The scrub then syncs its position after each partition, so that another
  /// crash can be traced to the partition that was being read.
  bool is_careful_ = false;
  LogPosition saved_position_;
  ScrubFindings total_;
  std::uint64_t passes_ = 0;
  std::string last_trouble_;
  Walker walker_;
};

}  // namespace coterie::transfer
