#include "node/ports/redis/commands/subcommands.h"

#include "base/text/text.h"

namespace coterie::redis {

std::expected<std::string_view, Bytes> choose_subcommand(const Command& command, Words words,
                                                         std::initializer_list<Subcommand> known) {
  for (const auto& [name, arity] : known) {
    if (!is_word(words[1], name)) continue;
    if (arity < 0 ? std::ssize(words) >= -arity : std::ssize(words) == arity) return name;
    return std::unexpected(error_reply("ERR wrong number of arguments for '" + Bytes(command.name) +
                                       "|" + Bytes(name) + "' command"));
  }
  const Bytes family = upper_case(command.name);
  if (!is_word(words[1], "help")) {
    return std::unexpected(error_reply("ERR unknown subcommand '" + Bytes(words[1].substr(0, 128)) +
                                       "'. Try " + family + " HELP."));
  }
  Reply reply(Version::resp2);
  reply.array(known.size());
  for (const Subcommand& each : known) reply.status(family + " " + upper_case(each.name));
  return std::unexpected(reply.take());
}

}  // namespace coterie::redis
