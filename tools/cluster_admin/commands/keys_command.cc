#include <chrono>
#include <cstdio>
#include <expected>
#include <string>
#include <thread>

#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool {
namespace {

/// During a key rotation, the old gossip keys stay valid for this long, because packets sealed with
/// them may still be in flight.
constexpr auto old_keys_grace = std::chrono::milliseconds(500);

struct KeysOptions {
  std::string action = "list";
};

Result<Rendered> keys_view(const std::string& text, bool use_color) {
  const auto document = Json::parse(text);
  const bool encrypts = document.at("encrypts").get<bool>();
  Table table({{.heading = "key"}, {.heading = "state"}});
  for (const auto& key : document.at("keys")) {
    const bool is_used = encrypts && key.at("in_use").get<bool>();
    table.add({{.text = key.at("id").get<std::string>()},
               is_used ? Cell{"in use", Color::good} : Cell{"accepted"}});
  }
  std::string out = document.at("keys").empty() ? "" : table.text(use_color);
  if (!encrypts) {
    out +=
        "This node sends plain gossip packets. To encrypt them, it needs tls.certificate, and\n"
        "tls.mode \"send\" or \"require\".\n";
  }
  if (out.empty()) out = "This node has no key yet. It gets one when it meets another node.\n";
  return Rendered{.text = out, .is_well = true};
}

/// Sends the order for one step of a gossip key rotation, and prints how many nodes confirmed it.
/// `what` describes the step in that message.
std::expected<Json, int> rotation_step(const Options& options, const Json& order,
                                       const char* what) {
  const auto answer = tell_node(options, "/v1/keys", order.dump());
  if (!answer) {
    std::fprintf(stderr, "The rotation did not finish. It is safe to run it again.\n");
    return std::unexpected(answer.error());
  }
  auto document = Json::parse(*answer);
  if (options.json) return document;
  const std::size_t confirmed = document.at("confirmed").size();
  std::printf("%zu of %zu nodes %s %s\n", confirmed, confirmed + document.at("away").size(), what,
              document.at("id").get<std::string>().c_str());
  std::fflush(stdout);
  return document;
}

int rotate_keys(const Options& options) {
  const auto added = rotation_step(options, {{"action", "add"}}, "accept the new key");
  if (!added) return added.error();
  const auto& id = added->at("id");
  const auto used = rotation_step(options, {{"action", "use"}, {"id", id}}, "encrypt with");
  if (!used) return used.error();
  std::this_thread::sleep_for(old_keys_grace);
  const auto retired =
      rotation_step(options, {{"action", "retire"}, {"id", id}}, "have forgotten all keys before");
  if (!retired) return retired.error();
  if (options.json) {
    std::printf("%s\n", retired->dump().c_str());
    return exit_well;
  }
  const NodeNames names = ask_names(options);
  for (const auto& node : retired->at("away")) {
    std::printf("node %s is away, and gets the new key when it returns\n",
                names.label(node.get<std::string>()).c_str());
  }
  return exit_well;
}

int run_keys(const Options& options, const KeysOptions& own) {
  const auto asked = ask(options, "/v1/keys");
  if (!asked) return asked.error();
  return own.action == "rotate" ? rotate_keys(options) : show(options, asked->body, keys_view);
}

}  // namespace

Command keys_command() {
  return command_with<KeysOptions>(
      {.name = "keys",
       .summary = "List or replace the keys that encrypt gossip packets",
       .details = "Nodes with certificates make these keys themselves, and pass them on over TLS. "
                  "The cluster keeps working during a rotation, and also if you interrupt it.",
       .examples = R"(
  cluster-admin keys rotate                   replace the gossip keys on all nodes)"},
      [](OptionList& list, KeysOptions& own) {
        list.add("ACTION", own.action,
                 "list: show the ids of one node's keys; rotate: replace the keys on all nodes",
                 {.choices = {"list", "rotate"}});
      },
      run_keys);
}

}  // namespace coterie::admin_tool
