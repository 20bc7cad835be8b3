#pragma once

#include <optional>

#include "node/redis/context.h"
#include "node/registers/redis/request.h"

/// Turns commands on data into calls of the register function "redis".
namespace coterie::redis {

/// Returns true if the command can have keys. A particular call may still have none.
[[nodiscard]] inline bool takes_keys(const Command& command) {
  return command.keys.first != 0 || command.keys.counted_at != 0;
}

[[nodiscard]] inline bool may_write(const Command& command) {
  return (command.flags & write) != 0 || (takes_keys(command) && (command.flags & readonly) == 0);
}

/// Says where the keys of a command lie.
struct Route {
  /// The command's first key. If it has none, or a wrong number of keys, the command is sent to the
  /// register of the empty key. The answer or error is then produced there.
  std::optional<BytesView> key;
  bool is_spread = false;  ///< true if the keys lie in several registers
};
[[nodiscard]] Route route_of(const Database& database, const Command& command, Words words);

/// Returns a call with the commands of `request`. append_command() can add more to its arguments.
[[nodiscard]] Requests::Call call_for(Context& context, const Database& database,
                                      Bytes partition_key, Request request);

/// Decodes the answer of the register function. The result points into `reply`.
[[nodiscard]] Result<Answer> answer_in(const Result<wire::ApplyReply>& reply);

/// Returns the elements of a RESP array, without the array's head.
[[nodiscard]] inline BytesView elements_in(BytesView array) {
  return array.substr(array.find('\n') + 1);
}
/// Returns the number at the beginning of `written`, as in ":12\r\n", or 0 if there is none.
[[nodiscard]] std::int64_t integer_in(BytesView written);

}  // namespace coterie::redis
