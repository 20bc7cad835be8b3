#pragma once

#include <cstddef>
#include <cstdint>

/// The feature bits of a hello (docs/reference/protocol.md, Hello and versions). They say what a
/// program understands beyond its protocol version. Each has a row in node/common/features.cc.
namespace coterie::wire {

/// The program can read epochs that contain linearizable buckets. Older versions reject them.
inline constexpr std::uint64_t linearizable_buckets_feature = 1;

/// The program can read epochs that contain deleted buckets or staging buckets.
inline constexpr std::uint64_t bucket_deletion_feature = 32;

/// The node can take part in a resize, which changes the number of copies.
inline constexpr std::uint64_t resize_feature = 128;

/// The program supports logins and the related error codes. If it is a node, it can also read
/// epochs that contain the system bucket.
inline constexpr std::uint64_t accounts_feature = 256;

/// The node's gossip lists its copies that do not vote in linearizable buckets.
inline constexpr std::uint64_t vote_marks_feature = 512;

/// The node can read epochs in which buckets have Redis settings, and it tells the other nodes
/// which of its settings must agree with theirs.
inline constexpr std::uint64_t redis_layout_feature = 1024;

/// The program accepts frames of up to large_frame_bytes from nodes. If it is a node, its
/// gossip lists the nodes that it cannot reach.
inline constexpr std::uint64_t large_frames_feature = 2048;
/// The largest frame between nodes. If up to 15 owners accept a value of limits::value_bytes_most
/// for the same key at the same time, the merged record still fits into one frame.
inline constexpr std::size_t large_frame_bytes = 256U << 20;

/// The node keeps pins, which make a second try of a change harmless. Two features share this bit.
inline constexpr std::uint64_t pins_feature = large_frames_feature;

/// The node's gossip has its name.
inline constexpr std::uint64_t node_name_feature = 16384;

/// The node takes part in transactions over several partition keys, and can read the epochs and
/// registers that they leave.
inline constexpr std::uint64_t transactions_feature = 32768;

/// The node reads epochs of format 7 and compressed frames, and may keep values in files of their
/// own.
inline constexpr std::uint64_t packing_feature = 131072;

/// The node can own the indexes of the file store, and reads users that have access keys.
inline constexpr std::uint64_t files_feature = 262144;

/// The program reads epochs of format 8. If it is a node, it keeps and serves the notes of feeds.
inline constexpr std::uint64_t feeds_feature = 524288;

/// The program reads epochs of format 9, and knows the quorums `local` and `each`.
inline constexpr std::uint64_t sites_feature = 1048576;

/// The node refuses a write that arrives after its `not_after_ms`.
inline constexpr std::uint64_t write_windows_feature = 2097152;

/// The node's gossip lists the nodes that answer it late, and it lets other owners coordinate in
/// place of such nodes.
inline constexpr std::uint64_t slow_nodes_feature = 4194304;

/// The node takes part in snapshots of the cluster.
inline constexpr std::uint64_t snapshots_feature = 8388608;

/// The program reads epochs that contain merging buckets, and knows their types.
inline constexpr std::uint64_t merging_feature = 16777216;

/// The node reads epochs of format 10, and reports its load and absent members to the autopilot.
inline constexpr std::uint64_t autopilot_feature = 33554432;

/// The node reads epochs of format 11. It knows large changes of registers, flushes, size limits,
/// and the Redis formats for large strings and for hash fields that expire.
inline constexpr std::uint64_t large_changes_feature = 67108864;

/// The node answers a Glance.
inline constexpr std::uint64_t glances_feature = 134217728;

/// The node knows format 2 of an S3 bucket's index: policies, versions, locks and size limits.
inline constexpr std::uint64_t file_versions_feature = 268435456;

/// The node serves RemoveRange, and ranges that descend or return less than whole records.
inline constexpr std::uint64_t ranges_feature = 536870912;

/// The node can read epochs with rate limits of buckets, and enforces these limits.
inline constexpr std::uint64_t rate_limits_feature = 1073741824;

/// The node reads epochs of format 13. It keeps indexes, and serves queries.
inline constexpr std::uint64_t indexes_feature = 2147483648;

/// The node serves sessions, and gets that carry a context.
inline constexpr std::uint64_t sessions_feature = 4294967296;

/// The node knows the S3 checksums MD5, SHA-512 and xxHash, and tells whether it encrypts its data.
inline constexpr std::uint64_t file_checksums_feature = 8589934592;

/// The node finds an S3 checksum that is stored behind its object, out of the sight of 0.3.0.
inline constexpr std::uint64_t hidden_checksums_feature = 17179869184;

/// The node gives all attempts of a put with a stamp one effect.
inline constexpr std::uint64_t write_names_feature = 34359738368;

/// The node reads epochs of format 14, and serves RestoreBatch.
inline constexpr std::uint64_t moving_feature = 68719476736;

/// The node reads epochs of format 15. It has entries for null, and serves queries that ask for
/// null or include their upper bound.
inline constexpr std::uint64_t typed_indexes_feature = 137438953472;

/// The node checks bounds on numbers and prechecks, and keeps indexes in linearizable buckets.
inline constexpr std::uint64_t conditions_feature = 274877906944;

/// The features that this build supports.
inline constexpr std::uint64_t own_features =
    accounts_feature | bucket_deletion_feature | resize_feature | linearizable_buckets_feature |
    redis_layout_feature | node_name_feature | large_frames_feature | vote_marks_feature |
    transactions_feature | packing_feature | files_feature | feeds_feature | sites_feature |
    write_windows_feature | slow_nodes_feature | snapshots_feature | merging_feature |
    autopilot_feature | large_changes_feature | glances_feature | file_versions_feature |
    ranges_feature | rate_limits_feature | indexes_feature | sessions_feature |
    file_checksums_feature | hidden_checksums_feature | write_names_feature | moving_feature |
    typed_indexes_feature | conditions_feature;

}  // namespace coterie::wire
