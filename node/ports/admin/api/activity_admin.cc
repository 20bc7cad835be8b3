#include "node/ports/admin/api/activity_admin.h"

#include <array>
#include <chrono>
#include <map>
#include <utility>

#include "base/env/posix/system.h"
#include "base/text/base64.h"
#include "base/utf8.h"
#include "node/ports/admin/api/change_documents.h"
#include "node/ports/admin/api/documents.h"
#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/redis_keys.h"
#include "node/ports/admin/api/upkeep_admin.h"
#include "node/ports/admin/health/facts.h"
#include "node/ports/admin/indexes/index_reports.h"
#include "redis_formats/partition_key.h"

namespace coterie::admin {
namespace {

using activity::Latencies;

/// Returns the name of a bucket, or an empty string if the bucket has been deleted.
std::string bucket_named(const NodeStatus& status, BucketId id) {
  const Bucket* bucket = status.view == nullptr ? nullptr : status.view->epoch->bucket(id);
  return bucket == nullptr ? "" : bucket->name;
}

void add_key_start(Json& to, const std::string& field, const activity::KeyStart& key) {
  const BytesView bytes = key.view();
  if (bytes.empty()) return;
  // A truncated key may end within a UTF-8 character, so try dropping up to three final bytes.
  for (std::size_t split = 0; split <= (key.is_cut() ? 3U : 0U); ++split) {
    const BytesView text = bytes.substr(0, bytes.size() - split);
    if (!is_utf8(text)) continue;
    to[field] = text;
    return;
  }
  to[field + "_base64"] = to_base64(bytes);
}

/// Says which Redis keys the subject's partition key stands for. Returns null in other buckets.
const char* redis_keys_of(const NodeStatus& status, const activity::Subject& subject) {
  const Bucket* bucket =
      status.view == nullptr ? nullptr : status.view->epoch->bucket(subject.bucket);
  const BytesView key = subject.key.view();
  if (bucket == nullptr || key.empty() || layouts_of(*bucket, *status.view).empty()) return nullptr;
  if (key == redis::atomic_partition_key) return "all";
  return redis::partition_key_of(key) == key ? "tag" : "hashed_tag";
}

Json subject_entry(const NodeStatus& status, const activity::Subject& subject, const Json& facts) {
  Json out = {{"bucket", bucket_named(status, subject.bucket)},
              {"partition", subject.partition.value}};
  add_key_start(out, "key", subject.key);
  add_key_start(out, "sort_key", subject.sort_key);
  out["key_is_cut"] = subject.key.is_cut() || subject.sort_key.is_cut();
  if (const char* keys = redis_keys_of(status, subject)) out["redis_keys"] = keys;
  out.update(facts);
  return out;
}

void add_resources(Json& out, const NodeStatus& status, const Json& sums) {
  const Json tables = sums_of(status.shards, Document::compact);
  const activity::ProcessUse& process = status.process;
  const Traffic traffic = traffic_of(status);
  out["cpu"] = {{"seconds", process.cpu_seconds}, {"cores", process.cores}};
  out["memory"] = {{"resident_bytes", status.resident_bytes},
                   {"anonymous_bytes", process.anonymous_bytes},
                   {"limit_bytes", process.memory_limit_bytes}};
  out["disk"] = {{"data_bytes", sums.at("disk_used_bytes")},
                 {"free_bytes", status.disk_free_bytes},
                 {"total_bytes", status.disk_total_bytes},
                 {"read_bytes", process.disk_read_bytes},
                 {"written_bytes", process.disk_written_bytes},
                 {"table_bytes", tables.at("file_bytes")},
                 {"reclaimable_bytes", tables.at("reclaimable_bytes")}};
  out["network"] = {{"received_bytes", traffic.received_bytes}, {"sent_bytes", traffic.sent_bytes}};
  out["descriptors"] = {{"open", status.descriptors.open}, {"most", status.descriptors.most}};
  out["connections"] = sums.at("connections");
  out["records"] = sums.at("records");
}

void add_latencies(Json& out, const NodeStatus& status, const activity::Report& requests) {
  std::array<Latencies, activity::operation_names.size()> operations;
  std::map<BucketId, Latencies> buckets;
  for (const auto& series : requests.series) {
    operations[static_cast<std::size_t>(series.operation)].add(series.latencies);
    buckets[series.bucket].add(series.latencies);
  }
  for (std::size_t i = 0; i < operations.size(); ++i) {
    const Latencies& of = operations[i];
    out["latency"][std::string(activity::operation_names[i])] = {
        {"count", of.count()}, {"sum_us", of.sum_us}, {"counts", of.counts}};
  }
  out["buckets"] = Json::array();
  for (const auto& [id, of] : buckets) {
    out["buckets"].push_back(
        {{"bucket", bucket_named(status, id)}, {"count", of.count()}, {"sum_us", of.sum_us}});
  }
}

Json owner_times_of(const NodeStatus& status) {
  using coordinator::OwnerTimes;
  std::map<NodeId, OwnerTimes::Owner> owners;
  for (const auto& shard : status.shards) {
    for (const auto& owner : shard.owner_times) {
      owners[owner.node].reads.add(owner.reads);
      owners[owner.node].writes.add(owner.writes);
    }
  }
  const auto sum = [](const OwnerTimes::Sum& of) {
    return Json{{"count", of.count}, {"sum_us", of.time / std::chrono::microseconds(1)}};
  };
  Json out = Json::array();
  for (const auto& [id, of] : owners) {
    out.push_back({{"id", to_hex(id)}, {"reads", sum(of.reads)}, {"writes", sum(of.writes)}});
  }
  return out;
}

Json slow_facts(const activity::SlowRequest& slow) {
  return {{"time_ms", slow.ended.time_since_epoch().count()},
          {"operation", activity::name(slow.operation)},
          {"protocol", slow.protocol},
          {"total_ms", activity::in_ms(slow.total)},
          {"queue_ms", activity::in_ms(slow.queue())},
          {"disk_ms", activity::in_ms(slow.disk)},
          {"owners_ms", activity::in_ms(slow.owners)},
          {"owner", slow.owner.is_zero() ? Json() : Json(to_hex(slow.owner))},
          {"forwarded", slow.is_forwarded},
          {"error", slow.error ? Json(coterie::name(*slow.error)) : Json()}};
}

void add_top_lists(Json& out, const NodeStatus& status, const activity::Report& requests) {
  for (const char* list : {"hot_keys", "hot_partitions", "slow_requests"})
    out[list] = Json::array();
  for (const auto& hot : requests.hot_keys) {
    out["hot_keys"].push_back(subject_entry(status, hot.subject, {{"per_second", hot.per_second}}));
  }
  for (const auto& hot : requests.hot_partitions) {
    out["hot_partitions"].push_back(
        {{"partition", hot.partition.value}, {"per_second", hot.per_second}});
  }
  for (const auto& slow : requests.slow_requests) {
    out["slow_requests"].push_back(subject_entry(status, slow.subject, slow_facts(slow)));
  }
  out["slow_ms"] = status.config.log.slow_ms;
  Json keys = Json::array();
  for (const auto& key : requests.sibling_keys) {
    keys.push_back(subject_entry(
        status, key.subject,
        {{"siblings", key.siblings}, {"time_ms", key.seen.time_since_epoch().count()}}));
  }
  std::uint64_t many = 0;
  for (const auto& shard : status.shards) many += shard.local.many_siblings;
  out["siblings"] = {
      {"many_writes", many}, {"limit", limits::siblings_most}, {"keys", std::move(keys)}};
}

Json embedded_documents(const NodeStatus& status, WallTime now) {
  const auto parse = [](const std::string& text) {
    Json document = Json::parse(text);
    // The size limit applies to the compact JSON, because that is what gets sent. `text` is longer,
    // because it is indented.
    if (document.dump().size() > limits::activity_document_bytes) return Json();
    return document;
  };
  // Remove all other nodes from the status. Otherwise the reports of N nodes would have N * N
  // entries in total.
  NodeStatus alone = status;
  if (status.view != nullptr) {
    auto view = std::make_shared<RingView>(*status.view);
    std::erase_if(view->peers, [&](const PeerView& peer) { return peer.node != status.node; });
    alone.view = std::move(view);
  }
  Json own = parse(status_document(alone, judge(facts_of(status)), now));
  if (own.is_object()) {
    own["cluster"].erase("epoch_agreed");
    own.erase("feeds");      // The control loop cannot wait for the readers' cursors.
    own.erase("autopilot");  // Without the other nodes, each node would report its holds.
  }
  // Omit from the report the keys that a repair or verify command has listed. hide_keys() does not
  // recognize them, so they would be visible to users who may not read them.
  Json repair = parse(repair_document(status, now));
  if (repair.is_object() && repair["command"].is_object()) repair["command"]["keys"].clear();
  return {{"status", std::move(own)},
          {"transfers", parse(transfers_document(status))},
          {"repair", std::move(repair)},
          {"handoff", parse(handoff_document(status, now))},
          {"scrub", parse(scrub_document(status, now))}};
}

/// Removes from `json` the record keys that the user may not read. Searches the whole document,
/// because a node with a newer version may report keys in lists that this build does not know.
void hide_keys(Json& json, const MayRead& may_read) {
  if (!json.is_structured()) return;
  if (json.contains("key_is_cut")) {
    const auto text = [&](const char* field) {
      const auto found = json.find(field);
      return found != json.end() && found->is_string() ? found->get<std::string>() : "";
    };
    const Bytes key = text("key") + from_base64(text("key_base64")).value_or("");
    if (may_read(text("bucket"), key)) return;
    for (const char* field : {"key", "key_base64", "sort_key", "sort_key_base64", "key_is_cut"}) {
      json.erase(field);
    }
  }
  for (Json& part : json) hide_keys(part, may_read);
}

/// Returns a node's activity report as a JSON object, or an object with the field "error" if the
/// report is unavailable.
Json reported_by(NodeId node, const activity::NodeReports& reports) {
  const auto error = [](const char* code, const std::string& message) {
    return Json{{"error", {{"code", code}, {"message", message}}}};
  };
  const auto found = reports.find(node);
  if (found == reports.end()) return error("down", "the node is not alive, so it was not asked");
  if (const auto& report = found->second; !report) {
    const bool is_old = report.error().code == ErrorCode::unsupported_version;
    return error(is_old ? "old_version" : "silent", report.error().message);
  }
  const auto is_shallow = [](int depth, Json::parse_event_t, Json&) {
    return depth <= limits::activity_depth;
  };
  Json fields = Json::parse(*found->second, is_shallow, false);
  if (!fields.is_object()) return error("silent", "the node's report is not a JSON object");
  return fields;
}

}  // namespace

activity::Report requests_of(const NodeStatus& status) {
  activity::Report out;
  for (const auto& shard : status.shards) out.add(shard.requests);
  return out;
}

Traffic traffic_of(const NodeStatus& status) {
  Traffic out = status.control_traffic;
  out.received_bytes += status.gossip.bytes_in;
  out.sent_bytes += status.gossip.bytes_out;
  for (const auto& shard : status.shards) {
    out.received_bytes += shard.traffic.received_bytes;
    out.sent_bytes += shard.traffic.sent_bytes;
  }
  return out;
}

std::string activity_report(const NodeStatus& status) {
  const WallTime now = SystemClock().wall_now();
  const Json sums = sums_of(status.shards, Document::status);
  const activity::Report requests = requests_of(status);
  Json out = {{"run", to_hex(status.run.value)},
              {"uptime_ms", status.uptime / std::chrono::milliseconds(1)},
              {"time_ms", now.time_since_epoch().count()},
              {"shards", status.shards_total},
              {"shards_answering", status.shards.size()}};
  add_resources(out, status, sums);
  out["requests"] = {{"coordinated", requests.coordinated},
                     {"failed", sums.at("failed")},
                     {"refused", sums.at("refused")},
                     {"slow", requests.slow_total}};
  add_latencies(out, status, requests);
  out["owners"] = owner_times_of(status);
  add_top_lists(out, status, requests);
  out["encrypts"] = encrypts_its_data(status);
  out["indexes"] = Json::parse(index_totals_text(status));
  out["documents"] = embedded_documents(status, now);
  return one_line(out);
}

std::string activity_document(const NodeStatus& status, const activity::NodeReports& reports,
                              const MayRead& may_read, WallTime now) {
  Json nodes = Json::array();
  const auto add = [&](NodeId id, const std::string& zone, const std::string& build,
                       SeenState state) {
    Json node = {{"id", to_hex(id)}, {"name", short_name(id)}, {"zone", zone},
                 {"build", build},   {"state", name(state)},   {"error", Json()}};
    node.update(reported_by(id, reports));
    hide_keys(node, may_read);
    nodes.push_back(std::move(node));
  };
  if (status.view == nullptr) {
    add(status.node, status.config.node.zone, status.build, SeenState::alive);
  } else {
    for (const PeerView& peer : status.view->peers) {
      const Member* member = status.view->epoch->member(peer.node);
      if (member == nullptr && !reports.contains(peer.node)) continue;
      add(peer.node, member != nullptr ? member->zone : peer.meta.zone, peer.meta.build,
          peer.node == status.node ? SeenState::alive : seen_state_of(peer));
    }
  }
  const Json out = {{"format", 1},
                    {"node", to_hex(status.node)},
                    {"time_ms", now.time_since_epoch().count()},
                    {"latency_bounds_us", Latencies::bounds_us},
                    {"nodes", std::move(nodes)}};
  return one_line(out) + "\n";
}

}  // namespace coterie::admin
