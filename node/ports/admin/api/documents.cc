#include "node/ports/admin/api/documents.h"

#include <algorithm>
#include <map>

#include "base/wire/feature_bits.h"
#include "node/common/copy_health.h"
#include "node/config/settings.h"
#include "node/ports/admin/api/autopilot_admin.h"
#include "node/ports/admin/api/change_documents.h"
#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/upkeep_admin.h"
#include "node/ports/admin/health/facts.h"
#include "node/ports/admin/health/verdict.h"
#include "node/ports/admin/indexes/index_orders.h"
#include "node/service/activity/report.h"
#include "ring/sites.h"

namespace coterie::admin {
namespace {

Json document() {
  return Json{{"format", 1}};
}

/// Converts a setting's value to JSON. `shown` is the value as written in a configuration file,
/// which is nearly always valid JSON. If it is not, it is returned as a JSON string.
Json value_of(const std::string& shown) {
  auto value = Json::parse(shown, nullptr, false);
  return value.is_discarded() ? Json(shown) : value;
}

Json address_of(const Address& address) {
  return address.port == 0 ? Json() : Json(address.text());
}

Json node_name_of(const NodeStatus& status, NodeId node) {
  const std::string known = status.names.name_of(to_hex(node));
  return known.empty() ? Json() : Json(known);
}

Json latency_of(const Histogram& histogram) {
  return {{"count", histogram.count()},
          {"p50_ms", activity::in_ms(histogram.at(0.5))},
          {"p99_ms", activity::in_ms(histogram.at(0.99))},
          {"greatest_ms", activity::in_ms(histogram.greatest())}};
}

const char* name(StoreState state) {
  switch (state) {
    case StoreState::healthy:
      return "healthy";
    case StoreState::read_only:
      return "read_only";
    case StoreState::stopped:
      break;
  }
  return "stopped";
}

Json clock_of(const ClockStatus& clock) {
  return {
      {"ahead_ms", activity::in_ms(clock.ahead)},
      {"clamped_by_ms", activity::in_ms(clock.clamped_by)},
      {"disputed_by_ms", clock.disputed_by ? Json(activity::in_ms(*clock.disputed_by)) : Json()},
      {"compared_with", clock.peers.size()}};
}

/// Describes the deleted and expired records that have not been purged yet, and which absent nodes
/// are holding up the purge.
Json tombstones_of(const NodeStatus& status, WallTime now) {
  Json waiting = Json::array();
  for (const auto& [node, each] : waiting_tombstones(status)) {
    const auto age = std::chrono::duration_cast<std::chrono::seconds>(now - each.since).count();
    waiting.push_back({{"node", to_hex(node)},
                       {"name", short_name(node)},
                       {"records", each.records},
                       {"waiting_s", std::max<std::int64_t>(0, age)}});
  }
  std::uint64_t differing = 0;
  for (const auto& shard : status.shards) differing += shard.purge.differing;
  return {{"waiting", std::move(waiting)}, {"differing", differing}};
}

Json scrub_report(const NodeStatus& status) {
  const auto scrub = scrub_of(status.shards);
  if (!scrub.walk) return Json();
  return {{"partitions", scrub.walk->partitions},
          {"partitions_done", scrub.walk->partitions_done},
          {"left_s", scrub.walk->left ? Json(scrub.walk->left->count()) : Json()}};
}

/// Describes this node's S3 port and its traffic. Returns null if it has none.
Json s3_port_of(const NodeStatus& status) {
  if (!status.config.s3.listen) return nullptr;
  std::uint64_t requests = 0;
  std::uint64_t failed = 0;
  for (const auto& [operation, answers] : status.files.answers) {
    requests += answers.good + answers.refused + answers.failed;
    failed += answers.failed;
  }
  return {{"address", status.config.s3.listen->text()},
          {"requests", requests},
          {"failed", failed},
          {"received_bytes", status.files.received_bytes},
          {"sent_bytes", status.files.sent_bytes},
          {"garbage_goes_early", status.files.is_hurried}};
}

/// Lists this node's TLS certificates and when they expire.
Json certificates_of(const TlsStatus& tls) {
  Json out = Json::array();
  for (const auto& [what, expires] : tls.certificates) {
    out.push_back({{"what", what}, {"expires_ms", expires.time_since_epoch().count()}});
  }
  return out;
}

Json tls_mode_of(const Config::Tls& tls) {
  if (tls.certificate.empty()) return "off";
  if (tls.mode == TlsMode::require) return "require";
  return tls.mode == TlsMode::send ? "send" : "accept";
}

Json refusals_between_nodes(const TlsStatus& tls) {
  Json out = Json::array();
  for (const auto& refusal : tls.refusals) {
    if (refusal.is_between_nodes) out.push_back(refusal.words);
  }
  return out;
}

/// Describes the parts of a node's state that only the node itself knows.
Json report_of(const NodeStatus& status, WallTime now) {
  Json shards = Json::array();
  Encryption encryption = Encryption::off;
  for (const auto& shard : status.shards) {
    if (encryption != Encryption::converting) encryption = shard.store.encryption;
    shards.push_back({{"shard", shard.shard.value},
                      {"state", name(shard.store.state)},
                      {"reason", shard.store.reason},
                      {"records", shard.store.records},
                      {"operations", shard.operations},
                      {"copies", shard.copies},
                      {"unsure_copies", shard.unsure_copies},
                      {"copies_in_doubt", shard.copies_in_doubt}});
  }
  Json out = {{"wall_ms", now.time_since_epoch().count()},
              {"run", to_hex(status.run.value)},
              {"uptime_s", std::chrono::duration_cast<std::chrono::seconds>(status.uptime).count()},
              {"memory_bytes", status.resident_bytes},
              {"disk_used_bytes", summed},
              {"large_value_bytes", summed},
              {"table_runs", summed},
              {"encryption", name(encryption)},
              {"disk_free_bytes", status.disk_free_bytes},
              {"records", summed},
              {"connections", summed},
              {"queue", summed},
              {"waiting_for_disk", summed},
              {"gets", latency_of(histogram_of(status, &Served::get_latency))},
              {"puts", latency_of(histogram_of(status, &Served::put_latency))},
              {"failed", summed},
              {"refused", summed},
              {"applies", summed},
              {"votes_lost", summed},
              {"hints_left", summed},
              {"hints_waiting", summed},
              {"read_repairs", summed},
              {"damaged_records", summed},
              {"tombstones", tombstones_of(status, now)},
              {"scrub", scrub_report(status)},
              {"local_health", status.local_health},
              {"clock", clock_of(status.clock)},
              {"certificates", certificates_of(status.tls)},
              {"tls_mode", tls_mode_of(status.config.tls)},
              {"tls_refusals", refusals_between_nodes(status.tls)},
              {"s3", s3_port_of(status)},
              {"shards", std::move(shards)}};
  out.update(sums_of(status.shards, Document::status));
  return out;
}

Json files_of(const FileStatus& files) {
  if (files.buckets == nullptr) return nullptr;
  const auto sizes_of = [](const FileStatus::Bucket& bucket) {
    return Json{{"objects", bucket.objects},
                {"bytes", bucket.bytes},
                {"unfinished_bytes", bucket.unfinished_bytes},
                {"garbage_bytes", bucket.garbage_bytes},
                {"old_versions", bucket.old_versions},
                {"old_bytes", bucket.old_bytes}};
  };
  FileStatus::Bucket total;
  std::vector<const FileStatus::Bucket*> living;
  for (const FileStatus::Bucket& bucket : *files.buckets) {
    total.objects += bucket.objects;
    total.bytes += bucket.bytes;
    total.unfinished_bytes += bucket.unfinished_bytes;
    total.garbage_bytes += bucket.garbage_bytes;
    total.old_versions += bucket.old_versions;
    total.old_bytes += bucket.old_bytes;
    if (!bucket.is_deleted) living.push_back(&bucket);
  }
  Json out = sizes_of(total);
  out["bucket_count"] = living.size();
  out["public_buckets"] = Json::array();
  for (const FileStatus::Bucket* bucket : living) {
    if (!bucket->public_by.empty()) out["public_buckets"].push_back(bucket->name);
  }
  std::ranges::stable_sort(living, std::greater(), &FileStatus::Bucket::bytes);
  living.resize(std::min(living.size(), limits::s3_buckets_shown));
  out["buckets"] = Json::array();
  for (const FileStatus::Bucket* bucket : living) {
    out["buckets"].push_back({{"name", bucket->name},
                              {"public", !bucket->public_by.empty()},
                              {"public_by", bucket->public_by},
                              {"versioning", bucket->versioning},
                              {"object_lock", bucket->has_lock},
                              {"max_bytes", bucket->max_bytes}});
    out["buckets"].back().update(sizes_of(*bucket));
  }
  out["garbage_goes_early"] = files.is_hurried;
  out["held_by_backup"] = files.is_held;
  out["trouble"] = files.trouble.empty() ? Json() : Json(files.trouble);
  return out;
}

Json feed_of(const FeedReport& feed) {
  Json readers = Json::array();
  for (const ReaderReport& reader : feed.readers) {
    const std::string advice = advice_for(feed, reader);
    readers.push_back({{"name", reader.name},
                       {"state", name(reader.state)},
                       {"lag_ms", reader.lag ? Json(reader.lag->count()) : Json()},
                       {"advice", advice.empty() ? Json() : Json(advice)},
                       {"forget_command", forget_command(feed, reader)}});
  }
  return {{"bucket", feed.bucket},
          {"keep_s", feed.keep.count()},
          {"notes", feed.notes},
          {"bytes", feed.bytes},
          {"dropped_early", feed.dropped_early},
          {"trouble", feed.trouble.empty() ? Json() : Json(feed.trouble)},
          {"readers", std::move(readers)}};
}

/// The number of partitions that each node owns.
using Owned = std::map<NodeId, std::size_t>;
Owned owned_in(const Epoch& epoch) {
  Owned out;
  for (const auto node : epoch.contents().owners) ++out[node];
  return out;
}

std::size_t owned_by(const Owned& owned, NodeId node) {
  const auto found = owned.find(node);
  return found == owned.end() ? 0 : found->second;
}

void add_site(Json& out, const Member& member) {
  if (!member.site.empty()) out["site"] = member.site;
  if (member.is_witness) out["witness"] = true;
}

Json sites_of(std::span<const Site> sites) {
  Json out = Json::array();
  for (const Site& site : sites) out.push_back({{"name", site.name}, {"copies", site.copies}});
  return out;
}

void add_site_health(Json& out, const SiteHealth& site) {
  out["nodes"] = site.nodes;
  out["nodes_alive"] = site.nodes_alive;
  out["nodes_with_bad_disk"] = site.nodes_with_bad_disk;
  out["may_fail"] = site.may_fail;
  out["local_quorums_survive"] = site.local_quorums_survive;
  out["voters_survive"] = site.voters_survive;
  out["seconds_at_risk"] = site.at_risk.count();
  out["at_risk_is_complete"] = site.is_at_risk_complete;
  out["at_risk_is_unchecked"] = site.is_unchecked;
}

/// Returns the JSON for one node: a cluster member, or a non-member known through gossip.
Json node_of(const NodeStatus& status, const PeerView& peer, const Owned& owned) {
  const auto& epoch = *status.view->epoch;
  const Member* member = epoch.member(peer.node);
  const bool is_self = peer.node == status.node;
  const SeenState state = is_self ? SeenState::alive : seen_state_of(peer);
  const bool is_heard = peer.meta.shards > 0;
  Json out = {{"id", to_hex(peer.node)},
              {"name", short_name(peer.node)},
              {"node_name", node_name_of(status, peer.node)},
              {"self", is_self},
              {"member", member != nullptr},
              {"voter", std::ranges::binary_search(epoch.voters(), peer.node)},
              {"state", name(state)},
              {"zone", member != nullptr ? member->zone : peer.meta.zone},
              {"weight", member != nullptr ? member->weight : peer.meta.weight},
              {"partitions", owned_by(owned, peer.node)},
              {"epoch", peer.epoch == EpochNumber{} ? Json() : epoch_json(peer.epoch)},
              {"addresses",
               {{"client", address_of(peer.meta.client)},
                {"peer", address_of(peer.meta.peer)},
                {"gossip", address_of(peer.gossip)},
                {"admin", address_of(peer.meta.admin)}}},
              {"shards", is_heard ? Json(peer.meta.shards) : Json()},
              {"build", is_heard ? Json(peer.meta.build) : Json()},
              {"features", is_heard ? Json(peer.meta.features) : Json()},
              {"clock_ahead_ms", is_self ? Json(0) : Json()},
              {"clock_error_ms", is_self ? Json(0) : Json()}};
  if (member != nullptr) add_site(out, *member);
  if (const CopyTrouble disk = worst_disk(peer.meta); disk != CopyTrouble::none) {
    out["disk"] = disk == CopyTrouble::failed ? "failed"
                  : disk == CopyTrouble::hung ? "hung"
                                              : "full";
  }
  const auto& clocks = status.clock.peers;
  if (const auto read = std::ranges::find(clocks, peer.node, &ClockStatus::Peer::node);
      read != clocks.end()) {
    out["clock_ahead_ms"] = activity::in_ms(read->ahead);
    out["clock_error_ms"] = activity::in_ms(read->error);
  }
  return out;
}

/// Describes this node before the first epoch, when it knows no other nodes.
Json lone_node(const NodeStatus& status) {
  const Announced doors = announced(status.config);
  return {{"id", to_hex(status.node)},
          {"name", short_name(status.node)},
          {"node_name", node_name_of(status, status.node)},
          {"self", true},
          {"member", false},
          {"voter", false},
          {"state", name(SeenState::alive)},
          {"zone", status.config.node.zone},
          {"weight", status.config.node.weight},
          {"partitions", 0},
          {"epoch", Json()},
          {"addresses",
           {{"client", address_of(doors.client)},
            {"peer", address_of(doors.peer)},
            {"gossip", address_of(doors.gossip)},
            {"admin", address_of(doors.admin)}}},
          {"shards", status.shards_total},
          {"build", status.build},
          {"features", wire::own_features},
          {"clock_ahead_ms", 0},
          {"clock_error_ms", 0}};
}

Json nodes_of(const NodeStatus& status) {
  Json nodes = Json::array();
  if (status.view == nullptr) {
    nodes.push_back(lone_node(status));
    return nodes;
  }
  const Owned owned = owned_in(*status.view->epoch);
  for (const auto& peer : status.view->peers) nodes.push_back(node_of(status, peer, owned));
  return nodes;
}

bool is_epoch_agreed(const NodeStatus& status) {
  return std::ranges::all_of(status.view->peers, [&](const PeerView& peer) {
    const bool counts =
        peer.liveness == wire::Liveness::alive && status.view->epoch->member(peer.node) != nullptr;
    const bool is_known = peer.epoch != EpochNumber{};
    return !counts || !is_known || peer.epoch == status.view->epoch->number();
  });
}

Json cluster_of(const NodeStatus& status) {
  Json out = {{"name", status.config.cluster.name}};
  if (status.view == nullptr) {
    out["id"] = Json();
    out["epoch"] = Json();
    return out;
  }
  const auto& epoch = *status.view->epoch;
  out["id"] = to_hex(epoch.cluster());
  out["epoch"] = epoch_json(epoch.number());
  out["epoch"]["hash"] = to_hex(epoch.hash());
  out["epoch_agreed"] = is_epoch_agreed(status);
  out["replicas"] = epoch.replicas();
  if (epoch.is_resizing()) out["new_replicas"] = epoch.new_replicas();
  if (!epoch.sites().empty()) out["sites"] = sites_of(epoch.sites());
  if (!epoch.contents().new_sites.empty()) out["new_sites"] = sites_of(epoch.new_sites());
  return out;
}

Json thin_of(const ThinPartitions& thin) {
  if (thin.partitions == 0) return Json();
  Json first = Json::array();
  for (const auto partition : thin.first) first.push_back(partition.value);
  Json lacking = Json::array();
  for (const auto& each : thin.lacking) {
    lacking.push_back({{"node", to_hex(each.node)},
                       {"name", short_name(each.node)},
                       {"partitions", each.partitions}});
  }
  return {{"partitions", thin.partitions},
          {"spare", thin.spare ? Json(*thin.spare) : Json()},
          {"first", std::move(first)},
          {"lacking", std::move(lacking)},
          {"resting_on", ids_of(thin.resting_on)}};
}

Json partitions_of(const Availability& now) {
  return {{"total", now.partitions},
          {"full", now.full},
          {"short", now.short_of_copies},
          {"without_quorum", now.without_quorum},
          {"refilling", now.refilling},
          {"changing", now.changing},
          {"quorum", now.quorum},
          {"thin", thin_of(now.thin)},
          {"without_votes", now.without_votes}};
}

}  // namespace

std::string status_document(const NodeStatus& status, const Verdict& verdict, WallTime now,
                            std::span<const FeedReport> feeds) {
  Json out = document();
  Json problems = Json::array();
  for (const auto& problem : verdict.problems) {
    problems.push_back({{"level", name(problem.level)},
                        {"code", problem.code},
                        {"node", problem.node.is_zero() ? Json() : Json(to_hex(problem.node))},
                        {"text", status.names.added_to(problem.text)}});
    if (!problem.bucket.empty()) problems.back()["bucket"] = problem.bucket;
  }
  out["verdict"] = {{"level", name(verdict.level)}, {"text", status.names.added_to(verdict.text)}};
  out["problems"] = std::move(problems);
  out["cluster"] = cluster_of(status);
  for (std::size_t i = 0; i < verdict.sites.size(); ++i) {
    add_site_health(out["cluster"]["sites"][i], verdict.sites[i]);
  }
  if (status.view != nullptr) {
    out["partitions"] = partitions_of(verdict.availability);
    out["may_fail"] = {{"nodes", verdict.availability.nodes_may_fail},
                       {"zones", verdict.availability.zones_may_fail}};
  } else {
    out["partitions"] = Json();
    out["may_fail"] = Json();
  }
  out["autopilot"] = status.view == nullptr ? Json() : Json::parse(autopilot_summary(status, now));
  out["files"] = files_of(status.files);
  out["feeds"] = Json::array();
  for (const FeedReport& feed : feeds) out["feeds"].push_back(feed_of(feed));
  out["nodes"] = nodes_of(status);
  for (auto& node : out["nodes"]) {
    node["report"] = node["self"].get<bool>() ? report_of(status, now) : Json();
    // A node has only its own status report. cluster-admin queries the other nodes and fills in
    // their reports and the fields below.
    node["report_error"] = Json();
    node["clock_skew_ms"] = Json();
    node["seen_by"] = Json::array();
  }
  return indented(out);
}

std::string members_document(const NodeStatus& status) {
  Json out = document();
  out["cluster"] = cluster_of(status);
  out["nodes"] = nodes_of(status);
  out["node_names"] = Json::object();
  for (const auto& [id, node] : status.names.all()) {
    if (!node.name.empty()) out["node_names"][id] = node.name;
  }
  return indented(out);
}

std::string ring_document(const NodeStatus& status, std::optional<PartitionId> partition) {
  const auto& epoch = *status.view->epoch;
  Json out = document();
  out["cluster"] = cluster_of(status);
  out["partitions_total"] = epoch.partitions();
  Json members = Json::array();
  const Owned owned = owned_in(epoch);
  for (const auto& member : epoch.members()) {
    members.push_back({{"id", to_hex(member.id)},
                       {"name", short_name(member.id)},
                       {"node_name", node_name_of(status, member.id)},
                       {"zone", member.zone},
                       {"weight", member.weight},
                       {"voter", std::ranges::binary_search(epoch.voters(), member.id)},
                       {"partitions", owned_by(owned, member.id)}});
    add_site(members.back(), member);
  }
  out["members"] = std::move(members);
  Json buckets = Json::array();
  for (const auto& bucket : epoch.buckets()) {
    if (bucket.is_system()) continue;
    Json settings = {{"id", bucket.id.value}};
    for (const auto& setting : bucket_settings()) {
      settings[std::string(setting.key)] = value_of(setting.show(bucket));
    }
    settings["w_least"] = fewest_holders(epoch.contents(), bucket);
    settings["revision_base"] = bucket.revision_base;
    settings["redis_database"] = bucket.database_number ? Json(*bucket.database_number) : Json();
    settings["redis_layout"] =
        bucket.key_layout == KeyLayout::none ? Json() : Json(name_of(bucket.key_layout));
    settings["indexes"] = Json::parse(index_definitions_text(bucket.indexes));
    buckets.push_back(std::move(settings));
  }
  out["buckets"] = std::move(buckets);
  const auto unsure = status.view->unsure_copies();
  Json partitions = Json::array();
  const std::uint32_t first = partition ? partition->value : 0;
  const std::uint32_t end = partition ? partition->value + 1 : epoch.partitions();
  for (std::uint32_t p = first; p < end; ++p) {
    const auto bounds = bounds_of(PartitionId{p}, epoch.partitions());
    const auto configuration = epoch.at(PartitionId{p});
    Json refilling = Json::array();
    Json on_bad_disks = Json::array();
    for (const auto owner : configuration.old_owners) {
      const bool is_unsure = is_marked(unsure, owner, PartitionId{p}, epoch.partitions());
      if (is_unsure) refilling.push_back(to_hex(owner));
      if (copy_health(*status.view, owner, PartitionId{p}).has_bad_disk()) {
        on_bad_disks.push_back(to_hex(owner));
      }
    }
    partitions.push_back({{"partition", p},
                          {"configuration", epoch.configuration(PartitionId{p}).value},
                          {"first_token", to_hex(bounds.first.value)},
                          {"last_token", to_hex(bounds.last.value)},
                          {"owners", ids_of(configuration.old_owners)},
                          {"refilling", std::move(refilling)},
                          {"stage", name(configuration.stage)},
                          {"new_owners", ids_of(configuration.new_owners)}});
    if (!on_bad_disks.empty()) partitions.back()["on_bad_disks"] = std::move(on_bad_disks);
  }
  out["partitions"] = std::move(partitions);
  return indented(out);
}

std::string liveness_document(const NodeStatus& status) {
  Json out = document();
  out["alive"] = true;
  out["node"] = to_hex(status.node);
  return indented(out);
}

std::string health_document(const NodeStatus& status) {
  Json out = document();
  out["ready"] = true;
  out["node"] = to_hex(status.node);
  out["epoch"] = epoch_json(status.view->epoch->number());
  return indented(out);
}

std::string config_document(const Config& config) {
  Json out = document();
  Json settings = Json::array();
  for (const auto& setting : all_settings()) {
    const auto stated = config.stated.find(setting.name().text());
    settings.push_back({{"name", old_name_of(setting.name()).text()},
                        {"value", value_of(setting.show(config))},
                        {"unit", setting.unit},
                        {"meaning", setting.meaning},
                        {"documented_name", setting.name().text()},
                        {"source", stated == config.stated.end() ? "default" : stated->second}});
  }
  out["settings"] = std::move(settings);
  Json buckets = Json::array();
  for (const auto& bucket : config.buckets) {
    if (bucket.is_system()) continue;
    Json entry = Json::object();
    for (const auto& setting : bucket_settings()) {
      entry[std::string(setting.key)] = value_of(setting.show(bucket));
    }
    buckets.push_back(std::move(entry));
  }
  out["buckets"] = std::move(buckets);
  return indented(out);
}

std::string error_document(const Error& error) {
  Json out = document();
  out["error"] = {{"code", coterie::name(error.code)}, {"message", error.message}};
  return indented(out);
}

}  // namespace coterie::admin
