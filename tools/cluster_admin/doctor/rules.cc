#include "tools/cluster_admin/doctor/rules.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <functional>
#include <map>
#include <utility>

#include "base/limits.h"
#include "tools/cluster_admin/doctor/figures.h"
#include "tools/cluster_admin/doctor/load_rules.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool::doctor {
namespace {

// Warn if a node's clock is off by more than this. With working NTP, it is off by much less.
constexpr double clock_warning_ms = 100;
constexpr std::int64_t day_s = 86400;
constexpr std::int64_t certificate_warning_s = 30 * day_s;
constexpr std::int64_t public_certificate_warning_s = 14 * day_s;
constexpr std::int64_t certificate_critical_s = 7 * day_s;
constexpr double limit_warning_share = 0.8;
constexpr double limit_critical_share = 0.97;
constexpr std::size_t sibling_keys_named = 5;
constexpr std::uint64_t waiting_tombstones_warning = 100'000;

void check_clocks(const Examination& cluster, Diagnosis& out) {
  const auto is_about_clocks = [](const Finding& each) { return each.code.starts_with("clock"); };
  if (std::ranges::any_of(cluster.problems, is_about_clocks)) return;
  // The measured clock offsets are not exact. Report a clock only if it differs from the others by
  // more than the measurement errors.
  std::vector<double> earliest;
  std::vector<double> latest;
  for (const auto& node : cluster.nodes) {
    if (!node.clock_ahead_ms) continue;
    earliest.push_back(*node.clock_ahead_ms - node.clock_error_ms);
    latest.push_back(*node.clock_ahead_ms + node.clock_error_ms);
  }
  if (latest.empty()) return;
  const double median_earliest = median_of(earliest);
  const double median_latest = median_of(latest);
  for (const auto& node : cluster.nodes) {
    if (!node.clock_ahead_ms) continue;
    const double ahead = *node.clock_ahead_ms - node.clock_error_ms - median_latest;
    const double behind = median_earliest - *node.clock_ahead_ms - node.clock_error_ms;
    if (std::max(ahead, behind) < clock_warning_ms) continue;
    out.findings.push_back(
        {.code = "clock_drifts",
         .node = node.id,
         .text = "the clock of node " + node.name() + " is " +
                 milliseconds_text(std::max(ahead, behind)) +
                 (ahead > behind ? " ahead of" : " behind") + " the others",
         .remedy = "Synchronize all clocks with NTP. Until then, an older write can win in lww "
                   "buckets, and values expire early or late."});
  }
}

void check_versions(const Examination& cluster, Diagnosis& out) {
  std::map<std::string, std::string> names_by_build;
  for (const auto& node : cluster.nodes) {
    if (!node.build.empty()) names_by_build[node.build] += " " + node.name();
  }
  for (const auto& [build, names] : names_by_build) out.builds.push_back(build);
  if (names_by_build.size() < 2) return;
  std::string text = "the nodes run different versions";
  for (const auto& [build, names] : names_by_build) {
    text.append("; ").append(build).append(" on").append(names);
  }
  out.findings.push_back({.code = "mixed_versions",
                          .text = text,
                          .remedy =
                              "Finish the upgrade, one node at a time (docs/guides/upgrade.md). "
                              "Some features work only when all nodes have them."});
}

void check_certificates(const ExaminedNode& node, Diagnosis& out) {
  for (const auto& [kind, left_s] : node.certificates_left_s) {
    const bool is_public = kind == "public_certificate";
    if (left_s > (is_public ? public_certificate_warning_s : certificate_warning_s)) continue;
    const bool is_own = kind == "node";
    const std::string time = seconds_text(static_cast<std::uint64_t>(std::abs(left_s)));
    out.findings.push_back(
        {.code = "certificate_expires",
         .severity = left_s < certificate_critical_s ? Severity::critical : Severity::warning,
         .node = node.id,
         .text = (is_own ? "the certificate" : "a certificate in tls." + kind) + " of node " +
                 node.name() + (left_s < 0 ? " expired " + time + " ago" : " expires in " + time),
         .remedy = is_own ? "Renew it with `cluster-admin certificates issue NAME --renew`, and "
                            "copy it to tls.certificate."
                   : is_public
                       ? "Check the program that renews it, such as certbot or cert-manager."
                       : "Change to a new authority, as docs/guides/security.md describes."});
  }
}

struct NodeLimit {
  const char* code;
  Usage ExaminedNode::*usage;
  const char* what;
  std::string (*format)(std::uint64_t);
  const char* remedy;
  double warning_share = limit_warning_share;
};

constexpr NodeLimit node_limits[] = {
    {"disk_limit", &ExaminedNode::disk, "its disk", bytes_text,
     "Free disk space, enlarge the disk, or add nodes. A full node refuses writes.", 0.9},
    {"data_limit", &ExaminedNode::data, "the data that a node can hold", bytes_text,
     "Upgrade the node. Later releases have no such limit."},
    {"memory_limit", &ExaminedNode::memory, "its memory", bytes_text,
     "Give the node more memory, or lower limits.in_flight_bytes. At the limit, the system ends "
     "the process."},
    {"descriptor_limit", &ExaminedNode::descriptors, "its file descriptors", with_commas,
     "Raise LimitNOFILE in its service (or ulimit -n), and restart the node."},
    {"connection_limit", &ExaminedNode::connections, "its connections", with_commas,
     "Let applications share connections and close unused ones. At the limit, the node closes "
     "new connections."},
    {"hint_limit", &ExaminedNode::hints, "its room for hints", with_commas,
     "Start the nodes that `cluster-admin handoff` names as targets. Beyond the limit, they need "
     "longer to catch up."},
};

Severity severity_of(const Usage& usage) {
  return usage.share() >= limit_critical_share ? Severity::critical : Severity::warning;
}

void check_limits(const ExaminedNode& node, Diagnosis& out) {
  for (const auto& limit : node_limits) {
    const Usage& usage = node.*limit.usage;
    if (usage.share() < limit.warning_share) continue;
    out.findings.push_back({.code = limit.code,
                            .severity = severity_of(usage),
                            .node = node.id,
                            .text = "node " + node.name() + " has reached " +
                                    percent_of(usage.share()) + " of " + limit.what + " (" +
                                    limit.format(usage.used) + " of " + limit.format(usage.most) +
                                    ")",
                            .remedy = limit.remedy});
  }
}

/// Says when a compaction pays. A table of sorted runs frees its dead space before this warns. The
/// single file of an earlier release never shrinks by itself.
void check_unused_space(const ExaminedNode& node, Diagnosis& out) {
  constexpr double unused_share = 0.6;
  constexpr std::uint64_t usual_bytes_a_shard = 64U << 20;
  const Usage& unused = node.reclaimable;
  const auto least_bytes = std::min(node.shards * usual_bytes_a_shard, node.disk.most / 10);
  if (unused.share() < unused_share || unused.used < least_bytes) return;
  out.findings.push_back(
      {.code = "unused_space",
       .node = node.id,
       .text = "node " + node.name() + " holds " + bytes_text(unused.used) +
               " of disk space that its data does not need (" + percent_of(unused.share()) +
               " of its tables)",
       .remedy = "The node reuses this space for new data. If you need it for something else, give "
                 "it back to the file system. The node serves meanwhile.",
       .commands = {"cluster-admin compact " + node.name()}});
}

void check_purges(const Examination& cluster, Diagnosis& out) {
  for (const auto& [id, records] : cluster.tombstones_waiting) {
    if (records < waiting_tombstones_warning) continue;
    out.findings.push_back(
        {.code = "purge_waits",
         .node = id,
         .text = with_commas(records) + " deleted, evicted or expired records cannot be purged " +
                 "without node " + id.substr(0, 8) + ", and take disk space beyond any size limit",
         .remedy = "If that node is down, start it. If it is lost, replace or remove it. The purge "
                   "frees the space when all owners have the deletes."});
  }
}

void check_buckets(const Examination& cluster, Diagnosis& out) {
  if (Usage{cluster.buckets, limits::buckets}.share() < limit_warning_share) return;
  out.findings.push_back({.code = "bucket_limit",
                          .text = "the cluster has " + with_commas(cluster.buckets) +
                                  " of at most " + with_commas(limits::buckets) + " buckets",
                          .remedy = "Delete unused buckets. Keep data with the same settings in "
                                    "one bucket, and separate it by prefixes of the keys."});
}

void check_siblings(const Examination& cluster, Diagnosis& out) {
  std::multimap<std::uint64_t, std::string, std::greater<>> keys;
  for (const auto& [key, siblings] : cluster.siblings_by_key) {
    if (siblings >= limits::siblings_warn) keys.emplace(siblings, key);
  }
  if (keys.empty()) return;
  const Usage worst{keys.begin()->first, limits::siblings_most};
  Finding finding{
      .code = "siblings_grow",
      .severity = severity_of(worst),
      .text = "a key that is in use has " + with_commas(worst.used) + " siblings; beyond " +
              with_commas(worst.most) + ", puts are refused",
      .remedy =
          "Let the application read the key, merge the siblings, and put the result with the "
          "context of that read. If only the last value matters, use an lww bucket."};
  for (const auto& [siblings, key] : keys) {
    if (finding.keys.size() == sibling_keys_named) break;
    finding.keys.push_back(with_commas(siblings) + " siblings: " + key);
  }
  out.findings.push_back(std::move(finding));
}

}  // namespace

Diagnosis diagnose(const Examination& cluster) {
  Diagnosis out{.findings = cluster.problems, .unchecked = cluster.unchecked};
  for (const auto& node : cluster.nodes) {
    check_certificates(node, out);
    check_limits(node, out);
    check_unused_space(node, out);
  }
  for (const auto rule : {check_buckets, check_clocks, check_versions, check_siblings, check_speed,
                          check_overload, check_balance, check_purges}) {
    rule(cluster, out);
  }
  std::ranges::stable_sort(out.findings, std::greater{}, &Finding::severity);
  return out;
}

}  // namespace coterie::admin_tool::doctor
