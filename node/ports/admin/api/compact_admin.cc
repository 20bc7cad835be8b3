#include "node/ports/admin/api/compact_admin.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "node/ports/admin/api/json.h"
#include "node/ports/admin/api/orders.h"

namespace coterie::admin {
namespace {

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
    return fail(ErrorCode::invalid_argument, "\"action\" should be compact or cancel");
  }
  return done_document(action, "shards", sum_over_shards(source, std::move(task)));
}

}  // namespace coterie::admin
