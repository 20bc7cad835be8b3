#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// The limits of snapshots (docs/internals/snapshots.md).
namespace coterie::limits {

// A shard holds its replies back for at most this long, unless the tool names another time.
inline constexpr std::chrono::milliseconds snapshot_pause{80};
inline constexpr std::chrono::milliseconds snapshot_pause_with_sites{1000};
inline constexpr std::chrono::milliseconds snapshot_pause_most{2000};
// The time between two tries to take a snapshot, as a multiple of the pause.
inline constexpr int snapshot_rest = 5;
// A tool gives up these tries after this time.
inline constexpr std::chrono::seconds snapshot_patience{15};
// A tool asks this often whether the shards are ready.
inline constexpr std::chrono::milliseconds snapshot_poll{50};
// A tool waits this long for a shard's answer to a step, and to a read.
inline constexpr std::chrono::seconds snapshot_step_wait{2};
inline constexpr std::chrono::seconds snapshot_read_wait{15};
// A shard waits this long for the records of another owner.
inline constexpr std::chrono::seconds snapshot_peer_wait{5};

inline constexpr std::size_t snapshots_a_shard = 4;
// The reads of one snapshot that a shard has in progress. One read may fetch 256 pages at once.
inline constexpr long snapshot_reads = 1024;
// A tool renews its snapshot this often. A shard drops the snapshot at the end of the lease, which
// is shorter if the tool's connection has closed.
inline constexpr std::chrono::seconds snapshot_renewal{10};
inline constexpr std::chrono::seconds snapshot_lease{600};
inline constexpr std::chrono::seconds snapshot_orphan_lease{60};
// A backup begins at most this often with a snapshot.
inline constexpr int snapshots_a_backup = 3;

// A store compares its free space with the space that snapshots keep at this interval.
inline constexpr std::chrono::milliseconds snapshot_room_look{100};
// A snapshot may keep this much space even on a full disk.
inline constexpr std::uint64_t snapshot_tolerated_bytes = 4U << 20;
// One read of a cold register is parked at most this often. Then it reads on the event loop.
inline constexpr std::size_t snapshot_page_waits = 16;

}  // namespace coterie::limits
