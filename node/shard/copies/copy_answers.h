#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "node/coordinator/common/local_replica.h"
#include "node/coordinator/reads/backup_page.h"
#include "node/replica/mint.h"
#include "node/shard/copies/durable_gate.h"
#include "ring/epoch.h"
#include "storage/store.h"

// Types and helper functions for the answers that this node's copies give to coordinators. Shared
// by LocalCopies and FallbackCopies.

namespace coterie {

/// The state of a copy at the moment when it produced an answer. The answer must not be sent until
/// the log is durable up to `position`.
struct RestsOn {
  LogPosition position;
  Durability durability = Durability::commit;
  Generation generation;
  Generation purged;
};

/// A copy's answer to a request for one record (ReplicaRead).
struct CopyRead {
  std::uint64_t digest = 0;
  Bytes record;
  RestsOn rests;
};

/// One page of records with which a copy answers a scan request (ReplicaScan).
struct CopyPage {
  std::vector<coordinator::LocalScan::Entry> entries;
  bool is_truncated = false;
  Bytes reach = {};  ///< this field and the next two are as in wire::ReplicaScanReply
  bool lacks_dead = false;
  std::uint64_t dead_hash = 0;
  RestsOn rests;
};

struct CopyScan {
  std::function<Result<void>(BytesView from, BytesView to, const Store::Visitor&)> scan;
  /// Returns the error of a read that meets a damaged record.
  std::function<std::unexpected<Error>(BytesView key, const Error&)> on_damage;
  const Epoch& epoch;
  BytesView from;
  BytesView to;
  std::uint32_t limit_records = 0;
  bool has_pages = false;  ///< if false, the B-tree pages of registers are left out
};
/// Reads the first records of a range. The caller sets `rests`.
[[nodiscard]] Result<CopyPage> read_page(const CopyScan& read);

/// Returns the reply to another node's scan. It points into `page`, unless that has `known_hash`.
template <class Reply>
[[nodiscard]] Reply scan_reply(const CopyPage& page, std::uint64_t known_hash) {
  Reply reply{.truncated = page.is_truncated,
              .generation = page.rests.generation,
              .purged = page.rests.purged,
              .is_known = known_hash != 0 && known_hash == coordinator::page_hash(page.entries)};
  if (reply.is_known) return reply;
  for (const auto& entry : page.entries) reply.entries.push_back({entry.key, entry.record});
  return reply;
}

/// These functions convert a local copy's answer to the type that the local coordinator expects. If
/// the data in the answer is not durable yet, `gate` notifies the coordinator once it is.
[[nodiscard]] Result<coordinator::LocalRead> to_coordinator(Result<CopyRead> answer,
                                                            std::optional<Durability> durability,
                                                            coordinator::Tag tag,
                                                            DurableGate& gate);
[[nodiscard]] Result<coordinator::LocalScan> to_coordinator(Result<CopyPage> answer,
                                                            coordinator::Tag tag,
                                                            DurableGate& gate);

/// Converts a put to the arguments for creating its dot with replica::mint(). `minted_before` is
/// the last sequence number that the copy's actor is known to have used for the key.
[[nodiscard]] replica::MintRequest mint_request(const coordinator::LocalPut& put,
                                                std::uint64_t minted_before, Timestamp forgotten);

/// Returns `overloaded` if too many writes are already waiting for the disk.
[[nodiscard]] Result<void> check_backlog(const Store& store);

/// Returns the durability that a write must reach before this node acknowledges it.
/// `bucket_default` is treated as `commit`.
[[nodiscard]] Durability acknowledged_when(wire::Durability durability);

/// Returns the maximum number of records in one scan reply. `limit_records` is the request's own
/// limit, or 0 if it has none.
[[nodiscard]] std::size_t page_records(std::uint32_t limit_records);

}  // namespace coterie
