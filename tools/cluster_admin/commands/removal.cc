#include "tools/cluster_admin/commands/removal.h"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <iostream>
#include <set>

#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/name_views.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool {
namespace {

/// Counts the partitions that the dead node owns. A partition is `endangered` if it may have
/// acknowledged writes that no live node holds.
struct Losses {
  std::uint64_t owned = 0;
  std::uint64_t endangered = 0;
};

/// Returns the lowest W that the bucket has ever had. An old write may still be on only this many
/// nodes.
std::uint64_t lowest_w(const Json& bucket) {
  return bucket.at(bucket.contains("w_least") ? "w_least" : "w").get<std::uint64_t>();
}

Losses losses_of(const Json& ring, const std::set<std::string>& alive, const std::string& node,
                 std::uint64_t smallest_w) {
  Losses out;
  for (const auto& partition : ring.at("partitions")) {
    const auto& owners = partition.at("owners");
    if (std::ranges::find(owners, Json(node)) == owners.end()) continue;
    // Nodes with an older build do not report which owners are refilling their copy.
    const auto refilling = partition.value("refilling", Json::array());
    const auto on_bad_disks = partition.value("on_bad_disks", Json::array());
    ++out.owned;
    const auto away = std::ranges::count_if(owners, [&](const Json& owner) {
      const auto id = owner.get<std::string>();
      return id == node || !alive.contains(id) ||
             std::ranges::find(refilling, owner) != refilling.end() ||
             std::ranges::find(on_bad_disks, owner) != on_bad_disks.end();
    });
    if (static_cast<std::uint64_t>(away) >= smallest_w) ++out.endangered;
  }
  return out;
}

/// Says which local writes may be lost with the site `name`. Returns an empty string unless that
/// site is away.
std::string lost_site_lines(const Json& status, const std::string& name) {
  const Json sites = status.at("cluster").value("sites", Json::array());
  for (const auto& site : sites) {
    if (site.at("name") != name || site.value("nodes_alive", -1) != 0) continue;
    const auto seconds = site.at("seconds_at_risk").get<std::uint64_t>();
    const bool is_forgotten = std::ranges::any_of(status.at("nodes"), [&name](const Json& node) {
      return node.value("site", "") == name && node.at("state") == "unheard";
    });
    if (seconds == 0 && is_forgotten) {
      return "    The last report of site " + name +
             " is no longer known, so it is unknown how many\n"
             "    of its local writes had not left it.\n";
    }
    if (seconds == 0 && site.value("at_risk_is_unchecked", false)) {
      return "    The copies of site " + name +
             " were not compared after a restart or a change of owners,\n"
             "    so it is unknown how many of its local writes had not left it.\n";
    }
    if (seconds == 0) {
      return "    Site " + name +
             " has announced no write that the other sites lack. But its local writes\n"
             "    from about 3 s before it was last heard, and all later ones, may be lost.\n";
    }
    return "    The local writes of site " + name + " from at least the last " +
           seconds_text(seconds) +
           " may be lost.\n"
           "    When it was last heard, no other site had confirmed the oldest of them.\n";
  }
  return "";
}

std::string state_in(const std::string& status, const std::string& node) {
  const Json document = Json::parse(status, nullptr, false);
  if (!document.is_object() || !document.contains("nodes")) return "";
  for (const auto& each : document.at("nodes")) {
    if (each.value("id", "") == node) return each.value("state", "");
  }
  return "";
}

}  // namespace

bool has_bad_disk_in(const std::string& status, const std::string& node) {
  const Json document = Json::parse(status, nullptr, false);
  if (!document.is_object() || !document.contains("nodes")) return false;
  return std::ranges::any_of(document.at("nodes"), [&node](const Json& each) {
    const std::string disk = each.value("disk", "");
    return each.value("id", "") == node && (disk == "failed" || disk == "hung");
  });
}

Result<std::string> removal_text(const std::string& status, const std::string& ring,
                                 const std::string& node) {
  return read_document(status, [&](const Json& seen) {
    const Json document = Json::parse(ring);
    std::set<std::string> alive;
    std::string zone;
    std::string site;
    for (const auto& each : seen.at("nodes")) {
      const auto id = each.at("id").get<std::string>();
      if (each.at("state") == "alive") alive.insert(id);
      if (id != node) continue;
      zone = each.at("zone").get<std::string>();
      site = each.value("site", "");
    }
    std::uint64_t smallest_w = document.at("cluster").at("replicas").get<std::uint64_t>();
    std::string buckets;
    for (const auto& bucket : document.at("buckets")) {
      smallest_w = std::min(smallest_w, lowest_w(bucket));
    }
    for (const auto& bucket : document.at("buckets")) {
      if (lowest_w(bucket) != smallest_w) continue;
      buckets += (buckets.empty() ? "" : ", ") + bucket.at("name").get<std::string>();
    }
    const auto losses = losses_of(document, alive, node, smallest_w);
    const std::string name = names_in(status).label(node);
    std::string out = "Remove node " + name + " (zone " + zone +
                      ") only if it is dead for good. The cluster then gives up:\n"
                      "  - the node's copies of " +
                      counted(losses.owned, "partition") +
                      "; other nodes get new copies from the owners that are left\n"
                      "  - the hints that the node keeps for others\n";
    if (losses.endangered > 0) {
      out += "  - acknowledged writes, in up to " + counted(losses.endangered, "partition") +
             ": those that no live owner holds in a\n    complete copy (bucket " + buckets +
             ", w=" + std::to_string(smallest_w) + "). They are LOST.\n" +
             lost_site_lines(seen, site);
    } else {
      out += "No acknowledged write is lost, because a live owner holds each of them.\n";
    }
    return out +
           "Never start the node again with its data directory: the others would refuse it.\n"
           "If the node may come back, wait for it instead.\n";
  });
}

int confirm_removal(const Options& options, const std::string& node, bool is_sure) {
  const auto status = ask(options, "/v1/status");
  if (!status) return status.error();
  const auto state = state_in(status->body, node);
  const std::string name = names_in(status->body).label(node);
  if ((state == "alive" || state == "suspect") && !has_bad_disk_in(status->body, node)) {
    return complain(
        options, exit_degraded,
        "node " + name + " is " + state + ", and only dead nodes can be removed. " +
            (state == "alive" ? "To let it hand over its data and leave: cluster-admin leave " +
                                    name + again(options)
                              : "Try again in some seconds, when the others know if it is dead"));
  }
  const auto ring = ask(options, "/v1/ring");
  if (!ring) return ring.error();
  const auto text = removal_text(status->body, ring->body, node);
  if (!text) return complain(options, exit_unreachable, text.error().message);
  std::fputs(text->c_str(), stderr);
  if (is_sure) return exit_well;
  if (isatty(STDIN_FILENO) == 0 || isatty(STDERR_FILENO) == 0) {
    return complain(options, exit_usage, "to remove the node, add --yes");
  }
  std::fprintf(stderr, "To remove the node, type its name (%s): ", name.c_str());
  std::string typed;
  std::getline(std::cin, typed);
  return typed == name || typed == node.substr(0, 8)
             ? exit_well
             : complain(options, exit_degraded,
                        "this is not the name of the node; nothing was changed");
}

}  // namespace coterie::admin_tool
