#include "tools/cluster_admin/local/local_readiness.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <string>
#include <thread>

#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool {
namespace {

constexpr auto local_start_patience = std::chrono::seconds(60);
constexpr auto local_progress_pause = std::chrono::seconds(3);
constexpr auto local_look_again = std::chrono::milliseconds(50);

std::string why_node_ended(const LocalNode& node) {
  const auto path = node.directory / local_log_file;
  std::ifstream file(path);
  std::string last;
  std::string error;  // the last error since the node's latest start
  for (std::string line; std::getline(file, line);) {
    if (line.contains("Z error ")) error = line;
    if (line.contains(" node the data directory is ") || line.ends_with(" node ready"))
      error.clear();
    if (!line.empty()) last = line;
  }
  const bool shows_error = !error.empty() && last.contains("Z info ");
  return node.name() + " has ended. The last " + (shows_error ? "error in " : "line of ") +
         path.string() + " is:\n" + (shows_error ? error : last);
}

bool runs_with_gossip_door(std::span<const LocalNode> nodes, const std::string& door,
                           std::uint8_t side) {
  return std::ranges::any_of(nodes, [&door, side](const LocalNode& node) {
    return node.process && node.side == side && node.config && node.config->gossip.text() == door;
  });
}

bool has_failed_disk(const Json& node) {
  return node.contains("disk") && node.at("disk") == "failed";
}

/// Given a /v1/status document, returns why the cluster is not ready, or an empty string if it is.
std::string unready_in(const Json& status, std::span<const LocalNode> nodes, std::uint8_t side) {
  bool do_all_run = true;
  for (const auto& other : status.at("nodes")) {
    if (!other.at("member").get<bool>()) continue;
    const auto door = other.at("addresses").at("gossip").get<std::string>();
    const bool runs = runs_with_gossip_door(nodes, door, side);
    if (runs && other.at("state") != "alive") return "it does not see the node at " + door;
    // A node with a failed disk counts as stopped, because its problems will not go away.
    do_all_run = do_all_run && runs && !has_failed_disk(other);
  }
  if (!do_all_run) return "";
  for (const auto& problem : status.at("problems")) {
    // Waiting does not solve these problems, because each needs an operator.
    const std::string code = problem.at("code");
    const bool is_lasting = code == "settings_differ" || code == "setting_ignored" ||
                            code == "bucket_full" || code == "index_blocked" ||
                            code.ends_with("_unfinished");
    if (!is_lasting && problem.at("level") != "ok") return problem.at("text").get<std::string>();
  }
  return "";
}

/// Returns why a running node is not ready, or an empty string.
std::string why_unready(const Options& options, const LocalNode& asked_node,
                        std::span<const LocalNode> nodes) {
  const LocalConfig& config = *asked_node.config;
  const auto health = fetch(options.access, config.admin, "/healthz");
  if (!health) return health.error().message;
  const auto asked = fetch(options.access, config.admin, "/v1/status");
  if (!asked) return asked.error().message;
  std::string unhealthy = health->status == 200 ? "" : error_text(health->body);
  // With accounts enabled, /v1/status requires a login, so fall back to the health check.
  if (asked->status != 200) return config.initial_members.empty() ? "" : unhealthy;
  const auto status = Json::parse(asked->body);
  if (status.at("verdict").at("level") == "forming") {
    // A node added to an existing cluster (no initial members) reports "forming" until it joins.
    // That is expected, so treat the node as ready.
    return config.initial_members.empty() ? "" : status.at("verdict").at("text").get<std::string>();
  }
  for (const auto& node : status.at("nodes")) {
    if (!node.at("self").get<bool>()) continue;
    // Do not wait for a node that no longer serves requests: it has left, or its disk has failed.
    if (!node.at("member").get<bool>() || has_failed_disk(node)) return "";
  }
  return unhealthy.empty() ? unready_in(status, nodes, asked_node.side) : unhealthy;
}

}  // namespace

Result<void> wait_for_local_nodes(const Options& options, std::span<const LocalNode> nodes) {
  const auto began = std::chrono::steady_clock::now();
  auto printed = began;
  std::string last_printed;
  while (true) {
    std::string waits_for;
    for (const auto& node : nodes) {
      if (!node.process || !node.config) continue;
      if (node.process->ends_within({})) return fail(ErrorCode::refused, why_node_ended(node));
      if (!waits_for.empty()) continue;
      const auto why = why_unready(options, node, nodes);
      if (!why.empty()) waits_for = node.name() + ": " + why;
    }
    if (waits_for.empty()) return {};
    const auto now = std::chrono::steady_clock::now();
    if (now - began > local_start_patience) {
      return fail(ErrorCode::unavailable,
                  "the nodes run, but are not ready after a minute; " + waits_for);
    }
    if (now - printed > local_progress_pause && waits_for != last_printed) {
      std::fprintf(stderr, "waiting for %s\n", waits_for.c_str());
      printed = now;
      last_printed = waits_for;
    }
    std::this_thread::sleep_for(local_look_again);
  }
}

}  // namespace coterie::admin_tool
