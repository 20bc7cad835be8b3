// Implements Redis' COMMAND, which describes the supported commands to clients.

#include <algorithm>
#include <array>
#include <utility>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/subcommands.h"
#include "node/ports/redis/formats/glob.h"
#include "node/ports/redis/keyless/facts.h"

namespace coterie::redis {
namespace {

struct ListedCommand {
  const Command* command = nullptr;
  std::string_view group;
};
using CommandList = std::vector<ListedCommand>;

CommandList every_command() {
  CommandList out;
  for (const Group& group : all_groups()) {
    for (const Command& command : group.commands) out.push_back({&command, group.name});
  }
  return out;
}

void write_command_info(const Command* command, Reply& reply) {
  static constexpr auto flag_names =
      std::to_array<std::pair<Flags, BytesView>>({{Flags::write, "write"},
                                                  {Flags::readonly, "readonly"},
                                                  {Flags::admin, "admin"},
                                                  {Flags::pubsub, "pubsub"},
                                                  {Flags::noscript, "noscript"},
                                                  {Flags::blocking, "blocking"},
                                                  {Flags::fast, "fast"},
                                                  {Flags::movablekeys, "movablekeys"}});
  if (command == nullptr) return reply.null();
  reply.array(10);
  reply.bulk(command->name);
  reply.integer(command->arity);
  std::vector<BytesView> flags;
  for (const auto& [flag, name] : flag_names) {
    if ((command->flags & flag) != 0) flags.push_back(name);
  }
  reply.set(flags.size());
  for (const BytesView name : flags) reply.status(name);
  const Keys& where = command->keys;
  reply.integer(where.first);
  reply.integer(where.counted_at != 0 ? where.first : where.last);
  reply.integer(where.first == 0 ? 0 : where.step);
  // Send four empty sets: ACL categories, tips, key specifications and subcommands.
  for (int i = 0; i < 4; ++i) reply.set(0);
}

void write_command_infos(const CommandList& all, Words names, Reply& reply) {
  reply.array(names.empty() ? all.size() : names.size());
  for (const BytesView name : names) write_command_info(find_command(name), reply);
  if (!names.empty()) return;
  for (const ListedCommand& each : all) write_command_info(each.command, reply);
}

void write_command_docs(CommandList listed, Words names, Reply& reply) {
  std::erase_if(listed, [names](const ListedCommand& each) {
    const auto is_it = [&](BytesView name) { return is_word(name, each.command->name); };
    return !names.empty() && std::ranges::none_of(names, is_it);
  });
  reply.map(listed.size());
  for (const auto& [command, group] : listed) {
    reply.bulk(command->name);
    reply.map(2);
    reply.bulk("summary");
    reply.bulk(command->help);
    reply.bulk("group");
    reply.bulk(group);
  }
}

void write_command_names(CommandList listed, Words filter, Reply& reply) {
  if (!filter.empty()) {
    if (filter.size() != 3 || !is_word(filter[0], "filterby") || !is_word(filter[1], "pattern")) {
      return reply.error(syntax_error);
    }
    std::erase_if(listed,
                  [&](const auto& each) { return !matches(filter[2], each.command->name); });
  }
  reply.array(listed.size());
  for (const ListedCommand& each : listed) reply.bulk(each.command->name);
}

void write_command_keys(Words words, Reply& reply) {
  const Command* command = find_command(words[0]);
  if (command == nullptr) return reply.error("ERR Invalid command specified");
  if (!command->keys.are_possible()) {
    return reply.error("ERR The command has no key arguments");
  }
  if (refusal(words)) return reply.error("ERR Invalid number of arguments specified for command");
  const auto found = keys_of(*command, words);
  if (!found) return reply.error("ERR Invalid arguments specified for command");
  reply.array(found->size());
  for (const BytesView key : *found) reply.bulk(key);
}

}  // namespace

void describe_commands(const Command& command, Words words, Reply& reply) {
  const CommandList all = every_command();
  if (words.size() == 1) return write_command_infos(all, {}, reply);
  const auto chosen = choose_subcommand(
      command, words, {{"count", 2}, {"info", -2}, {"docs", -2}, {"getkeys", -3}, {"list", -2}});
  if (!chosen) return reply.append(chosen.error());
  const Words rest = words.subspan(2);
  if (*chosen == "count") return reply.integer(std::ssize(all));
  if (*chosen == "getkeys") return write_command_keys(rest, reply);
  if (*chosen == "list") return write_command_names(all, rest, reply);
  if (rest.size() > limits::redis_described_commands) return reply.error("ERR too many names");
  *chosen == "info" ? write_command_infos(all, rest, reply) : write_command_docs(all, rest, reply);
}

}  // namespace coterie::redis
