#pragma once

#include <chrono>
#include <cstddef>

/// The limits of the client inside a node, through which the ports reach their data.
namespace coterie::limits {

/// How many bytes of replies a local client may buffer in one turn. If more replies to reads
/// arrive, it drops them and retries those reads after a delay.
inline constexpr std::size_t local_arrived_bytes = 64U << 20;
/// The timeout for the first attempt of a request.
inline constexpr auto local_try_time = std::chrono::seconds(2);
/// An attempt of a put must reach its owner within this time, plus the time for each of its bytes.
/// A put whose outcome is unknown is repeated only after that (base/wire/write_window.h).
inline constexpr auto local_put_window = std::chrono::milliseconds(250);
inline constexpr auto local_put_window_a_byte = std::chrono::nanoseconds(250);
/// A put leaves a silent owner at most this often. Then it waits, because the links may be slow.
inline constexpr unsigned local_put_moves = 2;
/// The timeout of a transaction is longer by this time, because an attempt that times out loses its
/// locks and its place in the queue.
inline constexpr auto local_transaction_time = std::chrono::seconds(3);
/// Each key adds this time to that timeout, so that a new coordinator can take over its lock.
inline constexpr auto local_key_time = std::chrono::milliseconds(3);
/// A local client stops retrying a failed request this long after the first attempt.
inline constexpr auto local_retry_time = std::chrono::seconds(10);
/// Large reads that were refused as overloaded wait in a queue, and retry one after the other. Up
/// to this much of the waiting does not count towards local_retry_time.
inline constexpr auto local_turn_wait = std::chrono::seconds(30);
/// If a read from that queue returns less than this, two more start. So small ones run in parallel.
inline constexpr std::size_t local_light_answer_bytes = 1U << 20;
/// The later requests of a command may wait for a rate limit. They stop waiting when this time has
/// passed since the command's first request.
inline constexpr auto local_steps_time = std::chrono::seconds(5);
/// The number of times that a request for a file's block may wait for a rate limit. Each wait takes
/// at most local_try_time.
inline constexpr unsigned local_block_tries = 100;
/// A shard renews its list of lost nodes at most this often.
inline constexpr auto quorum_look = std::chrono::milliseconds(50);
/// A request without a quorum is refused after this pause, so that no loop of retries spins.
inline constexpr auto local_refusal_pause = std::chrono::milliseconds(1);
/// A request that waits until a register changes, as for BLPOP, is answered after this time at the
/// latest. Its sender then renews it.
inline constexpr auto local_watch_time = std::chrono::seconds(5);

}  // namespace coterie::limits
