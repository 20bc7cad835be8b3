#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>

#include "node/ports/redis/formats/request.h"
#include "node/ports/redis/server/context.h"

/// Translates Redis commands that access data into calls of the register function "redis".
namespace coterie::redis {

/// Returns true if the command can have keys. A particular call may still have none.
[[nodiscard]] inline bool takes_keys(const Command& command) {
  return command.keys.are_possible();
}

[[nodiscard]] inline bool may_write(const Command& command) {
  return (command.flags & write) != 0 || (takes_keys(command) && (command.flags & readonly) == 0);
}

/// Describes which register a command must be sent to, based on its keys.
struct Route {
  /// The command's first key. A command with no keys, or the wrong number of them, is sent to the
  /// register of the empty key, which then produces the reply or error.
  std::optional<BytesView> key;
  bool is_spread = false;  ///< true if the command's keys span several registers
};
[[nodiscard]] Route route_of(const Database& database, const Command& command, Words words);

/// The registers of the keys that a request names.
class Reach {
 public:
  void add(BytesView partition_key);
  void add(const Database& database, const Command& command, Words words);
  /// Notes a command that may use keys which it does not name.
  void add_open_end() { has_open_end_ = true; }
  [[nodiscard]] bool has(BytesView partition_key) const;
  [[nodiscard]] std::size_t size() const { return others_.size() + (home_ ? 1 : 0); }
  /// Builds the call that runs `request` at the best home among the registers; see call_for().
  [[nodiscard]] service::LocalClient::Call call(Context& context, const Database& database,
                                                Request request) const;
  /// Sends the result of call(), after commands were appended to it.
  void send(Context& context, const Database& database, service::LocalClient::Call call,
            service::LocalClient::Then<wire::ApplyReply> then) const;

 private:
  bool has_open_end_ = false;
  std::optional<Bytes> home_;
  // The hashes of the other partition keys. A collision does no harm: their exact number only sets
  // the size of requests, and the owner finds the keys in the commands.
  std::set<std::uint64_t> others_;
};

/// Builds a call of the register function "redis" that runs the commands in `request`. Use
/// append_command() to add more commands to the call's arguments.
[[nodiscard]] service::LocalClient::Call call_for(Context& context, const Database& database,
                                                  Bytes partition_key, Request request);

/// Decodes the answer of the register function. The result points into `reply`.
[[nodiscard]] Result<Answer> answer_in(const Result<wire::ApplyReply>& reply);

/// Returns the encoded elements of a RESP array, without the array header.
[[nodiscard]] inline BytesView elements_in(BytesView array) {
  return array.substr(array.find('\n') + 1);
}
/// Returns the number at the start of a RESP reply such as ":12\r\n", or 0 if there is none.
[[nodiscard]] std::int64_t integer_in(BytesView written);

}  // namespace coterie::redis
