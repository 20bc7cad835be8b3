#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/coordinator/common/parts.h"
#include "node/coordinator/reads/page_repair.h"
#include "node/coordinator/reads/read_plan.h"
#include "node/coordinator/sessions/floors.h"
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
  enum class Read : std::uint8_t { idle, asked, durable, answered, failed };

  /// The page that one owner has sent.
  struct Page {
    Read read = Read::idle;
    // True while the request for this page counts as one of the owner's unanswered requests
    // (PeerLoad).
    bool is_counted = false;
    bool is_truncated = false;
    bool lacks_dead = false;  // as in wire::ReplicaScanReply
    Bytes reach;              // the last key that a truncated page covers
    // True if this owner was asked a second time. That happens if its first answer predates a
    // purge, and so may contain records that another owner has already erased.
    bool is_second = false;
    Generation generation;
    Generation purged;
    // The hash of the coordinator's own page, which was sent with the request. If the owner's page
    // has the same hash, the owner need not send its records.
    std::uint64_t known_hash = 0;
    std::size_t next = 0;                   // the next entry to merge
    std::vector<LocalScan::Entry> entries;  // the owner's records, in the order of the scan
  };

  /// The parameters of the client's request. They are copied as a whole when the scan restarts.
  struct Asked : AskedRead {
    KeyRange range;
    KeyRange unread;
    bool descends = false;
    bool is_for_removal = false;
    wire::RangeShape shape = wire::RangeShape::records;
    std::uint64_t dead_at_ms = 0;  // as in wire::ReplicaScan
    std::uint32_t limit_records = 0;
    FlushState flush;
    bool is_linearizable = false;
    bool hides_other_buckets = false;
    Bytes backup;  // an encoded wire::BackupScan, or empty if the scan is not for a backup
    std::optional<Floors> floors;  // only in a session
    Instant began;
    Breadth widened_to = Breadth::none;
    bool has_partition_key = false;
    Durability durability = Durability::commit;

    void set_range(const Start& start, KeyRange rest, WallTime dead_at);
  };

  /// The page that the client gets. The contexts of `entries`, and the values of a merging bucket,
  /// point into `contexts`.
  struct Merged {
    std::vector<wire::ScanEntry> entries;
    std::deque<Bytes> contexts;
    std::size_t bytes = 0;
    BytesView last;  // the last key that the page covers
    bool has_more = false;
    /// Set if an owner may have left out its record of the first key. The scan must then ask again.
    std::optional<BytesView> doubtful;
    std::vector<PageRepair::Merged> records;  // only in a session
  };

  struct Operation : Asked, ReadPlan {
    std::array<Page, places_most> pages;
    // An owner has refused the scan, because it knows a later configuration.
    bool is_stale = false;
    // The size of the records in `pages`. It counts towards the shard's memory limit for reads in
    // progress (Parts::held_bytes).
    std::size_t held_bytes = 0;
    std::string last_error;
    // These two are set while the page of a session waits for its repair.
    std::optional<Merged> page;
    std::optional<PageRepair> repair;

    void reset();
    /// Records, for the log of slow requests, that the scan has waited until `now` for a node that
    /// has not answered.
    void note_silence(Instant now);
    /// Returns the nodes that have answered.
    [[nodiscard]] transition::Places answered() const;
    /// Returns the nodes that have answered or may still answer.
    [[nodiscard]] transition::Places hoped_for() const;
    /// Returns true if the scan meets the key `one` before `other`.
    [[nodiscard]] bool is_before(BytesView one, BytesView other) const {
      return descends ? other < one : one < other;
    }
    /// Returns true if all owners have the records of this node's page. Only for a session.
    [[nodiscard]] bool is_everywhere() const;
    [[nodiscard]] bool is_well_formed(const Page& page) const;
    /// Returns the next key to merge. Returns nullopt if no key is left, or if the next key lies
    /// beyond `reach`.
    [[nodiscard]] std::optional<BytesView> next_key(std::optional<BytesView> reach) const;
    /// Returns true if an owner may have left out its record of `key`, which is the next key.
    [[nodiscard]] bool may_lack(BytesView key) const;
  };

  [[nodiscard]] Operation* find(const TagParts& tag, NodeId from);
  void advance(std::uint64_t id, Operation& operation, const Now& now);
  [[nodiscard]] bool move_on(std::uint64_t id, Operation& operation, const Now& now);
  void add_timers(std::uint64_t id, const Operation& operation, const Now& now);
  [[nodiscard]] bool ask_next(std::uint64_t id, Operation& operation);
  void ask(std::uint64_t id, Operation& operation, std::uint8_t owner);
  [[nodiscard]] static wire::ReplicaScan message_to(const Operation& operation, std::uint8_t owner);
  void scan_local(std::uint64_t id, Operation& operation);
  [[nodiscard]] static bool awaits(const Page& page, Read read, const TagParts& tag);
  [[nodiscard]] bool ask_again(std::uint64_t id, Operation& operation);
  void give_back(Operation& operation, Page& page);
  void take(Operation& operation, const Page& page);
  [[nodiscard]] bool merge(Operation& operation, Merged& merged, const Now& now);
  static void pass(Operation& operation, BytesView key);
  [[nodiscard]] static bool do_agree(const Operation& operation, BytesView key);
  [[nodiscard]] bool merge_key(Operation& operation, BytesView key, Record& record);
  [[nodiscard]] bool add_record(Operation& operation, const KeyParts& parts, Merged& merged,
                                const Now& now);
  [[nodiscard]] bool add_register(Operation& operation, const KeyParts& parts, Merged& merged,
                                  const Now& now);
  void ask_for_all_records(std::uint64_t id, Operation& operation, BytesView first, const Now& now);
  void answer(std::uint64_t id, Operation& operation, const Now& now);
  void read_standing(Operation& operation);
  [[nodiscard]] bool widen_for_session(Operation& operation);
  void begin_repair(std::uint64_t id, Operation& operation, Merged merged, const Now& now);
  void advance_repair(std::uint64_t id, Operation& operation, const Now& now);
  void reply(std::uint64_t id, Operation& operation, Merged merged, BytesView receipt);
  void answer_backup(std::uint64_t id, Operation& operation, const Now& now);
  void fail(std::uint64_t id, Operation& operation, ErrorCode code, std::string_view why);
  void drop(Operation& operation, std::uint8_t owner, const Error& error);
  void uncount(Operation& operation, std::size_t owner);
  void release(std::uint64_t id, Operation& operation);

  Parts& parts_;
  Slab<Operation> operations_;
};

}  // namespace coterie::coordinator
