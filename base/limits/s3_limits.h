#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// The limits of the file store. docs/guides/s3.md lists them for users.
namespace coterie::limits {

// These limits are those of Amazon S3.
inline constexpr std::size_t s3_name_bytes = 1024;
inline constexpr std::uint64_t s3_object_bytes = 5ULL << 40;
/// The largest part, and the largest object that one request uploads or copies.
inline constexpr std::uint64_t s3_upload_bytes = 5ULL << 30;
inline constexpr std::uint64_t s3_part_bytes_least = 5U << 20;
inline constexpr std::uint32_t s3_parts = 10'000;
/// The maximum number of entries in a page of a listing, and of names in one DeleteObjects.
inline constexpr std::uint32_t s3_page = 1000;
inline constexpr std::size_t s3_object_tags = 10;
inline constexpr std::size_t s3_bucket_tags = 50;
inline constexpr std::size_t s3_tag_key_characters = 128;
inline constexpr std::size_t s3_tag_value_characters = 256;
inline constexpr std::size_t s3_rule_id_bytes = 255;
inline constexpr std::size_t s3_policy_bytes = 20U << 10;
/// The longest default retention.
inline constexpr std::uint32_t s3_retention_years = 100;
inline constexpr std::chrono::minutes s3_clock_skew{15};
inline constexpr std::chrono::days s3_presigned_most{7};
/// Deleted buckets count until their garbage is gone.
inline constexpr std::size_t s3_buckets = 10'000;

/// The size of a block. It is part of the storage format.
inline constexpr std::size_t s3_block_bytes = 1U << 20;
/// An object up to this size lies in the index, and has no blocks.
inline constexpr std::size_t s3_inline_bytes = 8U << 10;
/// The total size of an object's metadata and other stored headers.
inline constexpr std::size_t s3_metadata_bytes = 8U << 10;
/// Larger bodies are hashed on a worker thread. For a smaller one, the detour would cost more.
inline constexpr std::size_t s3_loop_hash_bytes = 8U << 10;
inline constexpr unsigned s3_hash_threads_a_shard = 2;
/// The longest line between the chunks of a body, and the size of all its trailers.
inline constexpr std::size_t s3_chunk_line_bytes = 1024;
inline constexpr std::size_t s3_document_bytes = 4U << 20;
inline constexpr std::size_t s3_document_elements = 60'000;
inline constexpr std::size_t s3_document_depth = 8;
/// The size of a bucket's CORS rules or lifecycle rules, as XML.
inline constexpr std::size_t s3_setting_bytes = 64U << 10;

/// The conditions of a policy see this much of a header or parameter.
inline constexpr std::size_t s3_fact_bytes = 2048;

/// A request needs a *slot* if its body or its answer may be large. Others wait for a free slot.
inline constexpr std::size_t s3_slots_a_shard = 128;
inline constexpr std::chrono::seconds s3_slot_wait{20};
/// The requests of a shard share this many blocks in flight, but each gets at least one.
inline constexpr std::size_t s3_blocks_a_shard = 64;
inline constexpr std::size_t s3_blocks_a_request = 4;
/// A shard has this many downloads for each slot. A further one ends the one that has paused
/// longest.
inline constexpr std::size_t s3_viewers_a_slot = 64;
/// The downloads of a shard may queue this much for each of its blocks, and each at least a piece.
inline constexpr std::size_t s3_queued_bytes_a_block = 256U << 10;
inline constexpr std::size_t s3_piece_bytes_least = 16U << 10;
/// A download keeps its slot for this long, unless a new request needs it.
inline constexpr std::chrono::milliseconds s3_viewer_turn{250};
/// Paused downloads resume one by one, with this gap. Each reads a whole block, so many at once
/// would delay other requests.
inline constexpr std::chrono::milliseconds s3_viewer_gap{2};

/// A copy that takes longer sends a space at this interval, so that its client keeps waiting.
inline constexpr std::chrono::seconds s3_copy_pulse{10};
/// The first request waits this long for the two buckets of the file store to be created.
inline constexpr std::chrono::seconds s3_creation_time{10};
/// It then waits at most this long until the other members know these buckets.
inline constexpr std::chrono::seconds s3_spreading_time{2};

/// An upload announces its size to the index in steps of this size.
inline constexpr std::uint64_t s3_reserved_bytes = 256U << 20;
/// An upload tells the index at this interval that it is alive.
inline constexpr std::chrono::seconds s3_upload_renewal{60};
/// The collector gives up an upload that has been silent for this long.
inline constexpr std::chrono::seconds s3_upload_silence{600};
inline constexpr std::chrono::seconds s3_garbage_wait_default{600};
/// The collector hurries for this long after it has last seen a full disk.
inline constexpr std::chrono::seconds s3_full_disk_memory{30};
/// Garbage waits only this long while the collector hurries.
inline constexpr std::chrono::seconds s3_garbage_wait_full{2};
/// One record of garbage lists at most this many uploads.
inline constexpr std::size_t s3_garbage_extents = 64;
/// One change of an index stops after about this many records, and the caller sends another one.
inline constexpr std::size_t s3_step = 256;
inline constexpr std::size_t s3_erasures_in_flight = 32;
/// The pause between the collector's rounds. It grows with the number of members and buckets.
inline constexpr std::chrono::seconds s3_collector_pause{2};
inline constexpr std::chrono::hours s3_lifecycle_interval{6};
/// The sweep reads s3_page keys and then pauses. Its first pass begins an hour after the start.
inline constexpr std::chrono::milliseconds s3_sweep_pause{100};
inline constexpr std::chrono::hours s3_sweep_delay{1};
inline constexpr std::chrono::hours s3_sweep_interval{24};
/// A backup's hold on the garbage lapses after this time, unless the backup renews it.
inline constexpr std::chrono::seconds s3_hold_time{600};

inline constexpr std::size_t access_keys_a_user = 4;
/// A request of the console must begin within this time after the admin port has signed it.
inline constexpr std::chrono::minutes s3_console_url_time{5};
/// The status of a node lists this many buckets of the file store, the largest first.
inline constexpr std::size_t s3_buckets_shown = 100;

/// A health check looks this long for a public object with its path. One slow partition must not
/// fail the checks of all nodes.
inline constexpr auto s3_health_look_up = std::chrono::milliseconds(250);

}  // namespace coterie::limits
