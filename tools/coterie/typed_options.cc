#include "tools/coterie/typed_options.h"

#include <chrono>

#include <CLI/CLI.hpp>

#include "tools/cli/command_line.h"

namespace coterie::tool {

std::vector<TypedCommand> typed_commands() {
  using enum merging::Verb;
  return {{"add-members", add_member, "Add members to a set, and print how many are new",
           "tags new red", "members"},
          {"remove-members", remove_member, "Remove members from a set, and print how many it had",
           "tags red", "members"},
          {"set-fields", set_field, "Set fields of a map to texts, and print how many are new",
           "cart:ann colour red size 42", "names-and-texts"},
          {"remove-fields", remove_field, "Remove fields from a map, and print how many it had",
           "cart:ann colour", "names"},
          {"expire", expire_in, "Let a key expire after some time", "cart:ann 24h"},
          {"persist", persist, "Remove the expiry of a key", "cart:ann"}};
}

void add_typed_arguments(CLI::App& app, const TypedCommand& command, TypedChoice& out) {
  app.footer(std::string("Example:\n  coterie ") + command.name + " --bucket shop " +
             command.example);
  app.callback([&out, verb = command.verb] { out.verb = verb; });
  if (command.words != nullptr) {
    take_words(*app.add_option(command.words, out.words,
                               "write -- before the key if one of them begins with a dash"));
  }
  if (command.verb != merging::Verb::expire_in) return;
  take_time(*app.add_option("time", out.expires_in_ms,
                            "time until the key expires: 500ms, 5s, 10m, 1h, 7d; a number without "
                            "a unit is milliseconds")
                 ->required(),
            {.unit = std::chrono::milliseconds(1), .least = std::chrono::milliseconds(1)});
}

}  // namespace coterie::tool
