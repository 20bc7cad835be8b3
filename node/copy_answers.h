#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "node/coordinator/local_replica.h"
#include "node/durable_gate.h"
#include "node/replica/mint.h"
#include "storage/store.h"

// The answers that this node's copies give. The classes LocalCopies and FallbackCopies share these
// types and functions.

namespace coterie {

/// The state of a copy when an answer was made from it. The answer may be sent only when the log is
/// durable up to `position`.
struct RestsOn {
  LogPosition position;
  Durability durability = Durability::commit;
  Generation generation;
  Generation purged;
};

/// The answer to a ReplicaRead.
struct CopyRead {
  std::uint64_t digest = 0;
  Bytes record;
  RestsOn rests;
};

/// The answer to a ReplicaScan.
struct CopyPage {
  std::vector<coordinator::LocalScan::Entry> entries;
  bool is_truncated = false;
  RestsOn rests;
};

/// These functions convert the answer of a copy to the type that this node's own coordinator
/// expects. If the data in the answer is not durable yet, `gate` tells the coordinator when it is.
[[nodiscard]] Result<coordinator::LocalRead> to_coordinator(Result<CopyRead> answer,
                                                            std::optional<Durability> durability,
                                                            coordinator::Tag tag,
                                                            DurableGate& gate);
[[nodiscard]] Result<coordinator::LocalScan> to_coordinator(Result<CopyPage> answer,
                                                            coordinator::Tag tag,
                                                            DurableGate& gate);

/// Converts the put to the arguments that replica::mint() needs. See replica::MintRequest for
/// `minted_before`.
[[nodiscard]] replica::MintRequest mint_request(const coordinator::LocalPut& put,
                                                std::uint64_t minted_before);

/// Returns `overloaded` if so many writes wait for the disk that the copies must not accept more.
[[nodiscard]] Result<void> check_backlog(const Store& store);

/// Returns how durable a write must be before this node acknowledges it. `bucket_default` counts as
/// `commit`.
[[nodiscard]] Durability acknowledged_when(wire::Durability durability);

/// Returns the most records that one answer of a scan may have. `limit_records` is the number that
/// the request asks for, or 0 if it names none.
[[nodiscard]] std::size_t page_records(std::uint32_t limit_records);

}  // namespace coterie
