#pragma once

#include <chrono>
#include <cstddef>

/// The limits of the Redis protocol. docs/redis.md states them.
namespace coterie::limits {

// Connections.
/// The size of one command, and of all commands of a transaction.
inline constexpr std::size_t redis_command_bytes = 16U << 20;
inline constexpr std::size_t redis_command_words = 1U << 20;
inline constexpr std::size_t redis_inline_bytes = 64U << 10;
/// The answer of one register to a command or a transaction. It must fit in a frame.
inline constexpr std::size_t redis_reply_bytes = 24U << 20;
/// The name of a connection or of a client library.
inline constexpr std::size_t redis_name_bytes = 1024;
/// The keys of MGET and its like, and of BLPOP and its like, if they have different hash tags.
inline constexpr std::size_t redis_split_keys = 100'000;
inline constexpr std::size_t redis_blocking_keys = 1024;
/// A connection begins this many commands together, and has this many requests in progress.
inline constexpr std::size_t redis_batch_commands = 1024;
inline constexpr std::size_t redis_batch_requests = 64;
/// A request of a pipeline executes no further command once its answer has this size.
inline constexpr std::size_t redis_batch_reply_bytes = 256U << 10;
/// A batch slows down while this many bytes of its answers wait for an earlier answer.
inline constexpr std::size_t redis_waiting_reply_bytes = 16U << 20;
/// A connection reads this far ahead, and pauses while its client leaves this much unread.
inline constexpr std::size_t redis_window_bytes = 1U << 20;
/// The commands and answers that one connection may hold, and all connections of a shard. Beyond
/// that, the shard closes the connection that holds most.
inline constexpr std::size_t redis_connection_bytes = 128U << 20;
inline constexpr std::size_t redis_shard_bytes = 256U << 20;
/// If more bytes of answers arrive in one turn of a shard, further reads are repeated later.
inline constexpr std::size_t redis_arrived_bytes = 64U << 20;
/// A client that is silent for this long in the middle of a command is disconnected.
inline constexpr auto redis_silence_time = std::chrono::seconds(30);
/// The deadline of a request's first try, and the time after which no further try begins.
inline constexpr auto redis_try_time = std::chrono::seconds(2);
inline constexpr auto redis_retry_time = std::chrono::seconds(10);
/// A request that waits for a change on behalf of blocked clients is renewed after this time.
inline constexpr auto redis_watch_time = std::chrono::seconds(5);

// Commands on data.
/// The longest string that APPEND, SETRANGE, SETBIT and BITFIELD make.
/// A record of register_bytes has room for this and the key.
inline constexpr std::size_t redis_string_bytes = 4'000'000;
/// The most elements that SRANDMEMBER, HRANDFIELD and ZRANDMEMBER return for a negative count.
inline constexpr std::size_t redis_random_elements = 100'000;
/// Commands that can repeat a value, such as MGET and HMGET, fail if the answer grows beyond this.
inline constexpr std::size_t redis_repeated_bytes = 16U << 20;
/// HSCAN, SSCAN and ZSCAN look at no more elements in one call, whatever COUNT says.
inline constexpr std::size_t redis_scan_elements = 10'000;
/// The most elements that one union, intersection, difference or SORT looks at.
inline constexpr std::size_t redis_combined_elements = 1'000'000;
/// The most bytes in all sources of one BITOP, union, intersection or difference.
inline constexpr std::size_t redis_combined_bytes = 64U << 20;
/// The greatest product of the lengths of the two strings of LCS.
inline constexpr std::size_t redis_lcs_cells = 16U << 20;
/// Comparing a text with a pattern may take this many steps, and more for each byte of the text.
inline constexpr std::size_t redis_pattern_steps = 4096;
inline constexpr std::size_t redis_pattern_steps_a_byte = 64;

// Scripts, channels and commands on a whole database.
/// The text of a script, the memory of its interpreter, and its answer.
inline constexpr std::size_t redis_script_bytes = 256U << 10;
inline constexpr std::size_t redis_script_memory_bytes = 64U << 20;
inline constexpr std::size_t redis_script_answer_bytes = 16U << 20;
/// The work of the scripts of one request (node/registers/redis/lua/sandbox.h).
inline constexpr std::size_t redis_script_steps = 20'000'000;
/// How deeply the answer of a script, a table for cjson.encode, or a Lua pattern may be nested.
inline constexpr std::size_t redis_script_depth = 200;
/// The scripts that a shard keeps for EVALSHA.
inline constexpr std::size_t redis_known_scripts = 10'000;
inline constexpr std::size_t redis_known_script_bytes = 8U << 20;
/// A message with its channel. Also all names in an answer of PUBSUB.
inline constexpr std::size_t redis_message_bytes = 4U << 20;
/// All messages of one script or transaction.
inline constexpr std::size_t redis_published_bytes = 1U << 20;
/// The memory for subscriptions. Patterns get less, because each message is compared with all.
inline constexpr std::size_t redis_channel_bytes_a_shard = 64U << 20;
inline constexpr std::size_t redis_pattern_bytes_a_shard = 2U << 20;
/// The messages that wait for the answers of other shards and nodes, and how long they wait.
inline constexpr std::size_t redis_broadcasts_a_shard = 4096;
inline constexpr std::size_t redis_broadcast_bytes_a_shard = 32U << 20;
inline constexpr auto redis_broadcast_patience = std::chrono::seconds(2);
/// The largest answer of KEYS.
inline constexpr std::size_t redis_keys = 100'000;
inline constexpr std::size_t redis_keys_bytes = 8U << 20;
/// The partitions that one command on a whole database reads at the same time.
inline constexpr std::size_t redis_walks = 32;
/// The names in one COMMAND INFO or COMMAND DOCS.
inline constexpr std::size_t redis_described_commands = 1000;

}  // namespace coterie::limits
