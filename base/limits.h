#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// All limits of the system, by name. Each is tested at its boundary. docs/configuration.md lists
/// the limits that users meet.
namespace coterie::limits {

using namespace std::chrono_literals;

inline constexpr std::size_t key_bytes = 400;  // partition key and sort key together
// The longest key on disk, where the token, the bucket and a length are added to the key.
inline constexpr std::size_t stored_key_bytes = key_bytes + 14;
inline constexpr std::size_t bucket_name_bytes = 64;
inline constexpr std::size_t value_bytes_default = 1U << 20;
inline constexpr std::size_t value_bytes_most = 16U << 20;
inline constexpr std::size_t frame_bytes = 32U << 20;
/// The most bytes that all siblings of a record may have together after a put. If three owners
/// accept this much at the same time, the merged record still fits into a frame.
inline constexpr std::size_t record_bytes = 10U << 20;
inline constexpr std::size_t siblings_warn = 10;
inline constexpr std::size_t siblings_most = 64;
inline constexpr std::size_t context_actors = 1U << 16;  // the most actors in a record's context
inline constexpr std::size_t context_bytes = 2U << 20;   // the longest context that a client gets
// The most siblings in one frame. A merge has no such limit.
inline constexpr std::size_t siblings_a_frame = 1U << 16;
inline constexpr std::size_t cursor_bytes = 1024;
inline constexpr std::size_t evidence_nodes = 64;
inline constexpr std::size_t error_message_bytes = 1024;
inline constexpr std::size_t build_bytes = 64;
// The most actors in a record's context after a put. Even if replicas_most copies have each grown
// to this size, their merged context stays below context_actors.
inline constexpr std::size_t context_actors_put = context_actors / 8;
// A Merkle tree gets deeper once its leaves have more than this many records on average.
inline constexpr std::size_t tree_leaf_records = 64;

inline constexpr std::size_t nodes = 1000;
inline constexpr std::uint32_t partitions_least = 16;
inline constexpr std::uint32_t partitions_most = 16384;
inline constexpr std::uint32_t partitions_default = 1024;
inline constexpr std::uint32_t replicas_most = 7;
inline constexpr std::size_t zones = 32;
inline constexpr std::size_t zone_name_bytes = 64;
inline constexpr std::size_t cluster_name_bytes = 64;
inline constexpr std::size_t address_bytes = 320;  // an address as text: host and port
inline constexpr std::uint32_t weight_most = 10000;
inline constexpr std::size_t voters_most = 7;
inline constexpr std::chrono::milliseconds time_to_live_most = 36525 * 24h;  // 100 years
inline constexpr std::size_t buckets = 1024;
inline constexpr std::uint32_t shards_most = 64;
inline constexpr std::uint32_t shards_default_most = 8;

inline constexpr std::size_t connections_a_shard = 10000;
inline constexpr std::size_t in_flight_requests_a_connection = 1024;
inline constexpr std::size_t in_flight_bytes_a_connection = 16U << 20;
inline constexpr std::size_t in_flight_requests_a_shard = 1U << 16;
inline constexpr std::size_t in_flight_bytes_a_shard = 256U << 20;
inline constexpr std::size_t peer_queue_bytes = 64U << 20;
// If the clients of a shard leave more bytes of answers unread than this, the shard closes the
// connections with the most unread bytes.
inline constexpr std::size_t unread_bytes_a_shard = 256U << 20;
// A shard checks unread_bytes_a_shard whenever it has sent this many more bytes of answers.
inline constexpr std::size_t unread_look_bytes = 32U << 20;

// Limits of the client library. They are lower than the shard's limits for one connection, so that
// a client waits instead of being refused.
inline constexpr std::size_t client_requests_a_connection = in_flight_requests_a_connection / 2;
inline constexpr std::size_t client_bytes_a_connection = in_flight_bytes_a_connection / 2;
// The number of requests that a new connection may have in flight. Slow answers alone never push a
// connection's limit below this number.
inline constexpr std::size_t client_window_begin = 8;
// The most calls of a client that have not ended. Calls that have not been sent yet count, too.
inline constexpr std::size_t client_calls = 1U << 17;
inline constexpr std::size_t client_bytes = 256U << 20;
inline constexpr std::size_t client_seeds = 64;
// One batch has at most this many calls in flight.
inline constexpr std::size_t client_batch_window = 1024;

inline constexpr std::size_t batch_writes = 1000;
inline constexpr std::size_t batch_bytes = 1U << 20;
inline constexpr std::size_t scan_page_records = 1000;
inline constexpr std::size_t scan_page_bytes = 1U << 20;

inline constexpr std::size_t overlay_bytes = 64U << 20;
inline constexpr std::size_t overlay_records = 400000;
// A shard's overlay may have this many records for each partition of the shard, but never more than
// overlay_records. A checkpoint commits all records of a partition at once, so a shard with few
// partitions needs the lower limit.
inline constexpr std::size_t overlay_partition_records = 25000;
// Once a shard's overlays hold this many times overlay_bytes or overlay_records, the shard refuses
// even the writes that other nodes send.
inline constexpr std::size_t overlays_held = 4;
inline constexpr auto overlay_age = 60s;
// A checkpoint moves records in several commits. A commit ends after this many records, but always
// includes all changed records of a partition, so it may have more.
inline constexpr std::size_t checkpoint_part_entries = 4096;
// A commit of a checkpoint also ends after this many bytes.
inline constexpr std::size_t checkpoint_part_bytes = 8U << 20;
inline constexpr std::size_t log_segment_bytes = 16U << 20;
// New log segments are filled with zeros, in pieces of this size.
inline constexpr std::size_t log_fill_bytes = 256U << 10;
inline constexpr auto log_fill_pause = 10ms;
inline constexpr auto interval_sync = 100ms;
// If the loop needs longer than this for a write to the log, on average, the commit thread does the
// writes instead.
inline constexpr auto slow_log_write = 2ms;
// After slow writes to the log, the commit thread writes the log instead of the loop for this long.
inline constexpr auto slow_log_pause = 10s;
// Pause between two tries while the disk or the table is full.
inline constexpr auto full_retry = 1s;
// To deepen a Merkle tree, the store reads the records in steps. This is the pause between two
// steps.
inline constexpr auto deepening_pause = 1ms;
// Threads that read records from the disk. They have a lower priority than the loop.
inline constexpr unsigned fetch_threads_a_shard = 4;
inline constexpr int fetch_niceness = 10;
// The most reads of the disk that run or wait for a thread.
inline constexpr std::size_t fetches_a_shard = 4096;
// The most bytes of requests that wait until records have been read from the disk.
inline constexpr std::size_t fetch_frame_bytes_a_shard = 32U << 20;
// A divisor: disk reads for this node's clients may use half of fetches_a_shard and of
// fetch_frame_bytes_a_shard.
inline constexpr std::size_t fetch_part_of_clients = 2;
// A divisor: disk reads that no client waits for may use a quarter of fetches_a_shard and of
// fetch_frame_bytes_a_shard.
inline constexpr std::size_t fetch_part_of_background = 4;
// The most disk reads that a shard gives to its reader threads at a time. Others wait in a queue.
inline constexpr std::size_t fetches_begun_a_shard = 32;
// The most key ranges that a shard reads from disk at the same time. While reads of single keys
// wait, it reads only one range.
inline constexpr std::size_t fetch_ranges_begun = 2;
// After loading this many records, a disk read of a key range lets other reads run.
inline constexpr std::size_t fetch_reader_records = 16;
// After loading this many bytes, a disk read of a key range lets other reads run.
inline constexpr std::size_t fetch_reader_bytes = 256U << 10;
// A shard measures the speed of its disk reads anew in each period of this length.
inline constexpr auto fetch_rate_window = 100ms;
inline constexpr auto cold_look = 1ms;  // pause between two checks for page faults
// For this long after a page fault, a shard expects that reads need the disk.
inline constexpr auto cold_time = 1s;
// After this many reads in a row without a page fault, a shard assumes that its data is in memory.
inline constexpr std::size_t cold_reads = 1024;
inline constexpr std::size_t table_key_bytes = 511;  // the longest key that LMDB accepts
inline constexpr std::uint64_t map_bytes_a_node = 1ULL << 40;
// Space that is kept free in each table and on its disk, so that deletes still work when either is
// full. A table with a capacity below 8 GiB keeps an eighth of its capacity free instead.
inline constexpr std::uint64_t map_reserve_bytes = 1ULL << 30;

inline constexpr auto request_deadline_default = 5s;
inline constexpr auto request_deadline_most = 60s;
inline constexpr auto request_id_memory = 5min;
// The most request ids that a shard remembers. If there are more, it forgets the oldest.
inline constexpr std::size_t request_ids_a_shard = 1U << 18;
// The most operations of a shard, including answered ones that still wait for a replica.
inline constexpr std::size_t operations_a_shard = 1U << 18;
// The most answered puts of a shard that still wait for a replica.
inline constexpr std::size_t waiting_puts_a_shard = 1U << 16;
inline constexpr std::size_t spare_buffers = 256;  // buffers that a thread keeps for reuse
// The largest buffer that a thread keeps for reuse.
inline constexpr std::size_t spare_buffer_bytes = 4096;
// If a client repeats a put that has no result yet, at most this many of its tries wait for the
// result.
inline constexpr std::size_t clients_a_put = 8;
// The most times that a put is sent again to an owner that refused it because of a purge.
inline constexpr unsigned resends_a_put = 3;
// The most times that a read begins again because of a purge.
inline constexpr unsigned restarts_a_read = 3;
// Time to wait for owners before a fallback is asked.
inline constexpr auto stand_in_patience = 500ms;
// A put waits at least this long for its owners. After that, a hint is stored for an owner that has
// not answered.
inline constexpr auto owner_patience = 2s;
// Pause before a fallback that has no room for hints is asked again.
inline constexpr auto hints_full_pause = 1s;
inline constexpr auto purge_interval_default = 60s;
// A purge round waits this long for an owner's answer.
inline constexpr auto purge_patience = 10s;
// The most requests of other nodes that wait until this node has fetched their epoch.
inline constexpr std::size_t waiting_requests_a_shard = 4096;
inline constexpr std::size_t waiting_request_bytes_a_shard = 8U << 20;
inline constexpr auto copy_tend_pause = 2ms;  // pause between two batches while a copy is erased
inline constexpr auto purge_pause = 2ms;      // pause between two steps of a purge round
inline constexpr std::chrono::milliseconds expired_before_purge = 10s;
// A purge shortens a record's context if more than this many of its actors have no live value.
inline constexpr std::size_t dead_actors_a_record = 3;
// A shard remembers the last dots of this many keys, to check that no dot is used twice.
inline constexpr std::size_t minted_keys = 1024;
inline constexpr auto max_clock_skew = 500ms;
// A node ignores a measurement of another node's clock if it may be off by more than this.
inline constexpr auto clock_error_most = 100ms;
// A measurement of another node's clock is assumed to lose accuracy at this rate as it gets older.
inline constexpr std::int64_t clock_drift_ppm = 200;
// A node computes from other nodes' clocks the range in which its wall clock must be. It sends a
// new range to its shards only if a bound has moved by at least this much.
inline constexpr auto clock_step = 10ms;
// A starting node compares its clock with the clocks of other nodes. It waits at most this long for
// them.
inline constexpr auto clock_patience = 1s;
// Greatest timestamp in a context: the year 4199.
inline constexpr std::uint64_t timestamp_most = 1ULL << 62;
// A stopping node answers requests for at least this long. Other nodes may have sent requests
// before they learned that it is stopping.
inline constexpr auto drain_least = 200ms;
// A stopping node waits this long for requests in progress.
inline constexpr auto drain_most = 2s;
inline constexpr auto queue_delay_target = 5ms;
inline constexpr auto queue_delay_interval = 100ms;
// A client sends fewer requests at once if all answers are slower than its fastest recent answer by
// more than this.
inline constexpr auto client_latency_target = 50ms;
// A client remembers the latency of its fastest answer for the current period of this length and
// for the previous one.
inline constexpr auto client_latency_memory = 5s;

inline constexpr std::size_t admin_threads = 32;
// The admin door closes a connection that sends no request within this time.
inline constexpr auto admin_silence = 1s;
// The most connections to the admin door that wait for a thread.
inline constexpr std::size_t admin_queue = 16;
// A report to an operator names at most this many partitions.
inline constexpr std::size_t partitions_named = 12;
inline constexpr std::size_t admin_request_bytes = 1U << 16;
// Time to wait until an operator's order is carried out. It is longer than the decision on an
// epoch takes.
inline constexpr auto admin_order_patience = 15s;
// The admin door waits this long for an answer of an event loop, or for a slow client.
inline constexpr auto admin_patience = 3s;
inline constexpr std::size_t peer_calls_a_shard = 1024;
// Time to wait for another owner's answer to `explain`.
inline constexpr auto inspection_patience = 2s;

// The next limits are for anti-entropy, which compares and repairs copies.
inline constexpr std::size_t tree_roots_a_frame = 256;
inline constexpr std::size_t tree_cells_a_frame = 1U << 16;
inline constexpr std::size_t range_hashes_a_frame = 1024;  // the most record hashes in one request
// A range with more records than this is divided into pieces before its records are compared.
inline constexpr std::size_t range_hashes_few = 256;
inline constexpr std::size_t range_pieces = 16;
// The most records that an owner reads to answer one anti-entropy request about a key range.
inline constexpr std::size_t range_scan_records = 4096;
inline constexpr std::size_t range_scan_bytes = 4U << 20;
inline constexpr std::size_t records_a_frame = 128;  // the most records that one request asks for
// The most unanswered requests while anti-entropy compares two copies.
inline constexpr std::size_t comparison_window = 8;
// The most repaired records that a shard has sent to other owners and that have no answer yet.
inline constexpr std::size_t repair_window = 64;
// The most differing keys that wait for repair.
inline constexpr std::size_t suspects_a_shard = 1U << 14;
// The most damaged keys that wait for repair.
inline constexpr std::size_t damaged_keys_a_shard = 1U << 14;
inline constexpr std::size_t verify_keys = 1000;  // the most keys that a report of `verify` names
inline constexpr auto comparison_patience = 5s;
inline constexpr auto damaged_retry = 30s;
inline constexpr auto verified_saved_every = 10min;

// Limits of the scrub. It reads records in short steps, because a read transaction of the table may
// last only 50 ms.
inline constexpr auto scrub_interval_default = 7 * 24h;
inline constexpr std::uint64_t scrub_rate_bytes = 8U << 20;  // bytes a second for a whole node
inline constexpr auto scrub_turn = 5ms;
// The bytes that a scrub reads in one step. It always reads at least one record.
inline constexpr std::size_t scrub_turn_bytes = 256U << 10;
inline constexpr std::size_t scrub_turn_leaves = 256;
inline constexpr unsigned scrub_leaf_tries = 3;
// A scrub skips a partition if the process has ended more than this many times while scrubbing it.
inline constexpr unsigned scrub_stops = 3;
inline constexpr auto scrub_saved_every = 10s;
// Data that was never scrubbed is scrubbed at the latest this long after a start.
inline constexpr auto scrub_first = 1h;
inline constexpr auto scrub_resumed = 10s;  // an interrupted scrub goes on this soon after a start

// Limits for hints, and for sending them to the owners that missed writes:
inline constexpr std::uint64_t hints_a_shard = 1U << 20;
// The most bytes of hints if the disk's free space is not known.
inline constexpr std::uint64_t hint_bytes_a_shard = 1U << 30;
// A divisor: all hints of a node may take a tenth of the disk's free space.
inline constexpr std::uint64_t hint_disk_part = 10;
// Strict buckets drop hints that are older than this. Anti-entropy then repairs the records.
inline constexpr auto hint_age = 3h;
inline constexpr auto hint_age_check = 1min;
// The most hinted records that a shard has sent to one node and that have no answer yet.
inline constexpr std::size_t handoff_window = 64;
inline constexpr std::size_t handoff_window_bytes = 8U << 20;
inline constexpr std::uint64_t handoff_rate_bytes = 32U << 20;  // bytes a second for a whole node
// A node that sends a hinted record to the owner that missed it waits this long for the answer.
inline constexpr auto handoff_patience = 5s;
inline constexpr auto handoff_back_off_least = 100ms;
inline constexpr auto handoff_back_off_most = 5s;

// Limits for the streams that copy records to new owners. This one is the most bytes that a node
// receives in a second.
inline constexpr std::uint64_t stream_rate_bytes = 64U << 20;
inline constexpr std::size_t streams_a_shard = 4;  // the most streams at the same time
// The size of one batch of a stream. A batch has at least one record, however large.
inline constexpr std::size_t stream_batch_bytes = 256U << 10;
inline constexpr std::size_t stream_batch_records = 256;
inline constexpr auto stream_patience = 10s;  // time to wait for one batch
inline constexpr auto stream_back_off_least = 100ms;
inline constexpr auto stream_back_off_most = 5s;
// A new owner copies the records of the owner that it replaces. After this many failures, it asks
// other owners, too.
inline constexpr unsigned stream_tries = 3;

// Limits for the decision on the next epoch:
inline constexpr auto epoch_vote_patience = 2s;  // time to wait for a voter's answer
// Longest time for all rounds of one proposal.
inline constexpr auto epoch_decision_most = 10s;
// The pause after a round of votes on an epoch has failed. It doubles each time, up to
// epoch_round_pause_most.
inline constexpr auto epoch_round_pause_least = 20ms;
inline constexpr auto epoch_round_pause_most = 1s;
// A voter waits at least this long for the decision on an epoch that it has accepted. Then it
// completes the decision itself.
inline constexpr auto epoch_finish_after = 5s;

// Limits for taking a change of owners from stage to stage:

// During a change of owners, nodes ask the owners for their progress at this interval. To keep them
// from all asking equally often, the nodes are ranked. A node doubles the interval for each live
// node that ranks before it.
inline constexpr auto change_poll = 250ms;
inline constexpr auto change_patience = 2s;
// Before the next stage of a change, a node asks the owners how far they are. At most this many of
// its questions are unanswered at any time.
inline constexpr std::size_t change_questions = 16;
// Any node may move a change of owners to its next stage, so the nodes are ranked. A node first
// waits this long for each live node that ranks before it.
inline constexpr auto change_take_over = 2s;
// The pause after a failed try to advance a change of owners. It doubles each time.
inline constexpr auto change_retry_least = 250ms;
inline constexpr auto change_retry_most = 30s;
inline constexpr std::size_t witnesses = 6;  // how many other nodes remember a node's mark
inline constexpr auto marks_interval = 1s;   // how often a node sends its mark to other nodes
// A starting node asks other nodes for the mark that they remember of it, and waits this long for
// the answers.
inline constexpr auto marks_patience = 1s;
// A starting node asks other nodes for the mark that they remember of it. It asks again if no
// answer comes within this time.
inline constexpr auto marks_retry = 200ms;
// A node saves the marks of other nodes to disk once in this many periods of marks_interval.
inline constexpr unsigned marks_kept_every = 5;
// Before a change of the ring, a node asks others for facts such as their free disk space. This is
// the time to wait for their answers.
inline constexpr auto facts_patience = 2s;
inline constexpr std::size_t ring_orders = 16;  // the most orders of operators in progress at once

// Limits for linearizable buckets:
// The longest partition key. It leaves room for the 8 bytes that the key of a page adds.
inline constexpr std::size_t register_key_bytes = key_bytes - 8;
// The most bytes in one record's sort key and value together.
inline constexpr std::size_t register_bytes = 4U << 20;
// The most bytes that one call on a register may produce: its changed pages plus its answer.
inline constexpr std::size_t register_change_bytes = 12U << 20;
// The most bytes that one call on a register may read and write.
inline constexpr std::size_t register_work_bytes = 64U << 20;
// A coordinator proposes several changes of a register together. It adds no further change once the
// changed pages have this many bytes.
inline constexpr std::size_t register_round_bytes = 1U << 20;
// A register's page is split above this size, because LMDB would give a record above 2 KiB a disk
// page of its own.
inline constexpr std::size_t register_page_bytes = 1800;
// Changed pages stay inside the register's main record up to this many bytes. Beyond that, they are
// stored as records of their own.
inline constexpr std::size_t register_held_bytes = 32U << 10;
// The most pages of a register that are fetched, sent or erased at once. Also the most expired
// records that are removed from a register at once.
inline constexpr std::size_t register_step = 256;
// A register remembers its answers, so that it can answer retries. It refuses changes while these
// answers take more bytes than this.
inline constexpr std::size_t register_outcome_bytes = 4U << 20;
inline constexpr std::size_t batch_steps = 1000;
inline constexpr std::size_t function_name_bytes = 64;
// The most registers for which a shard remembers that it made the last change. The shard can change
// these registers again without the prepare phase of Paxos.
inline constexpr std::size_t register_leases = 1U << 16;
// The most clients of a shard that wait for changes of partition keys.
inline constexpr std::size_t register_watches = 10000;
// While a client waits for a change of a partition key, the shard reads the key at least this
// often.
inline constexpr auto register_watch_pause = 5s;
// A client that waits for a change gets its answer at the latest this long before its deadline.
inline constexpr auto register_watch_margin = 100ms;
// If the owners' votes on a change of a register take longer than this, the coordinator tries
// again.
inline constexpr auto register_patience = 1s;
// The longest pause before a coordinator repeats a failed attempt to change a register.
inline constexpr auto register_rest_most = 256ms;
// A register remembers the answers to changes, so that no change is executed twice. This is the
// most clients whose answers it remembers.
inline constexpr std::size_t register_clients = 1024;
// A register remembers at most this many answers for one client, so that it can answer retries.
inline constexpr std::size_t register_outcomes = 1024;
inline constexpr auto register_outcome_kept = 5min;

inline constexpr std::size_t gossip_packet_bytes = 1400;
// The largest state of all members that two nodes exchange over TCP.
inline constexpr std::size_t gossip_state_bytes = 8U << 20;
inline constexpr std::size_t epoch_bytes = 8U << 20;
inline constexpr std::size_t gossip_meta_bytes = 512;
// The most members that gossip remembers, including those that are dead or have left.
inline constexpr std::size_t gossip_members = 2000;
inline constexpr std::size_t gossip_seeds = 1000;
inline constexpr std::size_t gossip_seeds_at_once = 8;
inline constexpr std::size_t address_host_bytes = 255;

}  // namespace coterie::limits
