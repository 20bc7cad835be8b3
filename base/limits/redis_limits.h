#pragma once

#include <chrono>
#include <cstddef>

/// The limits of the Redis protocol, documented in docs/reference/redis.md.
namespace coterie::limits {

// Limits for connections.

/// The maximum size of all commands of a transaction together.
inline constexpr std::size_t redis_command_bytes = 16U << 20;
/// The maximum size of a command outside of a transaction.
inline constexpr std::size_t redis_large_command_bytes = 80U << 20;
inline constexpr std::size_t redis_command_words = 1U << 20;
inline constexpr std::size_t redis_inline_bytes = 64U << 10;
/// The maximum size of the reply to a command or transaction on one register. The reply must fit in
/// a frame.
inline constexpr std::size_t redis_reply_bytes = 24U << 20;
/// The maximum size of the reply of a large change, which the client's node computes itself.
inline constexpr std::size_t redis_large_reply_bytes = 257U << 20;
/// The maximum length of a connection name or a client library name.
inline constexpr std::size_t redis_name_bytes = 1024;
/// The maximum number of keys in a command such as MGET, if the keys have different hash tags.
inline constexpr std::size_t redis_split_keys = 100'000;
/// The maximum number of keys in a blocking command such as BLPOP, if the keys have different hash
/// tags.
inline constexpr std::size_t redis_blocking_keys = 1024;
/// The maximum number of pipelined commands that a connection executes as one batch.
inline constexpr std::size_t redis_batch_commands = 1024;
/// The maximum number of register requests that one batch of pipelined commands may have in flight.
inline constexpr std::size_t redis_batch_requests = 64;
/// One request to a register may carry several pipelined commands. The owner stops executing them
/// once the reply reaches this size.
inline constexpr std::size_t redis_batch_reply_bytes = 256U << 10;
/// Replies to pipelined commands are buffered until they can be sent in order. While this many
/// bytes are buffered, only the oldest unanswered command may start a request.
inline constexpr std::size_t redis_waiting_reply_bytes = 16U << 20;
/// A connection reads this many bytes of commands ahead, and more only if it could not go on
/// otherwise. It stops executing commands while its client has more than this many bytes of unread
/// replies. One turn also ends when it has made this many bytes.
inline constexpr std::size_t redis_window_bytes = 1U << 20;
/// The maximum number of bytes of commands and replies that one connection may buffer.
inline constexpr std::size_t redis_connection_bytes = 384U << 20;
/// A connection that holds more than this gets no further published message, and is closed.
inline constexpr std::size_t redis_subscriber_bytes = 128U << 20;
/// The maximum number of bytes of commands and replies buffered across all connections of a shard.
/// Above this limit, the shard closes the connection that buffers the most.
inline constexpr std::size_t redis_shard_bytes = 512U << 20;
/// A client that is silent for this long in the middle of a command is disconnected.
inline constexpr auto redis_silence_time = std::chrono::seconds(30);

// Limits for commands that read or write data.

/// The maximum length of a string that APPEND, SETRANGE, SETBIT or BITFIELD may produce while some
/// node cannot store chunks. Such a string and its key together fit within register_bytes.
inline constexpr std::size_t redis_string_bytes = 4'000'000;
/// Those commands store a string in chunks if it is longer than this.
inline constexpr std::size_t redis_edited_in_head_bytes = 32U << 10;
/// The same for commands that write a whole string. One record is cheaper to read and to replace.
inline constexpr std::size_t redis_set_in_head_bytes = 1U << 20;
/// The maximum number of bytes that one command may copy out of strings in chunks.
inline constexpr std::size_t redis_assembled_bytes = 256U << 20;
/// The maximum number of elements that SRANDMEMBER, HRANDFIELD and ZRANDMEMBER return for a
/// negative count.
inline constexpr std::size_t redis_random_elements = 100'000;
/// The maximum reply size for commands that can return the same value many times, such as MGET and
/// HMGET. A command that exceeds it fails.
inline constexpr std::size_t redis_repeated_bytes = 16U << 20;
/// The maximum number of elements that one HSCAN, SSCAN or ZSCAN examines, regardless of COUNT.
inline constexpr std::size_t redis_scan_elements = 10'000;
/// The maximum number of elements that a search for places, or a transaction in a merging
/// database, examines.
inline constexpr std::size_t redis_combined_elements = 1'000'000;
/// The maximum total size of the inputs to one BITOP.
inline constexpr std::size_t redis_combined_bytes = 64U << 20;
/// XREADGROUP stops at this many entries or bytes of one stream, so that a consumer with a long
/// backlog gets it in parts that fit into one change each.
inline constexpr std::size_t redis_delivered_entries = 5000;
inline constexpr std::size_t redis_delivered_bytes = 2U << 20;
/// The memory that the value of one RESTORE may take when it is unpacked.
inline constexpr std::size_t redis_restored_bytes = redis_large_command_bytes;
/// The memory that one value may take in `coterie import` and `coterie export`.
inline constexpr std::size_t redis_moved_bytes = std::size_t{4} << 30;
/// Those commands write a collection in parts of this size, and send at most this much at once.
inline constexpr std::size_t redis_moved_part_bytes = 1U << 20;
/// How long those commands wait for a server that is silent.
inline constexpr auto redis_moving_patience = std::chrono::seconds(30);
/// The LCS command fails if the product of the lengths of its two strings exceeds this.
inline constexpr std::size_t redis_lcs_cells = 16U << 20;
/// Matching a text against a pattern may take this many steps, plus redis_pattern_steps_a_byte for
/// each byte of the text.
inline constexpr std::size_t redis_pattern_steps = 4096;
inline constexpr std::size_t redis_pattern_steps_a_byte = 64;

// Limits for scripts, channels and database-wide commands.

/// The maximum size of the source code of a script.
inline constexpr std::size_t redis_script_bytes = 256U << 10;
/// The memory limit of a script's interpreter.
inline constexpr std::size_t redis_script_memory_bytes = 64U << 20;
/// The maximum size of a script's reply.
inline constexpr std::size_t redis_script_answer_bytes = 16U << 20;
/// The maximum total number of interpreter steps for the scripts in one request
/// (node/ports/redis/lua/sandbox.h).
inline constexpr std::size_t redis_script_steps = 20'000'000;
/// A script has used at least one step for each such span of processor time. This catches the work
/// that has no price in steps, such as a command on a large string.
inline constexpr auto redis_script_step_time = std::chrono::nanoseconds(50);
/// The maximum nesting depth of a script's reply, a Lua table passed to cjson.encode, or a Lua
/// pattern.
inline constexpr std::size_t redis_script_depth = 200;
/// The maximum number of scripts that a shard caches for EVALSHA.
inline constexpr std::size_t redis_known_scripts = 10'000;
inline constexpr std::size_t redis_known_script_bytes = 8U << 20;
/// The maximum number of libraries of FUNCTION LOAD, and their size in the catalog.
inline constexpr std::size_t redis_libraries = 1000;
inline constexpr std::size_t redis_library_bytes = 2U << 20;
/// FCALL uses no copy of the catalog that was read longer ago than this.
inline constexpr auto redis_catalog_age = std::chrono::seconds(2);
/// How long CONFIG and a shard's first writes wait for the setting notify-keyspace-events.
inline constexpr auto redis_catalog_patience = std::chrono::seconds(1);
/// The maximum size of the events on keys of one request. Further events are dropped.
inline constexpr std::size_t redis_event_bytes = 2U << 20;
/// The memory in which a shard keeps expiry times, for the event `expired`.
inline constexpr std::size_t redis_expiry_bytes_a_shard = 32U << 20;
/// A shard asks the owners of this many expiring keys at a time.
inline constexpr std::size_t redis_expiry_looks = 64;
/// The maximum size of a published message plus its channel name. Also limits the total size of the
/// channel names in a PUBSUB reply.
inline constexpr std::size_t redis_message_bytes = 4U << 20;
/// The maximum number of bytes that one script or transaction may publish.
inline constexpr std::size_t redis_published_bytes = 1U << 20;
/// The memory limit for a shard's channel subscriptions.
inline constexpr std::size_t redis_channel_bytes_a_shard = 64U << 20;
/// The memory limit for a shard's pattern subscriptions. It is lower than the limit for channel
/// subscriptions, because each message is matched against every pattern.
inline constexpr std::size_t redis_pattern_bytes_a_shard = 2U << 20;
/// The maximum number of broadcasts (for PUBLISH, for example) that one shard may have in flight to
/// other shards and nodes. Each counts once for every node. Further broadcasts wait in a queue.
inline constexpr std::size_t redis_broadcasts_a_shard = 512;
/// The memory limit for a shard's broadcasts, in flight or waiting.
inline constexpr std::size_t redis_broadcast_bytes_a_shard = 32U << 20;
/// How long a broadcast waits for the answers of other shards and nodes.
inline constexpr auto redis_broadcast_patience = std::chrono::seconds(2);
/// The maximum size of a reply to KEYS, in keys and in the bytes of their names.
inline constexpr std::size_t redis_listed_keys = 2'000'000;
inline constexpr std::size_t redis_listed_bytes = 64U << 20;
/// The same two limits for KEYS in a script or transaction, and for a page of SCAN.
inline constexpr std::size_t redis_keys = 100'000;
inline constexpr std::size_t redis_keys_bytes = 8U << 20;
/// KEYS has about this many records in flight, so that their answers do not hold up other clients.
inline constexpr std::size_t redis_listing_records = 4000;
/// The maximum number of patterns for which the scripts of one request may list keys.
inline constexpr std::size_t redis_listings = 16;
/// A database-wide command reads at most this many partitions concurrently.
inline constexpr std::size_t redis_walks = 32;
/// The maximum number of command names in one COMMAND INFO or COMMAND DOCS.
inline constexpr std::size_t redis_described_commands = 1000;

// Limits for the commands that watch a node.

/// The number of commands that a node keeps for SLOWLOG.
inline constexpr std::size_t redis_slow_commands = 128;
/// SLOWLOG shows this many words of a command, and this many bytes of a word.
inline constexpr std::size_t redis_slow_words = 32;
inline constexpr std::size_t redis_slow_word_bytes = 128;
/// MONITOR shows this many words of a command, and this many bytes of a word.
inline constexpr std::size_t redis_monitor_words = 256;
inline constexpr std::size_t redis_monitor_word_bytes = 1024;
/// If more bytes of MONITOR lines than this wait for a shard, it disconnects its monitors.
inline constexpr std::size_t redis_monitor_bytes = 16U << 20;
/// How long INFO, CLIENT LIST and CLIENT KILL wait for the other shards of their node.
inline constexpr auto redis_shards_patience = std::chrono::seconds(10);
/// How long an INFO without a section waits for a new count of keys.
inline constexpr auto redis_info_patience = std::chrono::milliseconds(100);
/// Such an INFO shows the last count for this many times as long as that count took.
inline constexpr unsigned redis_info_rest = 10;

/// How often a shard looks whether its clients, or those of another node, must fail over.
inline constexpr auto redis_failover_look = std::chrono::milliseconds(250);
/// A node that has lost its quorum gives running commands this long before it closes their
/// connections.
inline constexpr auto redis_failover_grace = std::chrono::milliseconds(500);
/// A shard remembers this many master names, of this size, that clients of Sentinel have asked for.
inline constexpr std::size_t redis_master_names = 16;
inline constexpr std::size_t redis_master_name_bytes = 256;
/// Without a log-in, a connection may have this many subscriptions, with names of this size.
inline constexpr std::size_t redis_event_subscriptions = 16;
inline constexpr std::size_t redis_event_name_bytes = 64;
/// Before a node publishes a failover, it waits this long for a member that neither answers nor
/// counts as lost. A node that is cut off notices it well before this time.
inline constexpr auto redis_probe_time = std::chrono::seconds(5);

}  // namespace coterie::limits
