#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/codec.h"
#include "base/error.h"
#include "base/small_vector.h"
#include "node/ports/redis/formats/reply.h"

namespace coterie::redis {

/// The name of the register function that executes Redis commands.
inline constexpr BytesView function_name = "redis";

/// A script can list keys only if its request brings the list. Otherwise the request fails with
/// ErrorReason::lacks_listing, and with the pattern as its details. The sender then appends a
/// command of three words: `listing_word`, the pattern, and the answer of KEYS.
inline constexpr BytesView listing_word = "keys listed";

/// The name of a command that only nodes send. Its one argument is a key. It answers like EXISTS,
/// and publishes an event that has the key's FieldTimes. Older nodes answer with an error.
inline constexpr BytesView field_times_word = "field times";

/// The input of that function: Redis commands to execute as one change.
struct Request {
  struct Watched {
    BytesView key;
    /// The key's revision when the client began to watch it; 0 if the key was absent.
    std::uint64_t revision = 0;
  };

  Version version = Version::resp2;
  /// True for EXEC: the reply is an array of the replies to all commands. If a watched key has
  /// changed, no command is executed and the reply is null.
  ///
  /// False for a pipeline: execution may stop after any command, and the caller resends the rest.
  bool is_transaction = false;
  /// True if no command changes data.
  bool only_reads = false;
  /// True if commands may treat the register as the whole Redis database, as in a bucket with
  /// the layout `atomic`. If false, commands such as DBSIZE are refused.
  bool is_whole_database = false;
  /// True if each key is looked for in the register of its own hash tag, which makes the request a
  /// transaction if the tags differ. If false, all keys are in the register that runs the request.
  bool may_spread = false;
  /// True if the keys that the commands name have several tags. They are then borrowed at once.
  bool is_spread = false;
  /// True if the blocking command has found no data before. A key that has got another type since
  /// then is no error, and the client goes on waiting.
  bool has_waited = false;
  std::uint64_t seed = 0;  ///< the random seed for commands such as SPOP
  std::vector<Watched> watched;
  std::vector<std::vector<BytesView>> commands;
  /// The user's permits, which limit the commands that scripts may call (permits.h). If nullopt,
  /// scripts are not limited by the user's grants.
  std::optional<BytesView> permits = {};
  /// True if Answer::published shall also hold the events on keys. Older nodes ignore this.
  bool wants_events = false;
  /// True if the sender runs the request as a large change when it fails with
  /// ErrorReason::exceeds_round.
  bool may_be_large = false;
  /// If not 0, Answer::published also holds the KeyUses of the request, marked with this number.
  std::uint64_t tracker = 0;
};

[[nodiscard]] Bytes encode(const Request& request);
/// Decodes a Request, whose views point into `bytes`. Errors: invalid_argument.
[[nodiscard]] Result<Request> decode_request(BytesView bytes);
/// Returns true if the encoded Request is marked as read-only. Does not decode its commands.
[[nodiscard]] bool only_reads(BytesView request);

/// Encodes a command and appends it to `out`. If `out` holds an encoded Request, this adds the
/// command to that request.
void append_command(Bytes& out, std::span<const BytesView> words);
/// Decodes a Redis command that append_command() encoded.
[[nodiscard]] std::vector<BytesView> read_command(ByteReader& reader);

/// The result of executing a Request's Redis commands on a register.
struct Answer {
  /// True if a blocking command, such as BLPOP, found no data and has to wait.
  bool must_wait = false;
  /// True if a transaction was not executed, because a key that the client watched (WATCH) has
  /// changed.
  bool is_aborted = false;
  bool was_contested = false;  ///< see Draft::was_contested()
  BytesView reply;             ///< the answer for the client, encoded in RESP
  /// The reply to each command that was executed. These are consecutive slices at the end of
  /// `reply`.
  SmallVector<BytesView, 1> replies;
  /// The messages and events that the caller must publish (notices.h).
  BytesView published = {};
  /// If this is not empty, it replaces the blocking command in later tries. It is encoded by
  /// append_command(). XREAD uses it to fix the meaning of "$".
  BytesView next_try = {};

  /// Splits `reply` into the replies to the individual commands, and stores them in `replies`.
  /// `sizes` gives their lengths in bytes. Extra bytes at the start of `reply` are skipped. Returns
  /// false if a size is 0 or `reply` is too short.
  [[nodiscard]] bool cut_replies(std::span<const std::size_t> sizes);
};

[[nodiscard]] Bytes encode(const Answer& answer);
/// Decodes an Answer, whose views point into `bytes`. Errors: internal.
[[nodiscard]] Result<Answer> decode_answer(BytesView bytes);

}  // namespace coterie::redis
