#include <algorithm>
#include <csignal>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text/text.h"
#include "ring/sites.h"
#include "tools/cli/profile.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/local/local_cluster.h"
#include "tools/cluster_admin/local/local_cut.h"
#include "tools/cluster_admin/local/local_readiness.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool {
namespace {

constexpr std::size_t usual_local_nodes = 3;

struct LocalOptions {
  std::string action;
  std::string node;
  std::string cut_off;  ///< for cut: the nodes and sites, in place of `node`
  std::string count;
  std::string sites;
  std::string directory = "coterie-local";
  bool wants_free_ports = false;
};

/// Parses a number from 1 to local_nodes_most. Returns 0 for any other text.
std::size_t local_number(std::string_view text) {
  const std::size_t value = whole_number(text).value_or(0);
  return value <= local_nodes_most ? value : 0;
}

/// Returns the site of each node that --sites asks for.
Result<std::vector<std::string>> sites_of_nodes(const std::string& text) {
  std::vector<std::string> out;
  if (text.empty()) return out;
  const auto sites = parse_sites(text);
  if (!sites) return std::unexpected(sites.error());
  std::vector<Site> copies;
  for (const Site& site : *sites) {
    if (site.copies > local_nodes_most - out.size()) {
      return fail(ErrorCode::invalid_argument,
                  "a local cluster has at most " + std::to_string(local_nodes_most) + " nodes");
    }
    out.insert(out.end(), site.copies, site.name);
    if (site.name != local_witness_site) copies.push_back({site.name, std::min(site.copies, 3U)});
  }
  if (copies.empty())
    return fail(ErrorCode::invalid_argument, "name at least one site that holds data");
  if (auto fine = check_sites(copies); !fine) return std::unexpected(fine.error());
  return out;
}

/// Returns what is wrong with the command line, or an empty string.
std::string local_mistake(const LocalOptions& own) {
  const auto range = " must be a number from 1 to " + std::to_string(local_nodes_most);
  const bool has_node = !own.node.empty();
  if (own.directory.empty()) return "--directory is empty";
  if (has_node && local_number(own.node) == 0) return "NUMBER" + range;
  if (!own.count.empty() && local_number(own.count) == 0) return "--nodes" + range;
  if ((!own.count.empty() || own.wants_free_ports) && (own.action != "start" || has_node)) {
    return "--nodes and --free-ports are only for `local start` without a NUMBER";
  }
  if (!own.sites.empty() && (!own.count.empty() || own.action != "start" || has_node)) {
    return "--sites is only for `local start` without a NUMBER and without --nodes";
  }
  if (const auto sites = sites_of_nodes(own.sites); !sites)
    return "--sites: " + sites.error().message;
  if (own.action == "kill" && !has_node) return "name the node: cluster-admin local kill 3";
  if ((own.action == "delete" || own.action == "heal") && has_node) {
    return "local " + own.action + " takes no NUMBER";
  }
  return "";
}

void print_local_json(const std::filesystem::path& directory, std::span<const LocalNode> nodes) {
  Json out = {{"format", 1}, {"directory", directory.string()}, {"nodes", Json::array()}};
  for (const auto& node : nodes) {
    auto& entry = out["nodes"].emplace_back();
    entry["number"] = node.number;
    entry["running"] = node.process.has_value();
    entry["process"] = node.process ? Json(node.process->id()) : Json();
    entry["config"] = (node.directory / local_config_file).string();
    entry["log"] = (node.directory / local_log_file).string();
    auto& addresses = entry["addresses"];
    if (!node.config) continue;
    addresses["client"] = node.config->client.text();
    addresses["peer"] = node.config->peer.text();
    addresses["gossip"] = node.config->gossip.text();
    addresses["admin"] = node.config->admin.text();
    addresses["redis"] = node.config->redis ? Json(node.config->redis->text()) : Json();
    addresses["s3"] = node.config->s3 ? Json(node.config->s3->text()) : Json();
    addresses["http"] = node.config->http ? Json(node.config->http->text()) : Json();
  }
  out["cut"] = local_sides(nodes);
  std::printf("%s\n", out.dump(-1, ' ', false, Json::error_handler_t::replace).c_str());
}

/// Returns true if the tools go to this cluster without options.
bool is_found_by_tools(LocalCluster& cluster) {
  const auto profile = tool::chosen_profile("");
  if (!profile) return false;
  tool::Access unused;
  const tool::Profile bare{.path = {}, .seeds = profile->seeds, .admin = profile->admin};
  auto found = tool::apply_profile(bare, tool::NodePort::client, {}, unused);
  if (found && found->empty()) found = tool::usual_addresses(tool::NodePort::client);
  return found && std::ranges::any_of(cluster.nodes(), [&found](const LocalNode& node) {
           return node.config && node.config->client.text() == found->front();
         });
}

/// Returns a line that shows the sides of the cut, or an empty string if there is no cut.
std::string cut_line(std::span<const LocalNode> nodes) {
  std::string line;
  for (const auto& side : local_sides(nodes)) {
    line += line.empty() ? "the network is cut between the nodes" : " |";
    for (const std::size_t number : side) line += " " + std::to_string(number);
  }
  return line.empty() ? "" : line + "; to end this: cluster-admin local heal\n";
}

void print_local_table(LocalCluster& cluster) {
  Table table({{"node", true},
               {"state"},
               {"process", true},
               {"client"},
               {"redis"},
               {"s3"},
               {"admin"},
               {"http"}});
  std::string console;
  for (const auto& node : cluster.nodes()) {
    const auto& config = node.config;
    table.add({{std::to_string(node.number)},
               node.process ? Cell{"running", Color::good} : Cell{"down", Color::bad},
               {node.process ? std::to_string(node.process->id()) : ""},
               {config ? config->client.text() : "?"},
               {config && config->redis ? config->redis->text() : ""},
               {config && config->s3 ? config->s3->text() : ""},
               {config ? config->admin.text() : "?"},
               {config && config->http ? config->http->text() : ""}});
    if (console.empty() && node.process && config) {
      console = (config->has_tls ? "https://" : "http://") + config->admin.text() + "/";
    }
  }
  std::printf("%s\n%ssettings, data and logs: %s\n", table.text(wants_color()).c_str(),
              cut_line(cluster.nodes()).c_str(), cluster.directory().c_str());
  if (console.empty()) return;
  std::printf("console: %s\n", console.c_str());
  if (is_found_by_tools(cluster)) return;
  std::printf("without options, the tools go to another cluster; for this one: --profile %s\n",
              (cluster.directory() / tool::local_profile_file).c_str());
}

/// Starts the chosen nodes, and waits until they are ready. If one of them cannot start, the nodes
/// that this call has started are stopped again.
Result<void> start_and_wait(const Options& options, LocalCluster& cluster,
                            std::span<LocalNode> chosen) {
  std::vector<LocalNode*> were_down;
  for (auto& node : chosen) {
    if (!node.process) were_down.push_back(&node);
  }
  auto started = write_local_sides(cluster.directory(), cluster.nodes());
  if (started) started = start_local_nodes(chosen);
  if (started) started = wait_for_local_nodes(options, cluster.nodes());
  if (!started && started.error().code != ErrorCode::unavailable) {
    for (auto* node : were_down) (void)end_local_nodes({node, 1}, SIGTERM);
  }
  return started;
}

Result<void> start_local_cluster(const Options& options, const LocalOptions& own,
                                 LocalCluster& cluster) {
  const std::size_t before = cluster.nodes().size();
  const auto sites = *sites_of_nodes(own.sites);
  const std::size_t unstated = !sites.empty() ? sites.size()
                               : before == 0  ? usual_local_nodes
                                              : before;
  const std::size_t count = own.count.empty() ? unstated : local_number(own.count);
  if (count < before) {
    return fail(ErrorCode::refused, cluster.directory().string() + " has " +
                                        std::to_string(before) + " nodes. Leave out " +
                                        (sites.empty() ? "--nodes" : "--sites") +
                                        ", or begin anew after `cluster-admin local delete`");
  }
  if (count > before && !local_sides(cluster.nodes()).empty()) {
    return fail(ErrorCode::refused,
                "a new node would be on no side of the cut; first run: cluster-admin local heal");
  }
  if (auto grown = cluster.grow(count, own.wants_free_ports, sites); !grown) return grown;
  const auto nodes = cluster.nodes();
  if (auto started = start_and_wait(options, cluster, nodes); !started) return started;
  if (before == 0) return {};
  for (const auto& node : nodes.subspan(before)) {
    // The nodes of a new site join in one change, together with their copies.
    std::fprintf(stderr, "to make %s a member: cluster-admin join %s%s --node %s\n",
                 node.name().c_str(), node.config->gossip.text().c_str(),
                 sites.empty() ? " --yes" : "", nodes[0].config->admin.text().c_str());
  }
  if (sites.empty() && count > before) {
    std::fputs("with `cluster-admin autopilot set --join on`, new nodes join by themselves\n",
               stderr);
  }
  return {};
}

Result<void> delete_local_cluster(LocalCluster& cluster) {
  const auto others = cluster.erase();
  if (!others) return std::unexpected(others.error());
  std::string names;
  for (const std::string& name : *others) names += (names.empty() ? "" : ", ") + name;
  if (names.empty()) return {};
  std::fprintf(stderr, "%s stays, because it has files that are not the cluster's: %s\n",
               cluster.directory().c_str(), names.c_str());
  return {};
}

Result<void> act_on_local_nodes(const Options& options, const LocalOptions& own,
                                LocalCluster& cluster, std::span<LocalNode> chosen) {
  if (own.action == "status") return {};
  if (own.action == "delete") return delete_local_cluster(cluster);
  if (own.action == "cut") return cut_local_cluster(cluster, own.cut_off);
  if (own.action == "heal") {
    if (auto healed = heal_local_cluster(cluster); !healed) return healed;
    return wait_for_local_nodes(options, cluster.nodes());
  }
  if (own.action == "kill") return end_local_nodes(chosen, SIGKILL);
  if (own.action == "stop") return end_local_nodes(chosen, SIGTERM);
  if (own.action == "restart") {
    if (auto ended = end_local_nodes(chosen, SIGTERM); !ended) return ended;
  }
  return own.node.empty() ? start_local_cluster(options, own, cluster)
                          : start_and_wait(options, cluster, chosen);
}

int report_missing_cluster(const Options& options, const LocalOptions& own, Error error) {
  // `stop` and `delete` succeed even if there is no cluster, so that a test can always clean up.
  if (own.action != "stop" && own.action != "delete") {
    error.message += ". To make one: cluster-admin local start --nodes 3";
    return complain(options, exit_degraded, error);
  }
  // The user may have deleted the directory while its nodes were running.
  const auto killed = own.action == "delete" ? erase_local_remains(own.directory) : Result<void>();
  if (!killed) return complain(options, exit_degraded, killed.error());
  if (options.json) print_local_json(own.directory, {});
  return complain(options, exit_well, error);
}

int run_local(const Options& options, const LocalOptions& typed) {
  LocalOptions own = typed;
  if (own.action == "cut") own.cut_off = std::exchange(own.node, "");
  if (own.node.starts_with("node") && own.node != "node") own.node.erase(0, 4);
  if (!options.node.empty()) {
    return usage_error(options, "local takes no --node. Did you mean --nodes, or a NUMBER?");
  }
  if (const auto wrong = local_mistake(own); !wrong.empty()) return usage_error(options, wrong);
  auto cluster = LocalCluster::open(own.directory, own.action == "start" && own.node.empty());
  if (!cluster) {
    return cluster.error().code == ErrorCode::not_found
               ? report_missing_cluster(options, own, cluster.error())
               : complain(options, exit_degraded, cluster.error());
  }
  auto chosen = cluster->nodes();
  if (local_number(own.node) > chosen.size()) {
    return usage_error(options, "there is no node " + own.node + "; the cluster has " +
                                    std::to_string(chosen.size()));
  }
  if (!own.node.empty()) chosen = chosen.subspan(local_number(own.node) - 1, 1);
  if (const auto done = act_on_local_nodes(options, own, *cluster, chosen); !done) {
    if (own.action == "cut" && done.error().code == ErrorCode::invalid_argument) {
      return usage_error(options, done.error().message);
    }
    return complain(options, exit_degraded, done.error());
  }
  if (options.json) {
    print_local_json(cluster->directory(), cluster->nodes());
  } else if (cluster->nodes().empty()) {
    std::printf("no nodes and no data are left in %s\n", cluster->directory().c_str());
  } else {
    print_local_table(*cluster);
  }
  if (own.action != "status") return exit_well;
  const auto is_down = [](const LocalNode& node) { return !node.process; };
  return chosen.empty() || std::ranges::any_of(chosen, is_down) ? exit_degraded : exit_well;
}

void declare_local(OptionList& list, LocalOptions& own) {
  list.add("ACTION", own.action,
           "kill ends a node like a crash; stop ends nodes cleanly; delete ends all nodes and "
           "deletes their data; cut separates sites or nodes until heal",
           {.is_required = true,
            .choices = {"start", "status", "kill", "restart", "stop", "delete", "cut", "heal"}});
  list.add("NUMBER", own.node,
           "the node to act on, as 3 or node3; without it, all nodes, but kill needs it. cut takes "
           "the nodes or sites of one side, as 1,2 or west; without them, it separates all sites");
  list.add("--nodes", own.count,
           "for start: the number of nodes; the default for a new cluster is 3");
  list.add(
      "--sites", own.sites,
      "for start: the number of nodes in each site, as east=3,west=3; witness=1 adds a witness");
  list.add_flag("--free-ports", own.wants_free_ports,
                "for start: give new nodes any free ports, so that several clusters can run");
  list.add("--directory", own.directory, "where the nodes keep their settings, data and logs");
}

}  // namespace

Command local_command() {
  return command_with<LocalOptions>(
      {.name = "local",
       .summary = "Run a cluster on this machine, for experiments and tests",
       .details = "start and restart return when the nodes are ready. The nodes run until you stop "
                  "them, and keep their data until you delete it. docs/guides/local.md describes "
                  "the JSON.",
       .examples = R"(
  cluster-admin local start --nodes 5         clients at port 7400, Redis at 6379, S3 at 9000
  cluster-admin local start --sites east=3,west=3   nodes 1 to 3 in the east, 4 to 6 in the west
  cluster-admin local kill 3                  node 3 crashes
  cluster-admin local restart 3
  cluster-admin local cut west                the west no longer reaches the other nodes
  cluster-admin local heal
  cluster-admin local stop
  cluster-admin local start --free-ports --directory /tmp/test --json)",
       .seeks_node = false},
      declare_local, run_local);
}

}  // namespace coterie::admin_tool
