#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "node/index/status.h"
#include "node/ports/admin/health/verdict.h"
#include "node/ports/admin/http/http_server.h"
#include "node/process/node.h"

/// The state and the size of indexes. Each node puts its own into its activity report.
namespace coterie::admin {

/// For each id of an index: the worst state, the lowest progress, and the sums of the counts.
using IndexTotals = std::map<std::uint64_t, index::Status>;

[[nodiscard]] bool encrypts_its_data(const NodeStatus& status);

/// Adds up this node's shards. A shard that is silent or lacks an index counts as building it.
[[nodiscard]] IndexTotals index_totals_of(const NodeStatus& status);
/// Returns these totals as a JSON list, for the node's activity report.
[[nodiscard]] std::string index_totals_text(const NodeStatus& status);

/// What the members have reported. Witnesses are left out, because they hold no data.
struct IndexSurvey {
  IndexTotals totals;  ///< a member that answers without an index counts as building it
  std::vector<NodeId> silent;
  std::vector<NodeId> encrypting;
};
[[nodiscard]] IndexSurvey survey_indexes(const Epoch& epoch, const activity::NodeReports& reports);

/// Returns the answer to GET /v1/indexes. It names only the records that `may_read` allows.
[[nodiscard]] std::string indexes_document(const Epoch& epoch, const activity::NodeReports& reports,
                                           const MayRead& may_read = {});

/// Adds a problem for each bucket with indexes that this node blocks.
void judge_indexes(const Facts& facts, std::vector<Problem>& out);

}  // namespace coterie::admin
