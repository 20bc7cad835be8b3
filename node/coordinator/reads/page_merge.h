#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "node/coordinator/common/parts.h"
#include "node/coordinator/reads/page_repair.h"
#include "node/coordinator/reads/read_plan.h"
#include "node/coordinator/sessions/floors.h"
#include "storage/records/key.h"

/// Merges the owners' pages of one scan into the client's page. The class Scans fetches them.
namespace coterie::coordinator::scanning {

enum class Read : std::uint8_t { idle, asked, durable, answered, failed };

/// The page that one owner has sent.
struct Page {
  Read read = Read::idle;
  bool is_truncated = false;
  bool lacks_dead = false;      // as in wire::ReplicaScanReply
  std::uint64_t dead_hash = 0;  // as in wire::ReplicaScanReply
  Bytes reach;                  // the last key that a truncated page covers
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
  wire::Quorum removal_w;        // as in wire::Scan
  std::uint64_t removal_ms = 0;  // when the scan began; its deletes beat all earlier writes
  /// The scan waits for these owners until `wished_until`, even if it has its quorum.
  transition::Places wished = 0;
  Instant wished_until;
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

struct Operation : Asked, ReadAttempt {
  std::array<Page, places_most> pages;
  // These two are set while the page of a session waits for its repair.
  std::optional<Merged> page;
  std::optional<PageRepair> repair;

  void reset();
  /// Marks the owner as failed, and keeps the error's message.
  void drop(std::uint8_t owner, const Error& error);
  /// Records, for the log of slow requests, that the scan has waited until `now` for a node that
  /// has not answered.
  void note_silence(Instant now);
  /// Returns the nodes that have answered.
  [[nodiscard]] transition::Places answered() const;
  /// Returns the nodes that have answered or may still answer.
  [[nodiscard]] transition::Places hoped_for() const;
  [[nodiscard]] bool awaits_wished() const { return (wished & hoped_for() & ~answered()) != 0; }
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
  /// Returns true if the owners may have left out a dead record that a removal must delete again,
  /// or that a session must repair.
  [[nodiscard]] bool may_lack_half_deleted() const;
};

/// Merges the pages of the owners that have answered into `merged`. If a page is damaged, discards
/// that page and returns false; `merged` must not be used in that case.
[[nodiscard]] bool merge(const RecordRoles& roles, Operation& operation, Merged& merged,
                         const Now& now);

}  // namespace coterie::coordinator::scanning
