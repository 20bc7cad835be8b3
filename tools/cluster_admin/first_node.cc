#include "tools/cluster_admin/first_node.h"

#include <optional>

#include "tools/cli/profile.h"
#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool {
namespace {

/// Returns the first node that serves requests, or else the first that answers, or else the first.
/// The order is fixed, because staged changes lie at one node.
std::string first_that_serves(const tool::AddressTexts& addresses, const tool::Access& access) {
  if (addresses.size() == 1) return addresses.front();
  std::optional<std::string> answering;
  for (const std::string& text : addresses) {
    const auto address = Address::parse(text);
    if (!address) return text;  // The command reports the mistake.
    const auto health = fetch(access, *address, "/healthz");
    if (health && health->status == 200) return text;
    if (health && !answering) answering = text;
  }
  return answering.value_or(addresses.front());
}

/// Returns the id of the node that answers at `options.node`, or an empty string.
std::string id_answering_at(const Options& options) {
  const auto members = ask_quietly(options, "/v1/members");
  if (!members || members->status != 200) return "";
  const auto document = Json::parse(members->body);
  for (const auto& node : document.at("nodes")) {
    if (node.at("self") == true) return node.at("id").get<std::string>();
  }
  return "";
}

/// Asks the cluster for the admin address of the node with this name or id, and turns to it.
int turn_to_named(Options& options, const std::string& text) {
  const auto members = ask_quietly(options, "/v1/members");
  if (!members || members->status != 200) {
    return usage_error(options, "--node: " + Address::parse(text).error().message +
                                    "\nA name needs an answer from " + options.node);
  }
  const auto id = node_named(members->body, text);
  if (!id) return usage_error(options, "--node: " + id.error() + "\nAn address is HOST:PORT");
  const auto document = Json::parse(members->body);
  for (const auto& node : document.at("nodes")) {
    const auto& address = node.at("addresses").at("admin");
    if (node.at("id") != *id || address.is_null()) continue;
    if (node.at("self") == true) return exit_well;
    options.access = with_advertised_nodes(options.access, options.node, members->body);
    options.node = address.get<std::string>();
    // The address may be a loopback address of another machine, or a new node may have taken it.
    const std::string there = id_answering_at(options);
    if (there.empty() || there == *id) return exit_well;
    return complain(options, exit_unreachable,
                    "node " + text + " has announced the admin address " + options.node +
                        ", but another node answers there. Nothing was done");
  }
  return complain(options, exit_unreachable, "nothing has been heard of node " + text);
}

}  // namespace

int choose_first_node(Options& options, const std::string& typed_profile) {
  const std::string typed = options.node;
  const bool is_name = is_node_name(typed);
  const bool is_address = !typed.empty() && !is_name;
  const auto profile = tool::chosen_profile(typed_profile);
  if (!profile) return usage_error(options, profile.error().message);
  auto addresses = tool::apply_profile(
      *profile, tool::NodePort::admin,
      is_address ? tool::AddressTexts{typed} : tool::AddressTexts(), options.access);
  if (!addresses) return usage_error(options, addresses.error().message);
  if (const auto ready = tool::complete_access(options.access); !ready) {
    return usage_error(options, ready.error().message);
  }
  if (!typed_profile.empty()) options.profile_option = " --profile " + typed_profile;
  if (is_address) {
    // Suggested commands need no --node if they go to this node anyway.
    if (!profile->admin.empty()) options.usual_node.clear();
    return exit_well;
  }
  const bool is_found = addresses->empty();
  if (is_found) addresses = tool::usual_addresses(tool::NodePort::admin);
  options.node = first_that_serves(*addresses, options.access);
  options.usual_node = addresses->front();
  if (is_found && options.node != options.usual_node) {
    complain(options, exit_well,
             options.usual_node + " does not serve, so this command asks the local cluster at " +
                 options.node);
  }
  return is_name ? turn_to_named(options, typed) : exit_well;
}

}  // namespace coterie::admin_tool
