#include <array>

#include "base/redis_limits.h"
#include "node/redis/commands/command.h"

namespace coterie::redis {
namespace {

/// Implements PUBLISH and SPUBLISH inside a script or a transaction. The message is sent only after
/// the script or transaction commits, so the reply cannot report the number of receivers.
template <Notice::Kind kind>
void publish_later(Invocation& call) {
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
  constexpr auto row = [](std::string_view name, int arity, std::string_view help) {
    return Command{
        .name = name, .arity = arity, .flags = pubsub | noscript, .keys = {}, .help = help};
  };
  static constexpr std::array commands = {
      Command{.name = "publish",
              .arity = 3,
              .flags = pubsub | fast,
              .keys = {},
              .run = publish_later<Notice::Kind::message>,
              .help = "Sends a message to the subscribers of a channel, on all nodes."},
      row("subscribe", -2, "Listens to channels."),
      row("unsubscribe", -1, "Stops listening to these channels, or to all."),
      row("psubscribe", -2, "Listens to the channels that match patterns."),
      row("punsubscribe", -1, "Stops listening to these patterns, or to all."),
      Command{.name = "spublish",
              .arity = 3,
              .flags = pubsub | fast,
              .keys = {},
              .run = publish_later<Notice::Kind::shard_message>,
              .help = "Sends a message to the subscribers of a shard channel, on all nodes."},
      row("ssubscribe", -2, "Listens to shard channels."),
      row("sunsubscribe", -1, "Stops listening to these shard channels, or to all."),
      row("pubsub", -2,
          "Tells who listens, on all nodes: CHANNELS, NUMSUB, NUMPAT, SHARDCHANNELS, SHARDNUMSUB."),
  };
  return {.name = "pubsub", .commands = commands};
}

}  // namespace coterie::redis
