#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// Named constants for all limits of the system. Each is tested at its boundary.
/// docs/reference/configuration.md lists the ones that affect users.
namespace coterie::limits {

using namespace std::chrono_literals;

// The maximum size of partition key and sort key together.
inline constexpr std::size_t key_bytes = 400;
// The maximum size of a key on disk, which also includes the token, the bucket and a length field.
inline constexpr std::size_t stored_key_bytes = key_bytes + 14;
inline constexpr std::size_t bucket_name_bytes = 64;
inline constexpr std::size_t value_bytes_default = 1U << 20;
inline constexpr std::size_t value_bytes_most = 16U << 20;
inline constexpr std::size_t frame_bytes = 32U << 20;
/// The maximum total size of a record's siblings after a put. Even if three owners each accept this
/// much concurrently, the merged record still fits into a frame.
inline constexpr std::size_t record_bytes = 10U << 20;
inline constexpr std::size_t siblings_warn = 10;
inline constexpr std::size_t siblings_most = 64;
// The maximum number of actors in a record's context.
inline constexpr std::size_t context_actors = 1U << 16;
// The maximum size of a context returned to a client.
inline constexpr std::size_t context_bytes = 2U << 20;
// The maximum number of siblings in one frame. This limit does not apply when records are merged.
inline constexpr std::size_t siblings_a_frame = 1U << 16;
inline constexpr std::size_t cursor_bytes = 1024;
inline constexpr std::size_t evidence_nodes = 64;
inline constexpr std::size_t error_message_bytes = 1024;
inline constexpr std::size_t build_bytes = 64;
// The maximum number of actors in a record's context after a put. Even if the contexts on all
// owners grow to this size independently, the merged context stays below context_actors.
inline constexpr std::size_t context_actors_put = context_actors / 8;
// A Merkle tree gets deeper once its leaves have more than this many records on average.
inline constexpr std::size_t tree_leaf_records = 64;

inline constexpr std::size_t nodes = 1000;
inline constexpr std::uint32_t partitions_least = 16;
inline constexpr std::uint32_t partitions_most = 16384;
inline constexpr std::uint32_t partitions_default = 1024;
inline constexpr std::uint32_t replicas_most = 7;  // in one site, or in a ring without sites
inline constexpr std::uint32_t copies_most = 9;    // in all sites together
inline constexpr std::size_t sites_most = 5;
inline constexpr std::size_t site_holders_most = 2 * copies_most;  // old and new owners
inline constexpr std::size_t zones = 32;
inline constexpr std::size_t zone_name_bytes = 64;
inline constexpr std::size_t cluster_name_bytes = 64;
inline constexpr std::size_t address_bytes = 320;  // the maximum length of "host:port"
inline constexpr std::uint32_t weight_most = 10000;
inline constexpr std::size_t voters_most = 7;
// The longest time to live that a value can have: 100 years.
inline constexpr std::chrono::milliseconds time_to_live_most = 36525 * 24h;
inline constexpr std::size_t buckets = 1024;
inline constexpr std::uint32_t shards_most = 64;
inline constexpr std::uint32_t shards_default_most = 8;

inline constexpr std::size_t connections_a_shard = 10000;
inline constexpr std::size_t in_flight_requests_a_connection = 1024;
inline constexpr std::size_t in_flight_bytes_a_connection = 16U << 20;
inline constexpr std::size_t in_flight_requests_a_shard = 1U << 16;
inline constexpr std::size_t in_flight_bytes_a_shard = 256U << 20;
inline constexpr std::size_t peer_queue_bytes = 64U << 20;
// The maximum total size of the answers that a shard's clients have not read yet. Above it, the
// shard closes the connections with the largest backlogs.
inline constexpr std::size_t unread_bytes_a_shard = 256U << 20;
// Each time a shard has sent this many bytes to clients, it checks whether their unread answers
// exceed unread_bytes_a_shard.
inline constexpr std::size_t unread_look_bytes = 32U << 20;

// Limits of the client library. They are lower than the shard's limits for one connection, so that
// a client waits instead of being refused.
inline constexpr std::size_t client_requests_a_connection = in_flight_requests_a_connection / 2;
inline constexpr std::size_t client_bytes_a_connection = in_flight_bytes_a_connection / 2;
// The number of requests that a new connection may have in flight. Slow answers alone never push a
// connection's limit below this number.
inline constexpr std::size_t client_window_begin = 8;
// The maximum number of pending calls per client, including those that have not been sent yet.
inline constexpr std::size_t client_calls = 1U << 17;
inline constexpr std::size_t client_bytes = 256U << 20;
inline constexpr std::size_t client_seeds = 64;
// One get_many() or write_many() call has at most this many reads or writes in flight.
inline constexpr std::size_t client_batch_window = 1024;
// A client that ends says goodbye to at most this many registers, and waits at most this long.
inline constexpr std::size_t client_goodbyes = 1024;
inline constexpr auto client_goodbye_time = 250ms;

inline constexpr std::size_t batch_writes = 1000;
inline constexpr std::size_t batch_bytes = 1U << 20;
inline constexpr std::size_t scan_page_records = 1000;
inline constexpr std::size_t scan_page_bytes = 1U << 20;
// A page of a walk ends after this many entries of the table, or erasures of the overlay.
inline constexpr std::size_t walk_page_entries = 2048;

inline constexpr std::size_t overlay_bytes = 64U << 20;
inline constexpr std::size_t overlay_records = 400000;
// A shard's overlay may hold this many records for each partition of the shard, but no more than
// overlay_records in total. A checkpoint commits all changed records of a partition at once, so
// without this limit a shard with few partitions would have very large commits.
inline constexpr std::size_t overlay_partition_records = 25000;
// When a shard's overlays reach this multiple of overlay_bytes or overlay_records, the shard
// refuses writes from other nodes as well as from clients.
inline constexpr std::size_t overlays_held = 4;
inline constexpr auto overlay_age = 60s;
// The target number of records in each commit of a checkpoint. A partition is never split across
// commits, so a commit may be larger.
inline constexpr std::size_t checkpoint_part_entries = 65536;
// A checkpoint starts a new commit after about this many bytes.
inline constexpr std::size_t checkpoint_part_bytes = 8U << 20;
// A stored value of this size or more lies in a file, and the table holds a reference to it.
inline constexpr std::size_t large_value_bytes = 4096;
// An overlay takes over the memory of a value of this size or more, and does not copy it.
inline constexpr std::size_t adopted_value_bytes = 32U << 10;
inline constexpr std::size_t open_value_files = 64;  // at most, on each shard's event loop
// A shard keeps its buffers for stored values if they are not larger than this.
inline constexpr std::size_t value_buffer_bytes = 4U << 20;
// No record or hint is larger, so a stored value that claims more is damaged.
inline constexpr std::size_t unpacked_value_bytes = 1U << 30;
// A value file whose inspection has failed is tried again after at most this many inspections.
inline constexpr std::uint64_t inspections_before_retry = 60;
// After a change of the key, one step encrypts this many old values. A pause follows each step.
inline constexpr std::size_t reseal_records = 16384;
inline constexpr auto reseal_pause = 10ms;
// If the compaction after that has failed, the next one begins after this time.
inline constexpr auto reseal_compaction_retry = 60s;
inline constexpr std::size_t log_segment_bytes = 16U << 20;
// New log segments are filled with zeros, in pieces of this size.
inline constexpr std::size_t log_fill_bytes = 256U << 10;
inline constexpr auto log_fill_pause = 10ms;
inline constexpr auto interval_sync = 100ms;
// The syncs of a busy log begin at least `sync_gap` apart. A log is busy if each gap brings
// `gathered_writes_least` writes that want a sync, on average over `sync_rate_window`.
inline constexpr auto sync_gap = 1000us;
inline constexpr std::uint64_t gathered_writes_least = 8;
inline constexpr auto sync_rate_window = 10ms;
// A wait is in vain if the log is no longer busy at its end, or if it ends with this much silence.
inline constexpr auto sync_silence = 200us;
// If this many of the last eight waits were in vain, syncs do not wait during the pause.
inline constexpr int vain_sync_waits = 6;
inline constexpr auto sync_gathering_pause = 2s;
// If log writes on the event loop take longer than this on average, the commit thread takes them
// over.
inline constexpr auto slow_log_write = 2ms;
// How long the commit thread keeps writing the log after taking over slow writes from the event
// loop.
inline constexpr auto slow_log_pause = 10s;
// If a write fails because the disk or the table is full, a shard tries again after this time.
inline constexpr auto full_retry = 1s;
// To deepen a Merkle tree, the store reads the records in steps. This is the pause between two
// steps.
inline constexpr auto deepening_pause = 1ms;
// The number of threads per shard that read records from disk. They run at a lower priority than
// the event loop.
inline constexpr unsigned fetch_threads_a_shard = 4;
inline constexpr int fetch_niceness = 10;
// The maximum number of disk reads, running or queued, per shard.
inline constexpr std::size_t fetches_a_shard = 4096;
// When the queue is full, a bucket may still park this many requests, with this total size. All
// buckets share `fetches_in_reserve` such places.
inline constexpr std::size_t fetch_reserve_requests = 16;
inline constexpr std::size_t fetch_reserve_bytes = 64U << 10;
inline constexpr std::size_t fetches_in_reserve = 256;
// The maximum total size of a shard's parked requests, which are waiting for disk reads.
inline constexpr std::size_t fetch_frame_bytes_a_shard = 32U << 20;
// Requests of this node's clients may use 1/2 of a shard's queue for disk reads, both by count
// (fetches_a_shard) and by size (fetch_frame_bytes_a_shard).
inline constexpr std::size_t fetch_part_of_clients = 2;
// Background work may use 1/4 of a shard's queue for disk reads, both by count (fetches_a_shard)
// and by size (fetch_frame_bytes_a_shard).
inline constexpr std::size_t fetch_part_of_background = 4;
// The maximum number of disk reads that a shard hands to its reader threads at a time. The rest are
// queued.
inline constexpr std::size_t fetches_begun_a_shard = 32;
// The maximum number of key ranges that a shard reads from disk concurrently. The limit drops to
// one while single-key reads are waiting.
inline constexpr std::size_t fetch_ranges_begun = 2;
// A thread that reads a key range from disk yields to other reads after this many records.
inline constexpr std::size_t fetch_reader_records = 16;
// A thread that reads a key range from disk yields to other reads after this many bytes.
inline constexpr std::size_t fetch_reader_bytes = 256U << 10;
// The length of the time window over which a shard measures its disk read rate.
inline constexpr auto fetch_rate_window = 100ms;
// How often a shard checks its page faults, which show whether reads are going to disk.
inline constexpr auto cold_look = 1ms;
// For this long after a page fault, a shard assumes that reads will go to disk.
inline constexpr auto cold_time = 1s;
// After this many reads in a row without a page fault, a shard assumes that its data is in memory.
inline constexpr std::size_t cold_reads = 1024;
inline constexpr std::size_t table_key_bytes = 511;  // the longest key that LMDB accepts
// The tables of a node of release 0.2 hold at most this much. Feeds take their share of the disk
// from at most this much, too.
inline constexpr std::uint64_t map_bytes_a_node = 1ULL << 40;
// Space that is kept free on the disk for each table, so that deletes still work when it is full.
// A table with a capacity below 8 GiB keeps an eighth of its capacity free instead.
inline constexpr std::uint64_t map_reserve_bytes = 1ULL << 30;

inline constexpr auto request_deadline_default = 5s;
inline constexpr auto request_deadline_most = 60s;
inline constexpr auto request_id_memory = 5min;
// The maximum number of request ids that a shard remembers. The oldest are evicted first.
inline constexpr std::size_t request_ids_a_shard = 1U << 18;
// The maximum number of operations in progress per shard. This includes those that have answered
// the client but are still waiting for a replica.
inline constexpr std::size_t operations_a_shard = 1U << 18;
// The maximum number of puts per shard that have been acknowledged to the client but are still
// waiting for a replica.
inline constexpr std::size_t waiting_puts_a_shard = 1U << 16;
inline constexpr std::size_t spare_buffers = 256;  // buffers that a thread keeps for reuse
// The largest buffer that a thread keeps for reuse.
inline constexpr std::size_t spare_buffer_bytes = 4096;
// A client may retry a put that is still in progress. At most this many attempts can wait for that
// put's result.
inline constexpr std::size_t clients_a_put = 8;
// The maximum number of times that a put is resent to an owner that refused it because of a
// concurrent purge.
inline constexpr unsigned resends_a_put = 3;
// The maximum number of times that a read is restarted because of a concurrent purge.
inline constexpr unsigned restarts_a_read = 3;
// Time to wait for owners before a fallback is asked.
inline constexpr auto stand_in_patience = 500ms;
// A put waits at least this long for its owners. After that, a hint is stored for an owner that has
// not answered.
inline constexpr auto owner_patience = 2s;
// The delay before retrying a fallback that had no room for hints.
inline constexpr auto hints_full_pause = 1s;
inline constexpr auto purge_interval_default = 60s;
// A purge round waits this long for an owner's answer.
inline constexpr auto purge_patience = 10s;
// A peer's request must wait if this node has not yet fetched the epoch that it refers to. This is
// the maximum number of such requests per shard.
inline constexpr std::size_t waiting_requests_a_shard = 4096;
inline constexpr std::size_t waiting_request_bytes_a_shard = 8U << 20;
inline constexpr auto copy_tend_pause = 2ms;  // pause between two batches while a copy is erased
inline constexpr auto purge_pause = 2ms;      // pause between two steps of a purge round
inline constexpr std::chrono::milliseconds expired_before_purge = 10s;
// A purge shortens a record's context if more than this many of its actors have no live value.
inline constexpr std::size_t dead_actors_a_record = 3;
/// It also trims a record with more traces of attempts than this.
inline constexpr std::size_t dead_traces_a_record = 12;
/// A context with this many entries takes no trace of a further lane. Such writes are not repeated.
inline constexpr std::size_t traces_a_record = 256;
// A shard remembers the last dots of this many keys, to check that no dot is used twice.
inline constexpr std::size_t minted_keys = 1024;
inline constexpr auto max_clock_skew = 500ms;
// A node ignores a measurement of another node's clock if it may be off by more than this.
inline constexpr auto clock_error_most = 100ms;
// A measurement of another node's clock is assumed to lose accuracy at this rate as it gets older.
inline constexpr std::int64_t clock_drift_ppm = 200;
// A node uses other nodes' clocks to compute lower and upper bounds for its own wall clock. It
// sends new bounds to its shards only if one has moved by at least this much.
inline constexpr auto clock_step = 10ms;
// How long a starting node waits for readings of other nodes' clocks, which it needs to check its
// own.
inline constexpr auto clock_patience = 1s;
// The maximum timestamp in a context. It corresponds to the year 4199.
inline constexpr std::uint64_t timestamp_most = 1ULL << 62;
// A stopping node answers requests for at least this long. Other nodes may have sent requests
// before they learned that it is stopping.
inline constexpr auto drain_least = 200ms;
// A stopping node waits this long for requests in progress.
inline constexpr auto drain_most = 2s;
inline constexpr auto queue_delay_target = 5ms;
inline constexpr auto queue_delay_interval = 100ms;
// A client sends fewer requests in parallel when all latencies exceed the best recent latency by
// more than this margin.
inline constexpr auto client_latency_target = 50ms;
// A client tracks its lowest latency in time windows of this length. It keeps the current window
// and the previous one.
inline constexpr auto client_latency_memory = 5s;

inline constexpr std::size_t admin_threads = 32;
// The admin door closes a connection that sends no request within this time.
inline constexpr auto admin_silence = 1s;
// The maximum number of admin connections waiting for a free thread.
inline constexpr std::size_t admin_queue = 16;
// A report to an operator names at most this many partitions.
inline constexpr std::size_t partitions_named = 12;
inline constexpr std::size_t admin_request_bytes = 1U << 16;
// The timeout for carrying out an operator's order. An order may need a new epoch, so this is
// longer than epoch_decision_most.
inline constexpr auto admin_order_patience = 15s;
// The admin door's timeout when it waits for an event loop to respond, or for a slow client.
inline constexpr auto admin_patience = 3s;
inline constexpr std::size_t peer_calls_a_shard = 4096;
// Time to wait for another owner's answer to `explain`.
inline constexpr auto inspection_patience = 2s;

// Limits for anti-entropy:
inline constexpr std::size_t tree_roots_a_frame = 256;
inline constexpr std::size_t tree_cells_a_frame = 1U << 16;
// The maximum number of record hashes in one anti-entropy request.
inline constexpr std::size_t range_hashes_a_frame = 1024;
// Anti-entropy splits a key range that has more than this many records before comparing it.
inline constexpr std::size_t range_hashes_few = 256;
inline constexpr std::size_t range_pieces = 16;
// The maximum number of records that an owner reads to answer one anti-entropy request about a key
// range.
inline constexpr std::size_t range_scan_records = 4096;
inline constexpr std::size_t range_scan_bytes = 4U << 20;
// The maximum number of records that one anti-entropy request asks for.
inline constexpr std::size_t records_a_frame = 128;
// The maximum number of requests in flight while anti-entropy compares two copies.
inline constexpr std::size_t comparison_window = 8;
// The maximum number of repair writes in flight from one shard to other owners.
inline constexpr std::size_t repair_window = 64;
// The maximum number of keys per shard that differ between owners and are queued for repair.
inline constexpr std::size_t suspects_a_shard = 1U << 14;
// The maximum number of damaged keys queued for repair, per shard.
inline constexpr std::size_t damaged_keys_a_shard = 1U << 14;
// The maximum number of keys listed in a `verify` report.
inline constexpr std::size_t verify_keys = 1000;
inline constexpr auto comparison_patience = 5s;
inline constexpr auto damaged_retry = 30s;
inline constexpr auto verified_saved_every = 10min;

// Scrub limits. The scrub reads records in short steps, because it shares the event loop with
// requests.
inline constexpr auto scrub_interval_default = 7 * 24h;
// The default limit on a node's scrub rate, in bytes per second.
inline constexpr std::uint64_t scrub_rate_bytes = 8U << 20;
inline constexpr auto scrub_turn = 5ms;
// The number of bytes that the scrub reads in one step. A step always reads at least one record.
inline constexpr std::size_t scrub_turn_bytes = 256U << 10;
inline constexpr std::size_t scrub_turn_leaves = 256;
inline constexpr unsigned scrub_leaf_tries = 3;
// The scrub skips a partition if the process has died more than this many times while scrubbing it.
inline constexpr unsigned scrub_stops = 3;
inline constexpr auto scrub_saved_every = 10s;
// If the data has never been scrubbed, the first scrub begins within this time after startup.
inline constexpr auto scrub_first = 1h;
// An interrupted scrub resumes within this time after startup.
inline constexpr auto scrub_resumed = 10s;

// Limits for hints, and for sending them to the owners that missed writes:
inline constexpr std::uint64_t hints_a_shard = 1U << 20;
// The maximum total size of a shard's hints when the free disk space is unknown.
inline constexpr std::uint64_t hint_bytes_a_shard = 1U << 30;
// A node's hints are limited to 1/10 of the free disk space.
inline constexpr std::uint64_t hint_disk_part = 10;
// Strict buckets drop hints that are older than this. Anti-entropy then repairs the records.
inline constexpr auto hint_age = 3h;
inline constexpr auto hint_age_check = 1min;
// The maximum number of handoff records in flight from one shard to one node.
inline constexpr std::size_t handoff_window = 64;
inline constexpr std::size_t handoff_window_bytes = 8U << 20;
// The default limit on a node's handoff rate, in bytes per second.
inline constexpr std::uint64_t handoff_rate_bytes = 32U << 20;
// The timeout for an owner to acknowledge a record sent during handoff.
inline constexpr auto handoff_patience = 5s;
inline constexpr auto handoff_back_off_least = 100ms;
inline constexpr auto handoff_back_off_most = 5s;

// The default limit on the rate at which a node receives streamed partitions, in bytes per second.
inline constexpr std::uint64_t stream_rate_bytes = 64U << 20;
// The maximum number of streams that a shard receives at the same time.
inline constexpr std::size_t streams_a_shard = 4;
// The target size of a stream batch. A batch always has at least one record, even if that record is
// larger.
inline constexpr std::size_t stream_batch_bytes = 256U << 10;
inline constexpr std::size_t stream_batch_records = 256;
// One request of a stream names the hashes of at most this many leaves.
inline constexpr std::size_t stream_leaves = 256;
// A complete stream waits this long for a checkpoint before it asks for one, unless it is the last.
inline constexpr auto stream_checkpoint_wait = 5s;
// How long a new owner waits for the source of a stream to answer one request.
inline constexpr auto stream_patience = 10s;
inline constexpr auto stream_back_off_least = 100ms;
inline constexpr auto stream_back_off_most = 5s;
// A new owner copies the records of the owner that it replaces. After this many failures, it asks
// other owners, too.
inline constexpr unsigned stream_tries = 3;

// Limits for voting on the next epoch:
inline constexpr auto epoch_vote_patience = 2s;  // time to wait for a voter's answer
// The timeout for deciding on a proposed epoch, including all voting rounds.
inline constexpr auto epoch_decision_most = 10s;
// The pause after a round of votes on an epoch has failed. It doubles each time, up to
// epoch_round_pause_most.
inline constexpr auto epoch_round_pause_least = 20ms;
inline constexpr auto epoch_round_pause_most = 1s;
// A voter that has accepted a proposed epoch waits at least this long to hear the outcome. After
// that, it takes over and completes the vote itself.
inline constexpr auto epoch_finish_after = 5s;

// Limits for advancing a change of owners through its stages:

// How often a node polls the progress of a change of owners. To reduce traffic, the live nodes are
// ranked: the first uses this interval, the second twice that, the third four times, and so on up
// to 32 times.
inline constexpr auto change_poll = 250ms;
inline constexpr auto change_patience = 2s;
// The maximum number of requests in flight when a node polls the progress of a change of owners.
inline constexpr std::size_t change_questions = 16;
// Any node may advance a change of owners to its next stage. So that they do not all try at once,
// the nodes are ranked, and each waits this long for every live node ranked ahead of it.
inline constexpr auto change_take_over = 2s;
// The initial retry delay after a failed attempt to advance a change of owners. It doubles with
// each failure.
inline constexpr auto change_retry_least = 250ms;
inline constexpr auto change_retry_most = 30s;
// How many other nodes remember how far a node's logs and votes have come (its mark). This lets
// them notice if the node's disk is restored to an older state.
inline constexpr std::size_t mark_keepers = 6;
// How often a node tells other nodes how far its logs and votes have come.
inline constexpr auto marks_interval = 1s;
// A starting node asks its peers how far its logs and votes had come, to find out whether it has
// lost data. This is the timeout for that question.
inline constexpr auto marks_patience = 1s;
// The pause before a starting node asks its peers again how far its logs and votes had come.
inline constexpr auto marks_retry = 200ms;
// A node saves what it knows of other nodes' logs and votes (their marks) to disk each time that
// marks_interval has passed this many times.
inline constexpr unsigned marks_kept_every = 5;
// The timeout for asking other nodes for facts, such as their free disk space, before a ring
// change.
inline constexpr auto facts_patience = 2s;
// The maximum number of operator orders in progress at once.
inline constexpr std::size_t ring_orders = 16;

// Limits for linearizable buckets:
//
// The maximum size of a register's partition key. It leaves room for the 8 extra bytes in the keys
// of the register's pages.
inline constexpr std::size_t register_key_bytes = key_bytes - 8;
// The maximum combined size of the sort key and value of one record in a register.
inline constexpr std::size_t register_bytes = 4U << 20;
// The maximum output of one call on a register: the size of the changed pages plus the answer.
inline constexpr std::size_t register_change_bytes = 12U << 20;
// The maximum number of bytes that one call on a register may read and write.
inline constexpr std::size_t register_work_bytes = 64U << 20;
// A coordinator batches changes to a register into one Paxos round. The batch is full once the
// changed pages reach this size.
inline constexpr std::size_t register_round_bytes = 1U << 20;
// A register page is split when it exceeds this size, because LMDB allocates a whole disk page for
// any record over 2 KiB.
inline constexpr std::size_t register_page_bytes = 1800;
// A register's changed pages are stored inline in its main record up to this total size. Beyond
// that, they become separate records.
inline constexpr std::size_t register_held_bytes = 32U << 10;
// The maximum batch size for fetching, sending or erasing a register's pages, and for removing its
// expired records.
inline constexpr std::size_t register_step = 256;
// The maximum total size of the answers that a register remembers for retried requests. Above this
// size, the register refuses changes.
inline constexpr std::size_t register_outcome_bytes = 4U << 20;
inline constexpr std::size_t batch_steps = 1000;
inline constexpr std::size_t function_name_bytes = 64;
// A shard divides its registers into this many groups, each with its own name in ballots.
inline constexpr std::size_t register_name_groups = 1U << 16;
// After a lost round, a coordinator skips this many ballots. The number doubles twice.
inline constexpr std::uint64_t register_lead = 1024;
// A coordinator waits at most this long for a rival that has lost a round.
inline constexpr auto register_yield_most = 1s;
// Meanwhile it looks at its copy again and again, with at least this pause.
inline constexpr auto register_yield_pause = 2ms;
// A read waits at least this long before it asks the owners that it has spared.
inline constexpr auto register_hedge_least = 2ms;
// Up to `grouped_gets` gets of one turn go to the same peer. They stop when that peer has about
// `grouping_backlog` more open requests than the next owner, not counting these gets.
inline constexpr std::uint32_t grouped_gets = 64;
inline constexpr std::uint32_t grouping_backlog = 16;
// One read in this many asks all owners, to find out which of them answer first.
inline constexpr unsigned register_race_period = 64;
// A shard remembers at most this many owners that have lost such a race.
inline constexpr std::size_t register_late_owners = 256;
// If only the first owner could serve a read, further reads of the key go there for this time.
inline constexpr auto register_guest_pause = 100ms;
// Keys are hashed into this many groups, each with one pause.
inline constexpr std::size_t register_guest_groups = 1024;
// A call waits at most this often for pages from the disk. Further pages are read on the loop.
inline constexpr unsigned register_page_fetches = 64;
// A call runs on the local copy to find its pages. After this long in such runs, it is not parked.
inline constexpr auto register_rehearsals = 20ms;
// The maximum number of requests per shard that are watching registers for changes.
inline constexpr std::size_t register_watches = 10000;
// While a client is watching a register for changes, the shard rereads the register at least this
// often.
inline constexpr auto register_watch_pause = 5s;
// A request that watches a register is answered at least this long before its deadline, even if
// nothing has changed.
inline constexpr auto register_watch_margin = 100ms;
// The timeout for the owners to vote on a change to a register. When it expires, the coordinator
// retries.
inline constexpr auto register_patience = 1s;
// The longest pause before a coordinator repeats a failed attempt to change a register.
inline constexpr auto register_rest_most = 256ms;
// The maximum number of clients whose answers a register remembers. These answers keep a retried
// change from being executed twice.
inline constexpr std::size_t register_clients = 1024;
// A register keeps the ids of at most this many clients that have said goodbye.
inline constexpr std::size_t register_ended_clients = 128;
// A register remembers at most this many answers for one client, so that it can answer retries.
inline constexpr std::size_t register_outcomes = 1024;
inline constexpr auto register_outcome_kept = 5min;

inline constexpr std::size_t gossip_packet_bytes = 1400;
// The maximum size of the full membership state that two nodes exchange over TCP.
inline constexpr std::size_t gossip_state_bytes = 8U << 20;
inline constexpr std::size_t epoch_bytes = 8U << 20;
inline constexpr std::size_t gossip_meta_bytes = 512;
// The maximum number of members that gossip tracks, including those that are dead or have left.
inline constexpr std::size_t gossip_members = 2000;
inline constexpr std::size_t gossip_seeds = 1000;
inline constexpr std::size_t gossip_seeds_at_once = 8;
inline constexpr std::size_t address_host_bytes = 255;

// Coterie does not use these two. This header is installed, so programs of users may.
inline constexpr std::size_t witnesses = mark_keepers;
inline constexpr std::size_t register_leases = 1U << 16;

}  // namespace coterie::limits
