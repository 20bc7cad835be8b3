#pragma once

#include <chrono>
#include <cstddef>

/// The limits of the Redis protocol. docs/redis.md states them.
namespace coterie::limits {

// Connections.
/// The most bytes in one command, or in all commands of a transaction together.
inline constexpr std::size_t redis_command_bytes = 16U << 20;
inline constexpr std::size_t redis_command_words = 1U << 20;
inline constexpr std::size_t redis_inline_bytes = 64U << 10;
/// The largest answer of one register to a command or a transaction. It must fit in a frame.
inline constexpr std::size_t redis_reply_bytes = 24U << 20;
/// The longest name of a connection or of a client library.
inline constexpr std::size_t redis_name_bytes = 1024;
/// The most keys in a command such as MGET, if they have different hash tags.
inline constexpr std::size_t redis_split_keys = 100'000;
/// The most keys in a blocking command such as BLPOP, if they have different hash tags.
inline constexpr std::size_t redis_blocking_keys = 1024;
/// The most commands that a connection begins together, as one batch.
inline constexpr std::size_t redis_batch_commands = 1024;
/// The most requests to registers that one batch of pipelined commands may have in progress.
inline constexpr std::size_t redis_batch_requests = 64;
/// One request to a register may carry several pipelined commands. The owner executes no more of
/// them once the answer has this size.
inline constexpr std::size_t redis_batch_reply_bytes = 256U << 10;
/// Answers to pipelined commands must be sent in order. While this many bytes of them are buffered,
/// only the oldest unanswered command may begin a request.
inline constexpr std::size_t redis_waiting_reply_bytes = 16U << 20;
/// A connection reads this many bytes of commands ahead. It also runs no further command while its
/// client leaves more than this many bytes of answers unread.
inline constexpr std::size_t redis_window_bytes = 1U << 20;
/// The most bytes of commands and answers that one connection may hold.
inline constexpr std::size_t redis_connection_bytes = 128U << 20;
/// The most bytes of commands and answers that all connections of a shard may hold together. Beyond
/// it, the shard closes the connection that holds most.
inline constexpr std::size_t redis_shard_bytes = 256U << 20;
/// The most bytes of answers that a shard takes in one turn. Beyond that, it drops the answers to
/// reads and repeats those reads after a pause.
inline constexpr std::size_t redis_arrived_bytes = 64U << 20;
/// A client that is silent for this long in the middle of a command is disconnected.
inline constexpr auto redis_silence_time = std::chrono::seconds(30);
/// How long the first try of a request may take.
inline constexpr auto redis_try_time = std::chrono::seconds(2);
/// Once a request is this old, no further try begins.
inline constexpr auto redis_retry_time = std::chrono::seconds(10);
/// For a blocking command such as BLPOP, a shard sends a request that waits until the key changes.
/// It renews the request after this time.
inline constexpr auto redis_watch_time = std::chrono::seconds(5);

// Commands on data.
/// The longest string that APPEND, SETRANGE, SETBIT and BITFIELD make.
/// A record of register_bytes has room for this and the key.
inline constexpr std::size_t redis_string_bytes = 4'000'000;
/// The most elements that SRANDMEMBER, HRANDFIELD and ZRANDMEMBER return for a negative count.
inline constexpr std::size_t redis_random_elements = 100'000;
/// Commands that can repeat a value, such as MGET and HMGET, fail if the answer grows beyond this.
inline constexpr std::size_t redis_repeated_bytes = 16U << 20;
/// The most elements that one HSCAN, SSCAN or ZSCAN looks at, whatever COUNT says.
inline constexpr std::size_t redis_scan_elements = 10'000;
/// The most elements that one union, intersection, difference or SORT looks at.
inline constexpr std::size_t redis_combined_elements = 1'000'000;
/// The most bytes in all sources of one BITOP, union, intersection or difference.
inline constexpr std::size_t redis_combined_bytes = 64U << 20;
/// The greatest product of the lengths of the two strings of LCS.
inline constexpr std::size_t redis_lcs_cells = 16U << 20;
/// Matching a text against a pattern may take this many steps, plus redis_pattern_steps_a_byte for
/// each byte of the text.
inline constexpr std::size_t redis_pattern_steps = 4096;
inline constexpr std::size_t redis_pattern_steps_a_byte = 64;

// Scripts, channels and commands on a whole database.
/// The longest text of a script.
inline constexpr std::size_t redis_script_bytes = 256U << 10;
/// The most memory that a script's interpreter may use.
inline constexpr std::size_t redis_script_memory_bytes = 64U << 20;
/// The largest answer of a script.
inline constexpr std::size_t redis_script_answer_bytes = 16U << 20;
/// The most steps that all scripts in one request may take (node/registers/redis/lua/sandbox.h).
inline constexpr std::size_t redis_script_steps = 20'000'000;
/// How deeply the answer of a script, a table for cjson.encode, or a Lua pattern may be nested.
inline constexpr std::size_t redis_script_depth = 200;
/// The most scripts that a shard keeps for EVALSHA.
inline constexpr std::size_t redis_known_scripts = 10'000;
inline constexpr std::size_t redis_known_script_bytes = 8U << 20;
/// The most bytes in a message plus its channel's name. Also limits the names in a PUBSUB answer.
inline constexpr std::size_t redis_message_bytes = 4U << 20;
/// The most bytes that one script or transaction may publish.
inline constexpr std::size_t redis_published_bytes = 1U << 20;
/// The most memory for a shard's subscriptions to channels.
inline constexpr std::size_t redis_channel_bytes_a_shard = 64U << 20;
/// The most memory for a shard's subscriptions to patterns. It is lower than for channels, because
/// each message is compared with every pattern.
inline constexpr std::size_t redis_pattern_bytes_a_shard = 2U << 20;
/// The most broadcasts, such as those of PUBLISH, that wait for answers from other shards and
/// nodes.
inline constexpr std::size_t redis_broadcasts_a_shard = 4096;
inline constexpr std::size_t redis_broadcast_bytes_a_shard = 32U << 20;
/// How long a broadcast waits for the answers of other shards and nodes.
inline constexpr auto redis_broadcast_patience = std::chrono::seconds(2);
/// The largest answer of KEYS.
inline constexpr std::size_t redis_keys = 100'000;
inline constexpr std::size_t redis_keys_bytes = 8U << 20;
/// A command on a whole database reads at most this many partitions at the same time.
inline constexpr std::size_t redis_walks = 32;
/// The most names in one COMMAND INFO or COMMAND DOCS.
inline constexpr std::size_t redis_described_commands = 1000;

}  // namespace coterie::limits
