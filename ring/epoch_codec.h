#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "base/error.h"
#include "ring/epoch.h"

namespace coterie {

/// Encodes an epoch for the disk or the network. It uses the oldest format that can hold the epoch:
/// - Format 1 is the default.
/// - Format 2 is needed while owners change.
/// - Format 3 is needed once a bucket's R or W has been raised.
/// - Format 4 is needed during a resize, or once a bucket has been deleted or restored.
/// - Format 5 is needed while a bucket has the settings of a database.
/// - Format 6 has the fields of format 5, and says that transactions are allowed.
/// - Format 7 is needed while a bucket is compressed.
/// - Format 8 is needed while a bucket has a feed.
/// - Format 9 is needed while the epoch uses sites (ring/sites.h).
/// - Format 10 is needed once the autopilot was set, and while a member has a tilt.
/// - Format 11 says that large changes, size limits and flushes are allowed.
/// - Format 12 is needed while a bucket has a rate limit.
///
/// The layout, with little-endian integers:
///   u16 format; u32 lineage; u64 number; u64 x 2 cluster id (high, low); u64 hash seed
///   u32 partitions; u8 replicas
///   from format 4 on: u8 new replicas; varint highest id of a deleted bucket, next revision base
///   from format 7 on: u8 transactions are allowed
///   from format 8 on: varint departures
///   from format 12 on: u8 large changes are allowed
///   from format 9 on, the sites and then the new sites of a resize: varint count, then for each:
///     text name, u8 copies
///   members: varint count, then for each:
///     u64 x 2 id (high, low), text zone, varint weight, text address
///     from format 9 on also: text site, u8 is a witness
///     from format 10 on also: varint tilt
///   voters: varint count, then for each: member index
///   buckets: varint count, then for each:
///     varint id, text name, u8 kind (0 eventual, 1 linearizable), u8 r, u8 w, u8 sloppy,
///     u8 durability, u8 resolver, varint default time to live (ms),
///     from format 3 on also: u8 least r, u8 least w (0: same as r, w)
///     from format 4 on also: varint revision base
///     from format 5 on also: u8 key layout (0 none, 1 tags, 2 atomic),
///       varint database number (0: none, else the number plus 1)
///     from format 7 on also: u8 compression (0 none, 1 lz4, 2 zstd)
///     from format 8 on also: varint seconds for which its feed keeps notes; unless that is 0:
///       varint since, varint resized in, u8 former w
///     from format 9 on also: u8 sites of r, u8 sites of w (0 none, 1 local, 2 each)
///     from format 11 on also: varint size limit, u8 eviction, varint flushes, varint flush step;
///       if that step is odd: u64 x 2 flusher; missed flushes: varint count, then for each:
///       u64 x 2 node, varint flush
///     from format 12 on also: varint requests per second, varint bytes per second (0: no limit)
///   for each partition: u8 stage, varint configuration, a member index for each replica
///   changes, from format 2 on: varint count (at least 1 in format 2), then for each:
///     varint id, u8 stage, u8 paused,
///     removed members: varint count, then for each: member index
///     handovers: varint count, then for each: varint partition, a member index for each new owner
///     leaving members: varint count, then for each: member index
///   from format 10 on, the autopilot: u8 joins, u8 balances, u8 dry run,
///     varint seconds until a dead node is replaced, varint percent per day, varint patience (s)
///     actions: varint count, then for each:
///       varint epoch, u64 time (ms since 1970), u8 kind, text why, varint bytes,
///       varint millionths, the moved and then the reordered partitions: varint count, varints
///   u64 XXH3-64 of all bytes before it
/// A member index is a u8 if there are at most 256 members, else a u16. A text has its length as a
/// varint before its bytes. Equal epochs have equal bytes.
[[nodiscard]] Bytes encode_epoch(const Epoch& epoch);

/// Decodes an epoch. `bytes` may come from an untrusted source. Errors: `corrupt` if the bytes are
/// malformed or Epoch::make rejects the epoch; `unsupported_version` if they use a format, bucket
/// kind or stage that this build does not know.
[[nodiscard]] Result<Epoch> decode_epoch(BytesView bytes);

/// Computes Epoch::hash(), which is the checksum at the end of the encoding. The contents must be
/// valid.
[[nodiscard]] std::uint64_t content_hash(const EpochContents& contents);

}  // namespace coterie
