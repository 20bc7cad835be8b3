#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "node/registers/redis/reply.h"

namespace coterie::redis {

/// The arguments of the register function "redis": commands on keys that share a partition key.
struct Request {
  struct Watched {
    BytesView key;
    std::uint64_t revision =
        0;  ///< of the key when the client began to watch it; 0 if it was absent
  };

  Version version = Version::resp2;
  /// True if the answer is an array with the answers of all commands (EXEC). If a watched key has
  /// changed, no command is executed and the answer is null. Otherwise there is one command.
  bool is_transaction = false;
  /// True if no command changes data.
  bool only_reads = false;
  /// True if commands may take the register for the whole database, as in an atomic one. Otherwise
  /// scripts may only use keys with one hash tag, and commands such as DBSIZE are refused.
  bool is_whole_database = false;
  std::uint64_t seed = 0;  ///< for commands that choose at random
  std::vector<Watched> watched;
  std::vector<std::vector<BytesView>> commands;
};

[[nodiscard]] Bytes encode(const Request& request);
/// The result points into `bytes`. Errors: invalid_argument.
[[nodiscard]] Result<Request> decode_request(BytesView bytes);

/// The answer of the register function "redis".
struct Answer {
  /// True if a command found no data that it could take, and would wait for some.
  bool must_wait = false;
  BytesView reply;  ///< for the client, as Reply has written it
};

[[nodiscard]] Result<Answer> decode_answer(BytesView bytes);

}  // namespace coterie::redis
