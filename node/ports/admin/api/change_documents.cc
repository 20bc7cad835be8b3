#include "node/ports/admin/api/change_documents.h"

#include <algorithm>
#include <map>
#include <utility>
#include <variant>
#include <vector>

#include "node/ports/admin/api/json.h"
#include "node/ports/admin/health/verdict.h"
#include "ring/sites.h"
#include "ring/tilts.h"
#include "ring/transition/entries.h"

namespace coterie::admin {
namespace {

Json stream_of(const transfer::StreamStatus& stream) {
  const bool has_source = !stream.source.is_zero();
  return {{"partition", stream.partition.value},
          {"change", stream.change},
          {"phase", transfer::name(stream.phase)},
          {"source", has_source ? Json(to_hex(stream.source)) : Json()},
          {"why", stream.why},
          {"starting", stream.is_starting},
          {"records", stream.records},
          {"records_total", stream.records_total},
          {"bytes", stream.bytes},
          {"bytes_total", stream.bytes_total ? Json(*stream.bytes_total) : Json()},
          {"bytes_a_second", stream.bytes_a_second},
          {"left_s", stream.left ? Json(stream.left->count()) : Json()}};
}

/// Returns what bounds the streams of most shards, or null if none is running.
Json bound_of(const NodeStatus& status) {
  std::map<transfer::StreamBound, std::size_t> shards;
  for (const auto& shard : status.shards) {
    if (shard.streams.bound) ++shards[*shard.streams.bound];
  }
  if (shards.empty()) return {};
  const auto count = [](const auto& entry) { return entry.second; };
  return transfer::name(std::ranges::max_element(shards, {}, count)->first);
}

Json changes_json(const std::vector<ChangeProgress>& changes) {
  Json out = Json::array();
  for (const auto& change : changes) {
    out.push_back({{"change", change.change},
                   {"stage", name(change.stage)},
                   {"paused", change.is_paused},
                   {"partitions", change.partitions},
                   {"ready", change.ready},
                   {"missing", change.missing}});
  }
  return out;
}

const char* kind_of(const plan::StagedChange& change) {
  struct Kind {
    const char* operator()(const plan::Join&) const { return "join"; }
    const char* operator()(const plan::Replace&) const { return "replace"; }
    const char* operator()(const plan::Weigh&) const { return "weight"; }
    const char* operator()(const plan::Rezone&) const { return "zone"; }
    const char* operator()(const plan::Leave&) const { return "leave"; }
    const char* operator()(const plan::Remove&) const { return "remove"; }
    const char* operator()(const plan::Replicas&) const { return "replicas"; }
    const char* operator()(const plan::Resite&) const { return "site"; }
    const char* operator()(const plan::Balance&) const { return "balance"; }
  };
  return std::visit(Kind{}, change);
}

Json staged_of(const std::vector<plan::StagedChange>& staged) {
  Json out = Json::array();
  for (const auto& change : staged) {
    out.push_back({{"what", kind_of(change)},
                   {"nodes", ids_of(plan::nodes_of(change))},
                   {"words", plan::words(change)}});
    if (const auto* join = std::get_if<plan::Join>(&change)) {
      out.back()["address"] = join->member.address;
    } else if (const auto* replace = std::get_if<plan::Replace>(&change)) {
      out.back()["address"] = replace->by.address;
    }
  }
  return out;
}

Json nodes_of(const plan::PlanReport& report) {
  Json out = Json::array();
  for (const auto& node : report.nodes) {
    Json entry = node_json(node.node);
    entry["zone"] = node.zone;
    if (!node.site.empty()) entry["site"] = node.site;
    if (node.is_witness) entry["witness"] = true;
    entry["partitions_before"] = node.partitions_before;
    entry["partitions_after"] = node.partitions_after;
    entry["gained"] = node.gained;
    entry["lost"] = node.lost;
    entry["share_before"] = node.share_before;
    entry["share_after"] = node.share_after;
    entry["fair_before"] = node.fair_before;
    entry["fair_after"] = node.fair_after;
    entry["bytes_needed"] = node.needs.bytes();
    entry["bytes_for_log"] = node.needs.log_bytes;
    entry["bytes_to_spare"] = node.needs.spare_bytes;
    entry["bytes_free"] = node.bytes_free ? Json(*node.bytes_free) : Json();
    entry["bytes_held"] = node.bytes_held ? Json(*node.bytes_held) : Json();
    entry["has_room"] = node.has_room();
    out.push_back(std::move(entry));
  }
  return out;
}

Json pairs_of(const plan::PlanReport& report) {
  Json out = Json::array();
  for (const auto& pair : report.pairs) {
    out.push_back({{"source", to_hex(pair.source)},
                   {"new_owner", to_hex(pair.new_owner)},
                   {"partitions", pair.partitions},
                   {"bytes", pair.bytes}});
  }
  return out;
}

Json steps_of(const plan::PlanReport& report, bool has_sites) {
  Json out = Json::array();
  for (const auto& step : report.steps) {
    out.push_back({{"step", plan::name(step.step)},
                   {"holds", step.holds()},
                   {"may_fail", step.may_fail},
                   {"without_writes", step.without_writes},
                   {"without_reads", step.without_reads},
                   {"not_met", step.not_met}});
    if (has_sites) out.back()["sites_that_may_fail"] = step.sites_that_may_fail;
  }
  return out;
}

Json may_fail_of(const plan::Tolerance& tolerance) {
  return {{"nodes", tolerance.nodes}, {"zones", tolerance.zones}};
}

/// Describes how a resize changes N, R and W. Returns null if `next` contains no resize.
Json resize_of(const Epoch& next) {
  if (!next.is_resizing()) return {};
  Json buckets = Json::array();
  for (const Bucket& bucket : next.buckets()) {
    if (bucket.has_site_quorums()) continue;
    const Bucket after = transition::among_new(next, bucket);
    buckets.push_back({{"name", bucket.name},
                       {"r_before", bucket.r},
                       {"w_before", bucket.w},
                       {"r_after", after.r},
                       {"w_after", after.w}});
  }
  Json out = {{"replicas_before", next.replicas()},
              {"replicas_after", next.new_replicas()},
              {"buckets", std::move(buckets)}};
  if (!next.sites().empty()) out["sites_before"] = text_of(next.sites());
  if (!next.new_sites().empty()) out["sites_after"] = text_of(next.new_sites());
  return out;
}

Json plan_of(const plan::Plan& plan, const plan::PlanReport& report) {
  const bool has_sites = !plan.next.new_sites().empty();
  Json out = {{"hash", to_hex(plan.hash)},
              {"partitions", plan.next.partitions()},
              {"changing", report.changing},
              {"reordered", report.reordered},
              {"bytes", report.bytes},
              {"seconds", report.seconds ? Json(*report.seconds) : Json()},
              {"seconds_least", report.seconds_least ? Json(*report.seconds_least) : Json()},
              {"seconds_most", report.seconds_most ? Json(*report.seconds_most) : Json()},
              {"skew_before", report.fullest_before.load},
              {"skew_after", report.fullest_after.load},
              {"fullest_before", to_hex(report.fullest_before.node)},
              {"fullest_after", to_hex(report.fullest_after.node)},
              {"zones_violated_before", report.zones_violated_before},
              {"zones_violated_after", report.zones_violated_after},
              {"without_source", report.without_source},
              {"left_for_later", plan.left_for_later},
              {"leaving", ids_of(plan.leaving)},
              {"removed", ids_of(plan.removed)},
              {"nodes", nodes_of(report)},
              {"pairs", pairs_of(report)},
              {"steps", steps_of(report, has_sites)},
              {"resize", resize_of(plan.next)},
              {"one_copy", one_copy(plan.next)},
              {"may_fail_before", may_fail_of(report.may_fail_before)},
              {"may_fail_after", may_fail_of(report.may_fail_after)},
              {"warnings", report.warnings},
              {"problems", report.problems},
              {"why_never", report.why_never}};
  if (has_sites) out["bytes_between_sites"] = report.bytes_between_sites;
  return out;
}

}  // namespace

const char* name(Stage stage) {
  switch (stage) {
    case Stage::stable:
      return "stable";
    case Stage::open:
      return "open";
    case Stage::cut_over:
      return "cut_over";
    case Stage::aborting:
      break;
  }
  return "aborting";
}

std::string changes_document(NodeId self, const topology::Answer& answer,
                             const std::string& balancing) {
  Json out = node_document(self);
  out["epoch"] = epoch_json(answer.epoch->number());
  out["staged"] = staged_of(answer.staged);
  out["plan"] = answer.plan ? plan_of(*answer.plan, answer.report) : Json();
  if (answer.plan) {
    out["plan"]["tilted_before"] = is_tilted(answer.epoch->members());
    out["plan"]["tilted_after"] = is_tilted(answer.plan->members);
  }
  out["balancing"] = Json::parse(balancing);
  out["why_no_plan"] = answer.why_no_plan;
  out["dropped"] = answer.dropped;
  out["changes"] = changes_json(answer.changes);
  const auto rate = [](std::uint64_t bytes) { return bytes == 0 ? Json() : Json(bytes); };
  const Rates& rates = answer.epoch->contents().rates;
  out["rates"] = {{"streams", rate(rates.stream_bytes)}, {"repairs", rate(rates.repair_bytes)}};
  out["begun"] = answer.begun ? Json(*answer.begun) : Json();
  if (answer.unconfirmed) {
    out["unconfirmed"] = Json::array();
    for (const NodeId node : *answer.unconfirmed) out["unconfirmed"].push_back(to_hex(node));
  }
  return indented(out);
}

std::string transfers_document(const NodeStatus& status) {
  std::vector<transfer::StreamStatus> streams;
  for (const auto& shard : status.shards) {
    streams.insert(streams.end(), shard.streams.streams.begin(), shard.streams.streams.end());
  }
  std::ranges::sort(streams, {}, &transfer::StreamStatus::partition);
  Json out = node_document(status.node);
  out["epoch"] = status.view == nullptr ? Json() : epoch_json(status.view->epoch->number());
  out["changes"] = changes_json(status.changes);
  out["bound_by"] = bound_of(status);
  out["streams"] = Json::array();
  for (const auto& stream : streams) out["streams"].push_back(stream_of(stream));
  out.update(sums_of(status.shards, Document::transfers));
  return indented(out);
}

}  // namespace coterie::admin
