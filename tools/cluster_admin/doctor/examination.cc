#include "tools/cluster_admin/doctor/examination.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool::doctor {
namespace {

std::string text_at(const Json& object, const char* field) {
  return object.at(field).is_null() ? "" : object.at(field).get<std::string>();
}

Json list_in(const std::string& document, const char* field) {
  if (document.empty()) return Json::array();
  return Json::parse(document).at(field);
}

const Json* with_id(const Json& list, const std::string& id) {
  for (const auto& entry : list) {
    if (entry.at("id") == id) return &entry;
  }
  return nullptr;
}

/// Parses the "report" field of a /v1/status response into `node`.
void read_report(const Json& report, ExaminedNode& node) {
  const std::uint64_t shards = report.at("shards").size();
  node.large_value_bytes = report.value("large_value_bytes", std::uint64_t{0});
  // Nodes that keep their table in one file do not report its runs, and hold at most 1 TiB in it.
  const std::uint64_t most_bytes = report.contains("table_runs") ? 0 : limits::map_bytes_a_node;
  node.data = {number(report, "disk_used_bytes") - node.large_value_bytes, most_bytes};
  node.connections = {number(report, "connections"), shards * limits::connections_a_shard};
  node.hints = {number(report, "hints_waiting"), shards * limits::hints_a_shard};
  if (!report.contains("certificates")) return;
  const auto now_ms = report.at("wall_ms").get<std::int64_t>();
  for (const auto& certificate : report.at("certificates")) {
    const auto left_s = (certificate.at("expires_ms").get<std::int64_t>() - now_ms) / 1000;
    const auto known = node.certificates_left_s.emplace(text_at(certificate, "what"), left_s).first;
    known->second = std::min(known->second, left_s);
  }
}

ExaminedNode read_member(const Json& member) {
  ExaminedNode node{.id = text_at(member, "id"),
                    .site = member.value("site", ""),
                    .zone = text_at(member, "zone"),
                    .build = text_at(member, "build"),
                    .partitions = number(member, "partitions")};
  if (!member.at("clock_ahead_ms").is_null()) {
    node.clock_ahead_ms = member.at("clock_ahead_ms").get<double>();
    node.clock_error_ms = member.at("clock_error_ms").get<double>();
  }
  if (!member.at("report").is_null()) read_report(member.at("report"), node);
  return node;
}

void read_sites(const Json& cluster, Examination& out) {
  if (!cluster.contains("sites")) return;
  for (const auto& site : cluster.at("sites")) {
    if (site.value("at_risk_is_complete", true)) continue;
    out.unchecked.push_back("the writes at risk of site " + text_at(site, "name") +
                            ", because some may be unknown; `cluster-admin status` says why");
  }
}

void read_autopilot(const Json& pilot, Examination& out) {
  if (pilot.is_null()) return;
  out.balances_itself = pilot.at("mode") == "acts" && pilot.at("policy").at("balance") == true;
  for (const auto& hold : pilot.at("holds")) {
    if (hold.at("needs_operator") != true) continue;
    out.problems.push_back(
        {.code = "autopilot_held", .text = "the autopilot is held back: " + text_at(hold, "text")});
  }
}

void read_tombstones(const Json& report, Examination& out) {
  if (!report.contains("tombstones")) return;  // Older builds do not send this field.
  for (const auto& each : report.at("tombstones").at("waiting")) {
    out.tombstones_waiting[text_at(each, "node")] += number(each, "records");
  }
}

Examination read_status(const Json& status) {
  Examination out;
  for (const auto& problem : status.at("problems")) {
    // An unused shard does no harm to the cluster, but its disk fills sooner.
    if (problem.at("level") == "ok" && problem.at("code") != "shard_unused") continue;
    out.problems.push_back(
        {.code = text_at(problem, "code"),
         .severity = problem.at("level") == "critical" ? Severity::critical : Severity::warning,
         .node = text_at(problem, "node"),
         .text = text_at(problem, "text"),
         .is_harmless = problem.at("level") == "ok"});
  }
  if (status.at("partitions").is_null()) return out;
  read_sites(status.at("cluster"), out);
  read_autopilot(status.value("autopilot", Json()), out);  // Older builds do not send this field.
  out.replicas = number(status.at("cluster"), "replicas");
  out.partitions = number(status.at("partitions"), "total");
  out.is_settled = number(status.at("partitions"), "changing") == 0;
  for (const auto& member : status.at("nodes")) {
    if (!member.at("member").get<bool>()) continue;
    if (member.at("state") != "alive") {
      out.is_settled = false;
      continue;
    }
    out.nodes.push_back(read_member(member));
    read_tombstones(member.at("report"), out);
    if (member.at("report").is_null()) {
      out.unchecked.push_back("the problems and certificates of node " + out.nodes.back().name() +
                              ", because its admin port did not answer");
    }
  }
  return out;
}

void read_resources(const Json& activity, ExaminedNode& node) {
  const auto total = number(activity.at("disk"), "total_bytes");
  node.disk = {total - std::min(total, number(activity.at("disk"), "free_bytes")), total};
  node.shards = number(activity, "shards");
  if (const auto& disk = activity.at("disk"); disk.contains("table_bytes")) {
    node.reclaimable = {number(disk, "reclaimable_bytes"), number(disk, "table_bytes")};
  }
  const auto& memory = activity.at("memory");
  node.memory = {number(memory, "anonymous_bytes"), number(memory, "limit_bytes")};
  const auto& descriptors = activity.at("descriptors");
  node.descriptors = {number(descriptors, "open"), number(descriptors, "most")};
}

void read_keys(const Json& activity, Examination& out) {
  for (const auto& key : activity.at("siblings").at("keys")) {
    auto& siblings = out.siblings_by_key[key_label(key)];
    siblings = std::max(siblings, number(key, "siblings"));
  }
  for (const auto& key : activity.at("hot_keys")) {
    out.requests_a_second_by_key[key_label(key)] += key.at("per_second").get<double>();
  }
}

/// An earlier and a later sample of the same group of a node's activity counters.
struct TwoLooks {
  const Json& before;
  const Json& after;

  [[nodiscard]] TwoLooks at(const char* field) const { return {before.at(field), after.at(field)}; }
  [[nodiscard]] double growth(const char* counter) const {
    return std::max(0.0, after.at(counter).get<double>() - before.at(counter).get<double>());
  }
};

bool is_comparable(const TwoLooks& looks) {
  const auto is_complete = [](const Json& look) {
    return look.at("error").is_null() && look.at("shards_answering") == look.at("shards");
  };
  return is_complete(looks.before) && is_complete(looks.after) &&
         looks.before.at("run") == looks.after.at("run") && looks.growth("uptime_ms") > 0;
}

Work work_between(const TwoLooks& looks) {
  const double seconds = looks.growth("uptime_ms") / 1000;
  const auto cores = looks.after.at("cpu").at("cores").get<double>();
  double requests = 0;
  for (const char* kind : {"get", "put", "scan", "read", "change"}) {
    requests += looks.at("latency").at(kind).growth("count");
  }
  return {.cpu_share = cores > 0 ? looks.at("cpu").growth("seconds") / seconds / cores : 0,
          .requests_a_second = requests / seconds,
          .refused_a_second = looks.at("requests").growth("refused") / seconds};
}

Timing timing_between(const std::string& node, const TwoLooks& looks) {
  const double requests = looks.growth("count");
  return {.node = node,
          .requests = static_cast<std::uint64_t>(requests),
          .mean_ms = looks.growth("sum_us") / 1000 / std::max(1.0, requests)};
}

Comparison owners_between(const TwoLooks& looks, Comparison::Task task) {
  const char* field = task == Comparison::Task::reads ? "reads" : "writes";
  Comparison out{.task = task};
  for (const auto& owner : looks.after.at("owners")) {
    const auto id = text_at(owner, "id");
    const Json* before = with_id(looks.before.at("owners"), id);
    if (before == nullptr || looks.after.at("id") == id) continue;
    out.timings.push_back(timing_between(id, TwoLooks{*before, owner}.at(field)));
  }
  return out;
}

void read_activity(const TwoLooks& nodes, Examination& out) {
  for (auto& node : out.nodes) {
    const Json* after = with_id(nodes.after, node.id);
    if (after == nullptr) continue;
    const std::string load = "the load of node " + node.name();
    if (const auto& error = after->at("error"); !error.is_null()) {
      if (error.at("code") == "old_version") node.build += " (an older build)";
      out.unchecked.push_back(load + ": " + text_at(error, "message"));
      continue;
    }
    read_resources(*after, node);
    read_keys(*after, out);
    const Json* before = with_id(nodes.before, node.id);
    if (before == nullptr || !is_comparable({*before, *after})) {
      out.unchecked.push_back(load + ", because it restarted or answered only in part");
      continue;
    }
    const TwoLooks looks{*before, *after};
    node.work = work_between(looks);
    out.comparisons.push_back(owners_between(looks, Comparison::Task::writes));
    out.comparisons.push_back(owners_between(looks, Comparison::Task::reads));
  }
}

}  // namespace

Result<Examination> examine(const Documents& documents) {
  try {
    Examination out = read_status(Json::parse(documents.status));
    out.buckets = list_in(documents.ring, "buckets").size();
    if (documents.activity.empty()) {
      out.unchecked.emplace_back(
          "load, speed, resources and siblings, because the asked node did not report them; ask "
          "a member that runs the newest version");
      return out;
    }
    read_activity(
        {list_in(documents.activity_before, "nodes"), list_in(documents.activity, "nodes")}, out);
    return out;
  } catch (const Json::exception& error) {
    return fail(ErrorCode::corrupt, error.what());
  }
}

}  // namespace coterie::admin_tool::doctor
