#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <map>

#include "tools/cluster_admin/views/autopilot_views.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"
#include "tools/cluster_admin/views/views.h"

namespace coterie::admin_tool {
namespace {

Color color_of_level(const std::string& level) {
  if (level == "ok") return Color::good;
  return level == "critical" ? Color::bad : Color::warning;
}

std::string any_of(const Json& number, const char* thing) {
  const auto value = number.get<std::uint64_t>();
  if (value == 0) return std::string("no ") + thing;
  return "any " + counted(value, thing);
}

std::string headline(const Json& status, bool use_color) {
  const auto& verdict = status.at("verdict");
  const auto level = verdict.at("level").get<std::string>();
  // The level "forming" is not printed because it is ambiguous: either the cluster is being formed,
  // or a node is waiting to join. The verdict's text says which.
  const bool is_named = level != "ok" && level != "forming";
  const std::string words = (is_named ? level + ": " : "") + verdict.at("text").get<std::string>();
  std::string out = painted(words, color_of_level(level), use_color) + "\n";
  const auto& problems = status.at("problems");
  if (problems.size() < 2) return out;
  for (const auto& problem : problems) {
    out += "  - " + problem.at("text").get<std::string>() + "\n";
  }
  return out;
}

std::string state_of(const Json& status, const std::string& id) {
  for (const auto& node : status.at("nodes")) {
    if (node.at("id") != id) continue;
    const auto state = node.at("state").get<std::string>();
    return state == "left" ? "stopped" : state;
  }
  return "not a member";
}

std::string listed(const std::vector<std::string>& names) {
  std::string out;
  for (const auto& name : names) out += (out.empty() ? "" : ", ") + name;
  return out;
}

/// Returns lines that list the partitions most at risk if more nodes fail, and which of their
/// owners are unavailable. Returns an empty string if all nodes are available.
std::string thin_lines(const Json& partitions) {
  const auto thin = partitions.value("thin", Json());  // Older builds do not send this field.
  if (thin.is_null()) return "";
  const auto count = thin.at("partitions").get<std::uint64_t>();
  const auto& spare = thin.at("spare");
  std::vector<std::string> first;
  for (const auto& partition : thin.at("first")) first.push_back(partition.dump());
  std::string out = "most at risk: " + counted(count, "partition");
  if (spare.is_null()) {
    out += " without quorum: ";
  } else if (spare == 0) {
    out += " that cannot lose another owner: ";
  } else {
    out += " that can lose only " + spare.dump() + " more: ";
  }
  out += listed(first);
  if (count > first.size()) out += " and " + with_commas(count - first.size()) + " more";
  std::vector<std::string> lacking;
  for (const auto& each : thin.at("lacking")) {
    const auto of = each.at("partitions").get<std::uint64_t>();
    lacking.push_back(each.at("name").get<std::string>() +
                      (of == count ? "" : " (" + with_commas(of) + ")"));
  }
  std::vector<std::string> left;
  for (const auto& id : thin.at("resting_on")) left.push_back(shown_node(id.get<std::string>()));
  out += "\n  missing owners: " + listed(lacking);
  constexpr std::size_t shown = 12;
  if (left.size() <= shown) {
    out += "; owners that are left: " + (left.empty() ? "none" : listed(left));
  }
  return out + "\n";
}

std::string cluster_lines(const Json& status) {
  const auto& cluster = status.at("cluster");
  std::string out = "cluster " + cluster.at("name").get<std::string>();
  if (cluster.at("epoch").is_null()) return out + ", no epoch yet\n";
  const auto copies = cluster.at("replicas").get<std::uint64_t>();
  const auto sites_in = [&cluster](const char* field) {
    std::string text;
    for (const auto& site : cluster.value(field, Json::array())) {
      text += " " + site.at("name").get<std::string>() + "=" + site.at("copies").dump();
    }
    return text;
  };
  std::string resize = cluster.contains("sites") ? " (" + sites_in("sites").substr(1) + ")" : "";
  if (cluster.contains("new_replicas")) {
    resize += " (changing to" +
              (cluster.contains("new_sites") ? sites_in("new_sites")
                                             : " " + cluster.at("new_replicas").dump()) +
              ")";
  }
  out += ", epoch " + epoch_text(cluster) +
         (cluster.at("epoch_agreed").get<bool>() ? " (all agree)" : " (NOT all agree)") + ", " +
         std::to_string(copies) + (copies == 1 ? " copy" : " copies") + resize + ", quorum " +
         std::to_string(status.at("partitions").at("quorum").get<std::uint64_t>()) + "\n";
  const auto& partitions = status.at("partitions");
  out += "partitions: " + with_commas(partitions.at("full").get<std::uint64_t>()) + " complete, " +
         with_commas(partitions.at("short").get<std::uint64_t>()) + " lack a copy, " +
         with_commas(partitions.at("without_quorum").get<std::uint64_t>()) + " without quorum\n";
  const auto& may_fail = status.at("may_fail");
  out += "may fail next without losing a quorum: " + any_of(may_fail.at("nodes"), "node") + ", " +
         any_of(may_fail.at("zones"), "zone") + "\n";
  out += thin_lines(partitions);
  const auto changing = partitions.value("changing", std::uint64_t{0});
  if (changing > 0) {
    out += "changing: " + counted(changing, "partition") +
           " get new owners. To see the progress: cluster-admin transfers\n";
  }
  return out;
}

/// Returns a line for each kind of background work that is in progress.
std::string background_lines(const Json& status) {
  struct Waiting {
    std::uint64_t records = 0;
    std::uint64_t longest_s = 0;
  };
  // Tombstones that cannot be purged yet, keyed by the id of the node that is holding them up.
  std::map<std::string, Waiting> tombstones;
  std::size_t walks = 0;
  std::uint64_t partitions = 0;
  std::uint64_t partitions_done = 0;
  for (const auto& node : status.at("nodes")) {
    const auto& report = node.at("report");
    // Older builds do not send this field.
    if (report.is_null() || !report.contains("tombstones")) continue;
    for (const auto& each : report.at("tombstones").at("waiting")) {
      auto& all = tombstones[each.at("node").get<std::string>()];
      all.records += each.at("records").get<std::uint64_t>();
      all.longest_s = std::max(all.longest_s, each.at("waiting_s").get<std::uint64_t>());
    }
    const auto& scrub = report.at("scrub");
    if (scrub.is_null()) continue;
    ++walks;
    partitions += scrub.at("partitions").get<std::uint64_t>();
    partitions_done += scrub.at("partitions_done").get<std::uint64_t>();
  }
  std::string out;
  for (const auto& [id, each] : tombstones) {
    out += "deleted records: " + with_commas(each.records) + " cannot be purged before node " +
           shown_node(id) + " (" + state_of(status, id) +
           ") has the deletes too; the oldest waits for " + seconds_text(each.longest_s) +
           ". They take disk space until that node has caught up or is removed\n";
  }
  if (walks > 0) {
    out += "scrub: " + with_commas(partitions_done) + " of " + with_commas(partitions) +
           " partitions read on " + counted(walks, "node") +
           ". To see more: cluster-admin scrub --status\n";
  }
  return out;
}

/// Returns a line about contention in linearizable buckets, or an empty string if those buckets
/// have had no requests.
std::string contention_line(const Json& status) {
  std::uint64_t applies = 0;
  std::uint64_t lost = 0;
  for (const auto& node : status.at("nodes")) {
    const auto& report = node.at("report");
    // Older builds do not send this field.
    if (!report.contains("applies")) continue;
    applies += report.at("applies").get<std::uint64_t>();
    lost += report.at("votes_lost").get<std::uint64_t>();
  }
  if (applies == 0) return "";
  return "linearizable calls since the nodes started: " + with_commas(applies) +
         "; rounds of votes lost to contention or silence: " + with_commas(lost) + "\n";
}

/// Shows the nodes' TLS modes, the certificate that expires first, and TLS connections between
/// nodes that were refused. Returns an empty string if no node has a certificate.
std::string tls_lines(const Json& status) {
  std::map<std::string, std::uint64_t> modes;
  std::map<std::int64_t, std::string> by_seconds_left;
  std::string refusals;
  for (const auto& node : status.at("nodes")) {
    const auto& report = node.at("report");
    if (report.is_null()) continue;
    std::string mode = "mode " + report.value("tls_mode", "off");
    const std::string who = "node " + node.at("name").get<std::string>();
    for (const auto& each : report.value("certificates", Json::array())) {
      const auto left =
          each.at("expires_ms").get<std::int64_t>() - report.at("wall_ms").get<std::int64_t>();
      const char* kind = each.at("what") == "node" ? "" : "an authority on ";
      if (each.at("what") == "public_certificate") {
        kind = "the public certificate of ";
        if (mode == "mode off") mode = "only a public certificate";
      }
      by_seconds_left.emplace(left / 1000, kind + who);
    }
    ++modes[mode];
    for (const auto& words : report.value("tls_refusals", Json::array())) {
      refusals += "  " + who + ": " + words.get<std::string>() + "\n";
    }
  }
  if (by_seconds_left.empty()) return "";
  std::string out = "TLS: ";
  for (const auto& [mode, nodes] : modes) {
    out += mode + " on " + counted(nodes, "node") + "; ";
  }
  const auto& [seconds, holder] = *by_seconds_left.begin();
  out += seconds > 0 ? "the next certificate expires in " +
                           seconds_text(static_cast<std::uint64_t>(seconds))
                     : "a certificate has expired";
  return out + " (" + holder + ")\n" + refusals;
}

/// Shows how the other nodes see a node. "2/2" means that 2 nodes were asked, and that both see it
/// as alive.
Cell seen_cell(const Json& node) {
  const auto& seen = node.at("seen_by");
  if (seen.empty()) return {};
  std::size_t alive = 0;
  for (const auto& view : seen) {
    if (view.at("state") == "alive") ++alive;
  }
  const bool is_agreed = alive == (node.at("state") == "alive" ? seen.size() : std::size_t{0});
  return {std::to_string(alive) + "/" + std::to_string(seen.size()),
          is_agreed ? Color::none : Color::warning};
}

Cell figure(const Json& report, const char* name, std::string (*text)(std::uint64_t)) {
  if (report.is_null()) return {"-", Color::faint};
  return {text(report.at(name).get<std::uint64_t>())};
}

Cell latency(const Json& report, const char* name) {
  if (report.is_null() || report.at(name).at("count") == 0) return {"-", Color::faint};
  return {milliseconds_text(report.at(name).at("p99_ms").get<double>())};
}

Cell skew_cell(const Json& node) {
  const auto& skew = node.at("clock_skew_ms");
  if (skew.is_null()) return {"-", Color::faint};
  const auto ms = skew.get<std::int64_t>();
  return {(ms > 0 ? "+" : "") + std::to_string(ms) + " ms"};
}

std::string client_address(const Json& node) {
  const auto& address = node.at("addresses").at("client");
  if (!address.is_null()) return address.get<std::string>();
  const auto& gossip = node.at("addresses").at("gossip");
  return gossip.is_null() ? "-" : gossip.get<std::string>() + " (gossip)";
}

bool is_column_needed(const Json& status, const char* name) {
  const auto& nodes = status.at("nodes");
  for (const auto& node : nodes) {
    if (node.at(name) != nodes.front().at(name)) return true;
  }
  return false;
}

std::string node_table(const Json& status, bool use_color) {
  Table table({{"node"},
               {"name"},
               {"zone"},
               {"clients at"},
               {"state"},
               {"seen"},
               {"epoch"},
               {"weight", true},
               {"parts", true},
               {"records", true},
               {"disk", true},
               {"memory", true},
               {"get p99", true},
               {"put p99", true},
               {"queue", true},
               {"hints", true},
               {"skew", true},
               {"up", true},
               {"build"}});
  const bool with_weight = is_column_needed(status, "weight");
  const bool with_build = is_column_needed(status, "build");
  const bool with_epoch = is_column_needed(status, "epoch");
  for (const auto& node : status.at("nodes")) {
    const auto& report = node.at("report");
    const bool is_member = node.at("member").get<bool>();
    table.add(
        {{short_id_of(node)},
         {node_name_of(node)},
         {zone_text(node)},
         {client_address(node)},
         state_cell(node.at("state").get<std::string>()),
         seen_cell(node),
         {with_epoch ? epoch_text(node) : ""},
         {with_weight ? with_commas(node.at("weight").get<std::uint64_t>()) : ""},
         {is_member ? with_commas(node.at("partitions").get<std::uint64_t>()) : "no member"},
         figure(report, "records", with_commas),
         figure(report, "disk_used_bytes", bytes_text),
         figure(report, "memory_bytes", bytes_text),
         latency(report, "gets"),
         latency(report, "puts"),
         figure(report, "queue", with_commas),
         figure(report, "hints_waiting", with_commas),
         skew_cell(node),
         figure(report, "uptime_s", seconds_text),
         {with_build && !node.at("build").is_null() ? node.at("build").get<std::string>() : ""}});
  }
  return table.text(use_color);
}

Cell site_alive_cell(const Json& site) {
  const auto alive = number(site, "nodes_alive");
  const auto bad = site.value("nodes_with_bad_disk", std::uint64_t{0});
  const std::string text = with_commas(alive) + "/" + with_commas(number(site, "nodes"));
  if (bad == 0) return {text, alive == 0 ? Color::bad : Color::none};
  return {text + ", " + with_commas(bad) + " with a bad disk", Color::bad};
}

Cell at_risk_cell(const Json& site) {
  const auto seconds = number(site, "seconds_at_risk");
  if (site.at("at_risk_is_complete").get<bool>()) return {seconds_text(seconds)};
  return {seconds == 0 ? "unknown" : "at least " + seconds_text(seconds), Color::warning};
}

/// Returns a table of the sites and an empty line, or nothing if there are fewer than two sites.
std::string site_table(const Json& status, bool use_color) {
  const Json sites = status.at("cluster").value("sites", Json::array());
  if (sites.empty() || !sites.front().contains("may_fail")) return "";
  Table table({{"site"},
               {"copies", true},
               {"alive", true},
               {"may fail"},
               {"local quorums without it"},
               {"voters without it"},
               {"writes at risk", true}});
  for (const auto& site : sites) {
    const auto answer = [&site](const char* field, const char* yes, const char* no) {
      return site.at(field).get<bool>() ? Cell{yes} : Cell{no, Color::warning};
    };
    table.add({{site.at("name").get<std::string>()},
               {with_commas(number(site, "copies"))},
               site_alive_cell(site),
               answer("may_fail", "yes", "no"),
               answer("local_quorums_survive", "go on", "stop"),
               answer("voters_survive", "majority", "no majority"),
               at_risk_cell(site)});
  }
  const bool is_unchecked = std::any_of(sites.begin(), sites.end(), [](const Json& site) {
    return site.value("at_risk_is_unchecked", false);
  });
  const char* why =
      "After a restart or a change of owners, the writes at risk are known again when\n"
      "anti-entropy or `cluster-admin repair` has compared the copies between the sites.\n"
      "All nodes must run version 0.3 or later for that.\n";
  return table.text(use_color) + (is_unchecked ? why : "") + "\n";
}

/// Returns a line on encryption at rest, if any node uses it.
std::string encryption_line(const Json& status) {
  std::map<std::string, std::string> nodes_in;
  for (const auto& node : status.at("nodes")) {
    const auto& report = node.at("report");
    // Other nodes have no open shards, and so report "off" even if they have a key.
    if (report.is_null() || !node.at("member").get<bool>()) continue;
    std::string& names = nodes_in[report.value("encryption", "off")];
    names += (names.empty() ? "" : ", ") + node_name_of(node);
  }
  if (!nodes_in.contains("on") && !nodes_in.contains("converting")) return {};
  std::string out = nodes_in.contains("on") ? "; on at " + nodes_in["on"] : "";
  if (nodes_in.contains("converting"))
    out += "; old data is being encrypted at " + nodes_in["converting"];
  if (nodes_in.contains("off")) out += "; off at " + nodes_in["off"];
  return "encryption at rest:" + out.substr(1) + "\n";
}

std::string silent_doors(const Json& status) {
  std::string out;
  for (const auto& node : status.at("nodes")) {
    if (node.at("report_error").is_null()) continue;
    const auto& door = node.at("addresses").at("admin");
    out += "no figures from node " + node.at("name").get<std::string>() +
           (door.is_null() ? "" : " at " + door.get<std::string>()) + ": " +
           node.at("report_error").get<std::string>() + "\n";
  }
  return out;
}

}  // namespace

Result<Rendered> status_view(const std::string& document, bool use_color) {
  return read_document(document, [&](const Json& status) {
    Rendered out{.is_well = status.at("verdict").at("level") == "ok"};
    out.text = headline(status, use_color) + "\n" + cluster_lines(status) +
               autopilot_lines(document, use_color) + background_lines(status) +
               contention_line(status) + tls_lines(status) + encryption_line(status) + "\n" +
               site_table(status, use_color) + node_table(status, use_color) +
               file_lines(status, use_color) + feed_lines(status, use_color);
    const std::string silent = silent_doors(status);
    if (!silent.empty()) out.text += "\n" + silent;
    return out;
  });
}

}  // namespace coterie::admin_tool
