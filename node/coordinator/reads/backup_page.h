#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "base/wire/backup.h"
#include "node/coordinator/common/local_replica.h"
#include "storage/records/record_roles.h"
#include "storage/records/register.h"

namespace coterie::coordinator {

/// The records that one owner has read for a scan.
struct OwnerPage {
  std::span<const LocalScan::Entry> entries;
  bool is_truncated = false;
  Generation generation;
};

/// Returns a hash of all keys and records in one page of a scan. An owner whose page has the same
/// hash as the coordinator's need not send its records. The hash is never 0.
[[nodiscard]] std::uint64_t page_hash(std::span<const LocalScan::Entry> entries);

struct NewestRegister {
  Register contents;
  std::uint64_t digest = 0;  ///< 0 if no copy has accepted anything
  std::size_t copies = 0;    ///< how many of the records have these contents
};
/// Returns the register with the highest ballot, which points into its record. Errors: those of
/// decode_register().
[[nodiscard]] Result<NewestRegister> newest_register(BytesView key,
                                                     std::span<const BytesView> records);

/// If live copies of a register differ, a round must decide. In a snapshot, the newest one counts.
enum class Copies : std::uint8_t { live, of_a_snapshot };

/// Returns Bucket::flushes.
using FlushesOf = std::function<std::uint64_t(BucketId)>;

/// Merges the pages of a read quorum into an encoded wire::BackupPage. Errors: corrupt,
/// unsupported_version, too_large (the owners' records of one key cannot be merged).
[[nodiscard]] Result<Bytes> backup_page(const RecordRoles& roles, const wire::BackupScan& scan,
                                        std::vector<OwnerPage> pages, WallTime now,
                                        Copies copies = Copies::live,
                                        const FlushesOf& flushes_of = {});

}  // namespace coterie::coordinator
