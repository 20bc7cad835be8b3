#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/codec.h"
#include "base/error.h"
#include "base/small_vector.h"
#include "node/registers/redis/reply.h"

namespace coterie::redis {

/// The arguments of the register function "redis": commands on keys that share a partition key.
struct Request {
  struct Watched {
    BytesView key;
    /// The key's revision when the client began to watch it; 0 if the key was absent.
    std::uint64_t revision = 0;
  };

  Version version = Version::resp2;
  /// True for EXEC: the answer is an array with the answers of all commands. If a watched key has
  /// changed, no command is executed and the answer is null.
  /// False for a pipeline: the function may stop after any command, and the caller resends the
  /// rest.
  bool is_transaction = false;
  /// True if no command changes data.
  bool only_reads = false;
  /// True if commands may treat the register as the whole database, as in an atomic one. If false,
  /// scripts may only use keys with one hash tag, and commands such as DBSIZE are refused.
  bool is_whole_database = false;
  std::uint64_t seed = 0;  ///< for commands that choose at random
  std::vector<Watched> watched;
  std::vector<std::vector<BytesView>> commands;
  /// Limits what scripts may call (permits.h). Without permits, they may call everything.
  std::optional<BytesView> permits = {};
};

[[nodiscard]] Bytes encode(const Request& request);
/// The result points into `bytes`. Errors: invalid_argument.
[[nodiscard]] Result<Request> decode_request(BytesView bytes);
/// Returns Request::only_reads without decoding the commands.
[[nodiscard]] bool only_reads(BytesView request);

/// Encodes a command. If `out` is an encoded Request, the command becomes its last one.
void append_command(Bytes& out, std::span<const BytesView> words);
/// Reads what append_command() has written.
[[nodiscard]] std::vector<BytesView> read_command(ByteReader& reader);

/// The answer of the register function "redis".
struct Answer {
  /// True if a command found no data that it could take, and would wait for some.
  bool must_wait = false;
  /// True if a watched key has changed.
  bool is_aborted = false;
  BytesView reply;  ///< the answer for the client, encoded in RESP
  /// The answer to each command that was executed. Together they are the end of `reply`.
  SmallVector<BytesView, 1> replies;
  /// Pairs of a channel and a message, each text with its size. The caller must publish them.
  BytesView published = {};

  /// Splits the end of `reply` into `replies` with these sizes. Returns false if they do not fit.
  [[nodiscard]] bool cut_replies(std::span<const std::size_t> sizes);
};

[[nodiscard]] Bytes encode(const Answer& answer);
/// The result points into `bytes`. Errors: internal.
[[nodiscard]] Result<Answer> decode_answer(BytesView bytes);

}  // namespace coterie::redis
