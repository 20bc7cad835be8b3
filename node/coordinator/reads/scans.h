#pragma once

#include <cstdint>
#include <string_view>

#include "node/coordinator/common/parts.h"
#include "node/coordinator/reads/page_merge.h"
#include "node/coordinator/reads/read_plan.h"
#include "ring/bucket.h"
#include "storage/records/key.h"
#include "storage/records/record.h"

namespace coterie::coordinator {

/// The scans that this shard coordinates; see Coordinator. Each result page is merged from the
/// pages of R owners. If some of those pages were truncated, the merged page ends where the
/// shortest one ends. Only the scans of sessions do read repair.
///
/// Owners leave out their deleted and expired records. If such a page lacks a key that another one
/// has, the scan cannot tell a tombstone from a missed write. It then asks again for all records.
/// The scan of a delete or of a session also does so if the hashes of the records that were left
/// out differ.
///
/// In a linearizable bucket, a page contains all records of a register if the register is small and
/// the owners agree on it. Any other register appears as one entry without a value, and must be
/// read with `apply`.
class Scans {
 public:
  explicit Scans(Parts& parts) : parts_(parts) {}

  struct Start {
    ClientHandle client;
    Instant deadline;
    const Bucket& bucket;
    const Placement& placement;
    const KeyRange& range;
    const wire::Scan& scan;
    bool hides_other_buckets = false;
  };
  void start(const Start& start, const Now& now);

  void on_answer(const TagParts& tag, NodeId from, const wire::ReplicaScanReply& reply,
                 const Now& now);
  void on_repaired(const TagParts& tag, NodeId from, const Now& now);
  void on_local_durable(const TagParts& tag, const Now& now);
  void on_error(const TagParts& tag, NodeId from, const Error& error, const Now& now);
  void on_peer_lost(NodeId peer, const Carried& carried, const Now& now);
  void on_deadline(std::uint64_t id, const Now& now);
  void on_hedge(const TagParts& timer, const Now& now);
  /// Call this when the ring has changed. Restarts the scans that were refused because their
  /// configuration was outdated.
  void on_ring(const Now& now);

  [[nodiscard]] std::size_t size() const { return operations_.size(); }

 private:
  using Read = scanning::Read;
  using Page = scanning::Page;
  using Asked = scanning::Asked;
  using Merged = scanning::Merged;
  using Operation = scanning::Operation;

  static void set_range(Asked& asked, const Start& start, KeyRange rest, WallTime dead_at);
  void advance(std::uint64_t id, Operation& operation, const Now& now);
  [[nodiscard]] bool move_on(std::uint64_t id, Operation& operation, const Now& now);
  void add_timers(std::uint64_t id, Operation& operation, const Now& now);
  [[nodiscard]] bool ask_next(std::uint64_t id, Operation& operation);
  void ask(std::uint64_t id, Operation& operation, std::uint8_t owner);
  [[nodiscard]] static wire::ReplicaScan message_to(const Operation& operation, std::uint8_t owner);
  void scan_local(std::uint64_t id, Operation& operation);
  [[nodiscard]] static bool awaits(const Page& page, Read read, const TagParts& tag);
  [[nodiscard]] bool ask_again(std::uint64_t id, Operation& operation);
  void ask_for_all_records(std::uint64_t id, Operation& operation, BytesView first, const Now& now);
  void answer(std::uint64_t id, Operation& operation, const Now& now);
  void read_standing(Operation& operation);
  [[nodiscard]] bool widen_for_session(Operation& operation);
  void begin_repair(std::uint64_t id, Operation& operation, Merged merged, const Now& now);
  void advance_repair(std::uint64_t id, Operation& operation, const Now& now);
  void reply(std::uint64_t id, Operation& operation, Merged merged, BytesView receipt);
  void answer_backup(std::uint64_t id, Operation& operation, const Now& now);
  void fail(std::uint64_t id, Operation& operation, ErrorCode code, std::string_view why);
  void release(std::uint64_t id, Operation& operation);

  Parts& parts_;
  Slab<Operation> operations_;
};

}  // namespace coterie::coordinator
