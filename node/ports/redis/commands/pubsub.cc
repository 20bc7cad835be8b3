#include <array>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/formats/sentinel_channels.h"

namespace coterie::redis {
namespace {

/// Implements PUBLISH and SPUBLISH inside a script or a transaction. The message is sent only after
/// the script or transaction commits, so the reply cannot report the number of receivers.
template <Notice::Kind kind>
void publish_later(Invocation& call) {
  if (is_sentinel_channel(call.words[1])) return call.fail(reserved_for_sentinel);
  Bytes& all = call.effects->published;
  const std::size_t bytes = all.size() - call.effects->event_bytes;
  if (bytes + call.words[1].size() + call.words[2].size() > limits::redis_published_bytes) {
    call.effects->abort_reason = "the messages are too large; nothing was changed";
    return call.reply.null();
  }
  append_notice(all, {.kind = kind, .subject = call.words[1], .text = call.words[2]});
  call.reply.integer(0);
}

}  // namespace

Group pubsub_commands() {
  constexpr std::uint32_t listens = pubsub | while_subscribed | no_multi;
  static constexpr std::array commands = {
      data_row("publish", 3, pubsub | fast, publish_later<Notice::Kind::message>,
               "Sends a message to the subscribers of a channel, on all nodes.", no_keys),
      local_row("subscribe", -2, listens, "Listens to channels."),
      local_row("unsubscribe", -1, listens, "Stops listening to these channels, or to all."),
      local_row("psubscribe", -2, listens, "Listens to the channels that match patterns."),
      local_row("punsubscribe", -1, listens, "Stops listening to these patterns, or to all."),
      data_row("spublish", 3, pubsub | fast, publish_later<Notice::Kind::shard_message>,
               "Sends a message to the subscribers of a shard channel, on all nodes.", no_keys),
      local_row("ssubscribe", -2, listens, "Listens to shard channels."),
      local_row("sunsubscribe", -1, listens, "Stops listening to these shard channels, or to all."),
      local_row(
          "pubsub", -2, pubsub,
          "Tells who listens, on all nodes: CHANNELS, NUMSUB, NUMPAT, SHARDCHANNELS, SHARDNUMSUB."),
  };
  return {.name = "pubsub", .commands = commands};
}

}  // namespace coterie::redis
