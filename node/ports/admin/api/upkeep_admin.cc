#include "node/ports/admin/api/upkeep_admin.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "base/text/base64.h"
#include "base/text/text.h"
#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/orders.h"
#include "node/transfer/anti_entropy/anti_entropy.h"
#include "storage/records/key.h"

namespace coterie::admin {
namespace {

using transfer::AntiEntropyStatus;
using transfer::HandoffStatus;
using transfer::HintKind;
using transfer::RepairAction;
using transfer::RepairCommand;
using transfer::RepairScope;
using transfer::ScrubFindings;
using transfer::ScrubPass;
using transfer::ScrubStatus;

const char* name(HintKind kind) {
  switch (kind) {
    case HintKind::strict:
      return "strict";
    case HintKind::record:
      return "record";
  }
  return "other";
}

const char* name(HandoffStatus::State state) {
  switch (state) {
    case HandoffStatus::State::counting:
      return "counting";
    case HandoffStatus::State::replaying:
      return "replaying";
    case HandoffStatus::State::away:
      return "away";
    case HandoffStatus::State::unreachable:
      return "unreachable";
    case HandoffStatus::State::refused:
      return "refused";
    case HandoffStatus::State::paused:
      break;
  }
  return "paused";
}

/// Adds one shard's handoff statistics for a target node to the totals in `all`. If any shard
/// cannot deliver its hints, `all` reports that shard's state.
void add(HandoffStatus::Target& all, const HandoffStatus::Target& of_shard) {
  all.hints += of_shard.hints;
  all.bytes += of_shard.bytes;
  all.oldest = std::min(all.oldest, of_shard.oldest);
  all.hints_a_second += of_shard.hints_a_second;
  all.bytes_a_second += of_shard.bytes_a_second;
  if (all.state != HandoffStatus::State::replaying) return;
  all.state = of_shard.state;
  all.why = of_shard.why;
}

/// Runs a task on all shards and returns the sum of the results. A shard that returns not_found
/// contributes 0. All other errors, from a shard or from `source`, are passed on.
Result<std::uint64_t> sum_over_shards(const Source& source, ShardOrder task) {
  const auto outcomes = source.on_all_shards(std::move(task));
  if (!outcomes) return std::unexpected(outcomes.error());
  std::uint64_t sum = 0;
  for (const auto& outcome : *outcomes) {
    if (!outcome && outcome.error().code != ErrorCode::not_found) {
      return std::unexpected(outcome.error());
    }
    sum += outcome.value_or(0);
  }
  return sum;
}

/// Returns the JSON answer to an order: {"format": 1, "action": ..., `what`: `count`}.
/// If `count` is an error, returns that error.
Result<std::string> done_document(const std::string& action, const std::string& what,
                                  const Result<std::uint64_t>& count) {
  if (!count) return std::unexpected(count.error());
  return indented({{"format", 1}, {"action", action}, {what, *count}});
}

/// Drops the hints for `target`. Hints that hold records stay, because they were counted towards W.
Result<std::uint64_t> cancel_hints(const Source& source, NodeId target) {
  const auto count = sum_over_shards(source, [target](Shard& shard) -> Result<std::uint64_t> {
    return shard.handoff().cancel(target);
  });
  if (!count || *count > 0) return count;
  const auto kept = sum_over_shards(source, [target](Shard& shard) -> Result<std::uint64_t> {
    return shard.handoff().counted_hints(target);
  });
  if (!kept || *kept == 0) return kept;
  return fail(
      ErrorCode::refused,
      std::to_string(*kept) +
          " hints cannot be dropped, because they hold acknowledged writes that too few owners "
          "have; start the owners that are away, and the node sends them these writes");
}

Json wall_of(const std::optional<WallTime>& time) {
  return time ? Json(time->time_since_epoch().count()) : Json();
}

/// Adds one shard's progress on a repair command to the total in `all`. A shard that has no work
/// for the latest command may still report an older one. So if the two start times are more than a
/// second apart, they are treated as different commands and only the newer one is kept.
void add(std::optional<RepairCommand>& all, const RepairCommand& of_shard) {
  if (!all || of_shard.began > all->began + std::chrono::seconds(1)) {
    all = of_shard;
    return;
  }
  if (of_shard.began + std::chrono::seconds(1) < all->began) return;
  all->began = std::min(all->began, of_shard.began);
  all->ended = all->ended && of_shard.ended ? std::optional(std::max(*all->ended, *of_shard.ended))
                                            : std::nullopt;
  all->is_cancelled = all->is_cancelled || of_shard.is_cancelled;
  all->partitions += of_shard.partitions;
  all->partitions_done += of_shard.partitions_done;
  all->partitions_failed += of_shard.partitions_failed;
  if (!of_shard.last_failure.empty()) all->last_failure = of_shard.last_failure;
  all->differing += of_shard.differing;
  all->repaired += of_shard.repaired;
  all->failed_keys += of_shard.failed_keys;
  all->bytes += of_shard.bytes;
  if (!of_shard.ended && of_shard.left) {
    all->left = std::max(all->left.value_or(std::chrono::seconds(0)), *of_shard.left);
  }
  all->keys.insert(all->keys.end(), of_shard.keys.begin(), of_shard.keys.end());
}

Json key_of(const transfer::DifferingKey& key, const Epoch* epoch, const MayRead& may_read) {
  Json out = {{"partition", key.partition.value}, {"other", to_hex(key.other)}};
  const auto parts = decode_key(key.key);
  if (!parts) return out;
  const auto* bucket = epoch == nullptr ? nullptr : epoch->bucket(parts->bucket);
  out["bucket"] = bucket == nullptr ? Json() : Json(bucket->name);
  if (!may_read || !may_read(bucket == nullptr ? "" : bucket->name, parts->partition_key))
    return out;
  out["key"] = std::string(parts->partition_key);
  out["key_base64"] = to_base64(parts->partition_key);
  out["sort_key"] = std::string(parts->sort_key);
  out["sort_key_base64"] = to_base64(parts->sort_key);
  return out;
}

Json command_of(const RepairCommand& command, const Epoch* epoch, const MayRead& may_read) {
  Json keys = Json::array();
  for (const auto& key : command.keys) keys.push_back(key_of(key, epoch, may_read));
  return {{"action", command.action == RepairAction::verify ? "verify" : "repair"},
          {"began_ms", wall_of(command.began)},
          {"ended_ms", wall_of(command.ended)},
          {"cancelled", command.is_cancelled},
          {"partitions", command.partitions},
          {"partitions_done", command.partitions_done},
          {"partitions_failed", command.partitions_failed},
          {"last_failure", command.last_failure},
          {"differing", command.differing},
          {"repaired", command.repaired},
          {"failed", command.failed_keys},
          {"bytes", command.bytes},
          {"left_s", command.left ? Json(command.left->count()) : Json()},
          {"keys", std::move(keys)}};
}

Result<RepairScope> scope_of(const Order& order, const Epoch& epoch) {
  const auto count =
      order.contains("member") + order.contains("partition") + order.contains("bucket");
  if (count > 1) {
    return wrong_order("name only one of member, partition and bucket");
  }
  if (order.contains("member")) {
    const auto node = node_in(order, "member");
    if (!node) return std::unexpected(node.error());
    if (epoch.member(*node) != nullptr) return *node;
    return wrong_order("the cluster has no such member");
  }
  if (order.contains("partition")) {
    const auto number = whole_number<std::uint32_t>(field(order, "partition"));
    if (number && *number < epoch.partitions()) return PartitionId{*number};
    return wrong_order("partition should be a number from 0 to " +
                       std::to_string(epoch.partitions() - 1));
  }
  if (order.contains("bucket")) {
    const std::string name = field(order, "bucket");
    if (const auto* bucket = epoch.bucket(name)) return bucket->id;
    return fail(ErrorCode::unknown_bucket, "there is no bucket \"" + name + "\"");
  }
  return RepairScope{};
}

/// Returns the shard task for an operator's order to accept data loss. The task affects only this
/// node's copies.
Result<ShardOrder> accepting(const NodeStatus& status, const Order& order) {
  const auto scope = scope_of(order, *status.view->epoch);
  if (!scope) return std::unexpected(scope.error());
  const auto* member = std::get_if<NodeId>(&*scope);
  const auto* partition = std::get_if<PartitionId>(&*scope);
  if (member == nullptr && partition == nullptr) {
    return wrong_order("name the member or the partition whose lost data you accept");
  }
  const bool is_other = member != nullptr && *member != status.node;
  const auto only = partition == nullptr ? std::nullopt : std::optional(*partition);
  return [is_other, only](Shard& shard) -> Result<std::uint64_t> {
    if (is_other) return 0;
    return shard.anti_entropy().accept_loss(only);
  };
}

void add(std::optional<ScrubStatus::Walk>& all, const ScrubStatus::Walk& more) {
  if (!all) {
    all = more;
    return;
  }
  all->began = std::min(all->began, more.began);
  all->partitions += more.partitions;
  all->partitions_done += more.partitions_done;
  add(all->found, more.found);
  if (more.left) all->left = std::max(all->left.value_or(std::chrono::seconds(0)), *more.left);
}

void add(std::optional<ScrubPass>& all, const ScrubPass& more) {
  if (!all) {
    all = more;
    return;
  }
  all->began = std::min(all->began, more.began);
  all->ended = std::max(all->ended, more.ended);
  add(all->found, more.found);
}

void put(Json& out, const ScrubFindings& found) {
  out["records"] = found.records;
  out["bytes"] = found.bytes;
  out["damaged"] = found.damaged;
  out["leaves_wrong"] = found.leaves_wrong;
  out["leaves_busy"] = found.leaves_busy;
  out["unreadable"] = found.unreadable;
}

const char* compaction_state(const NodeStatus& status) {
  using State = Compaction::State;
  const auto has = [&status](State state) {
    return std::ranges::any_of(status.shards, [state](const ShardStatus& shard) {
      return shard.store.compaction.state == state;
    });
  };
  if (has(State::waiting) || has(State::running)) return "running";
  if (has(State::failed)) return "failed";
  return has(State::done) ? "done" : "none";
}

}  // namespace

HandoffStatus handoff_of(const std::vector<ShardStatus>& shards) {
  HandoffStatus out;
  std::map<std::pair<NodeId, HintKind>, HandoffStatus::Target> targets;
  for (const auto& shard : shards) {
    const auto& of_shard = shard.handoff;
    out.is_paused = out.is_paused || of_shard.is_paused;
    out.marked_partitions += of_shard.marked_partitions;
    out.marked_since = std::min(out.marked_since, of_shard.marked_since);
    for (const auto& target : of_shard.targets) {
      const auto [at, is_new] = targets.try_emplace({target.target, target.kind}, target);
      if (!is_new) add(at->second, target);
    }
  }
  for (auto& [which, target] : targets) out.targets.push_back(std::move(target));
  return out;
}

std::string handoff_document(const NodeStatus& status, WallTime now) {
  const auto handoff = handoff_of(status.shards);
  Json out = node_document(status.node);
  out["paused"] = handoff.is_paused;
  out["silent_shards"] =
      std::max<std::size_t>(status.shards_total, status.shards.size()) - status.shards.size();
  out["targets"] = Json::array();
  for (const auto& target : handoff.targets) {
    const auto age = std::chrono::duration_cast<std::chrono::seconds>(now - target.oldest);
    out["targets"].push_back({{"target", to_hex(target.target)},
                              {"name", short_name(target.target)},
                              {"kind", name(target.kind)},
                              {"hints", target.hints},
                              {"bytes", target.bytes},
                              {"oldest_s", std::max<std::int64_t>(0, age.count())},
                              {"state", name(target.state)},
                              {"why", target.why},
                              {"hints_a_second", target.hints_a_second},
                              {"bytes_a_second", target.bytes_a_second}});
  }
  out.update(sums_of(status.shards, Document::handoff));
  return indented(out);
}

Result<std::string> act_on_handoff(const HttpRequest& request, const Source& source) {
  const auto order = read_order(request);
  if (!order) return std::unexpected(order.error());
  const std::string action = field(*order, "action");
  if (action == "cancel") {
    const auto target = node_in(*order, "target");
    if (!target) return std::unexpected(target.error());
    return done_document(action, "hints", cancel_hints(source, *target));
  }
  if (action != "pause" && action != "resume") {
    return wrong_order("\"action\" should be pause, resume or cancel");
  }
  const auto task = [pauses = action == "pause"](Shard& shard) -> Result<std::uint64_t> {
    pauses ? shard.handoff().pause() : shard.handoff().resume();
    return 0;
  };
  return done_document(action, "hints", sum_over_shards(source, task));
}

AntiEntropyStatus anti_entropy_of(const std::vector<ShardStatus>& shards) {
  AntiEntropyStatus out;
  for (const auto& shard : shards) {
    const auto& of_shard = shard.anti_entropy;
    out.is_enabled = out.is_enabled || of_shard.is_enabled;
    out.is_paused = out.is_paused || of_shard.is_paused;
    if (!out.running) out.running = of_shard.running;
    if (of_shard.command) add(out.command, *of_shard.command);
    out.verified.insert(of_shard.verified.begin(), of_shard.verified.end());
    out.refilling.insert(out.refilling.end(), of_shard.refilling.begin(), of_shard.refilling.end());
  }
  std::ranges::sort(out.refilling);
  return out;
}

std::string repair_document(const NodeStatus& status, WallTime now, const MayRead& may_read) {
  const auto repair = anti_entropy_of(status.shards);
  const Epoch* epoch = status.view == nullptr ? nullptr : status.view->epoch.get();
  Json out = node_document(status.node);
  out["enabled"] = repair.is_enabled;
  out["paused"] = repair.is_paused;
  out["running"] = Json();
  if (repair.running) {
    out["running"] = {{"reason", transfer::name(repair.running->reason)},
                      {"other", to_hex(repair.running->other)},
                      {"partitions", repair.running->partitions},
                      {"partitions_done", repair.running->partitions_done}};
  }
  out["command"] = repair.command ? command_of(*repair.command, epoch, may_read) : Json();
  std::optional<WallTime> oldest;
  for (const auto& [partition, through] : repair.verified) {
    oldest = oldest ? std::min(*oldest, through) : through;
  }
  out["verified"] = {{"partitions", repair.verified.size()},
                     {"oldest_ms", wall_of(oldest)},
                     {"now_ms", wall_of(now)}};
  out["refilling"] = Json::array();
  for (const auto partition : repair.refilling) out["refilling"].push_back(partition.value);
  out.update(sums_of(status.shards, Document::repair));
  return indented(out);
}

Result<std::string> act_on_repair(const NodeStatus& status, const HttpRequest& request,
                                  const Source& source) {
  const auto order = read_order(request);
  if (!order) return std::unexpected(order.error());
  const std::string action = field(*order, "action");
  ShardOrder task;
  if (action == "repair" || action == "verify") {
    const auto scope = scope_of(*order, *status.view->epoch);
    if (!scope) return std::unexpected(scope.error());
    const auto what = action == "verify" ? RepairAction::verify : RepairAction::repair;
    task = [scope = *scope, what](Shard& shard) -> Result<std::uint64_t> {
      return shard.anti_entropy().start(scope, what);
    };
  } else if (action == "accept_loss") {
    auto accepted = accepting(status, *order);
    if (!accepted) return std::unexpected(accepted.error());
    task = *std::move(accepted);
  } else if (action == "cancel") {
    task = [](Shard& shard) -> Result<std::uint64_t> {
      return shard.anti_entropy().cancel() ? 1 : 0;
    };
  } else if (action == "pause" || action == "resume") {
    task = [pauses = action == "pause"](Shard& shard) -> Result<std::uint64_t> {
      pauses ? shard.anti_entropy().pause() : shard.anti_entropy().resume();
      return 0;
    };
  } else {
    return wrong_order("\"action\" should be repair, verify, accept_loss, cancel, pause or resume");
  }
  return done_document(action, "partitions", sum_over_shards(source, std::move(task)));
}

ScrubStatus scrub_of(const std::vector<ShardStatus>& shards) {
  ScrubStatus out;
  for (const auto& shard : shards) {
    const auto& of_shard = shard.scrub;
    out.is_enabled = out.is_enabled || of_shard.is_enabled;
    if (of_shard.walk) add(out.walk, *of_shard.walk);
    if (of_shard.last) add(out.last, *of_shard.last);
    if (!of_shard.last_trouble.empty()) out.last_trouble = of_shard.last_trouble;
  }
  return out;
}

std::string scrub_document(const NodeStatus& status, WallTime now) {
  const auto scrub = scrub_of(status.shards);
  Json out = node_document(status.node);
  out["enabled"] = scrub.is_enabled;
  out["now_ms"] = wall_of(now);
  out["walk"] = Json();
  if (scrub.walk) {
    Json& walk = out["walk"] = {{"began_ms", wall_of(scrub.walk->began)},
                                {"partitions", scrub.walk->partitions},
                                {"partitions_done", scrub.walk->partitions_done}};
    put(walk, scrub.walk->found);
    walk["left_s"] = scrub.walk->left ? Json(scrub.walk->left->count()) : Json();
  }
  out["last"] = Json();
  if (scrub.last) {
    Json& last = out["last"] = {{"began_ms", wall_of(scrub.last->began)},
                                {"ended_ms", wall_of(scrub.last->ended)}};
    put(last, scrub.last->found);
  }
  out.update(sums_of(status.shards, Document::scrub));
  out["last_trouble"] = scrub.last_trouble;
  return indented(out);
}

Result<std::string> act_on_scrub(const HttpRequest& request, const Source& source) {
  const auto order = read_order(request);
  if (!order) return std::unexpected(order.error());
  const std::string action = field(*order, "action");
  ShardOrder task;
  if (action == "scrub") {
    // If a scrub is already running, no new one is needed.
    task = [](Shard& shard) -> Result<std::uint64_t> {
      (void)shard.scrub().start();
      return 1;
    };
  } else if (action == "cancel") {
    task = [](Shard& shard) -> Result<std::uint64_t> { return shard.scrub().cancel() ? 1 : 0; };
  } else {
    return wrong_order("\"action\" should be scrub or cancel");
  }
  return done_document(action, "shards", sum_over_shards(source, std::move(task)));
}

std::string compact_document(const NodeStatus& status) {
  Compaction all;
  for (const auto& shard : status.shards) {
    const Compaction& own = shard.store.compaction;
    all.progress += own.progress / static_cast<double>(status.shards.size());
    all.bytes_before += own.bytes_before;
    all.bytes_after += own.bytes_after;
    if (own.failure.empty() || !all.failure.empty()) continue;
    all.failure = "shard " + std::to_string(shard.shard.value) + ": " + own.failure;
  }
  Json out = {{"format", 1},
              {"node", to_hex(status.node)},
              {"name", short_name(status.node)},
              {"run", to_hex(status.run.value)},
              {"shards", status.shards_total},
              {"shards_answering", status.shards.size()},
              {"file_bytes", summed},
              {"reclaimable_bytes", summed},
              {"flushed_bytes", summed},
              {"state", compaction_state(status)},
              {"progress", all.progress},
              {"bytes_before", all.bytes_before},
              {"bytes_after", all.bytes_after},
              {"failure", all.failure}};
  out.update(sums_of(status.shards, Document::compact));
  return indented(out);
}

Result<std::string> act_on_compact(const HttpRequest& request, const Source& source) {
  const auto order = read_order(request);
  if (!order) return std::unexpected(order.error());
  const std::string action = field(*order, "action");
  ShardOrder task;
  if (action == "compact") {
    task = [turn = std::make_shared<std::atomic<bool>>()](Shard& shard) -> Result<std::uint64_t> {
      shard.store().compact(turn);
      return 1;
    };
  } else if (action == "cancel") {
    task = [](Shard& shard) -> Result<std::uint64_t> {
      return shard.store().cancel_compaction() ? 1 : 0;
    };
  } else {
    return wrong_order("\"action\" should be compact or cancel");
  }
  return done_document(action, "shards", sum_over_shards(source, std::move(task)));
}

}  // namespace coterie::admin
