#include "node/ports/admin/api/handoff_admin.h"

#include <algorithm>
#include <map>
#include <utility>

#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/orders.h"

namespace coterie::admin {
namespace {

using transfer::HandoffStatus;
using transfer::HintKind;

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

namespace {

/// Drops the hints for `target`. Hints that hold records stay, because they were counted towards W.
Result<std::uint64_t> cancel(const Source& source, NodeId target) {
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

}  // namespace

Result<std::string> act_on_handoff(const HttpRequest& request, const Source& source) {
  const auto order = read_order(request);
  if (!order) return std::unexpected(order.error());
  const std::string action = field(*order, "action");
  ShardOrder task;
  if (action == "pause") {
    task = [](Shard& shard) -> Result<std::uint64_t> {
      shard.handoff().pause();
      return 0;
    };
  } else if (action == "resume") {
    task = [](Shard& shard) -> Result<std::uint64_t> {
      shard.handoff().resume();
      return 0;
    };
  } else if (action == "cancel") {
    const auto target = node_in(*order, "target");
    if (!target) return std::unexpected(target.error());
    return done_document(action, "hints", cancel(source, *target));
  } else {
    return fail(ErrorCode::invalid_argument, "\"action\" should be pause, resume or cancel");
  }
  return done_document(action, "hints", sum_over_shards(source, std::move(task)));
}

}  // namespace coterie::admin
