#pragma once

#include <cstdint>
#include <vector>

#include "node/index/status.h"
#include "node/ports/admin/api/json.h"
#include "ring/bucket.h"

/// The counts and the examples of an index as JSON, in activity reports and in /v1/indexes.
namespace coterie::admin {

/// Adds the counts of one of `copies` copies to `row`.
void add_index_counts(Json& row, const index::Counts& counts, std::int64_t copies);
void add_index_examples(Json& row, const Bucket& bucket,
                        const std::vector<index::Example>& examples);

/// These two take the rows of older nodes, too. They throw if a row has another form.
[[nodiscard]] index::Counts read_index_counts(const nlohmann::json& row);
[[nodiscard]] std::vector<index::Example> read_index_examples(const nlohmann::json& row);

}  // namespace coterie::admin
