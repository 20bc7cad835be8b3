#include "node/ports/admin/indexes/index_reports.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include "node/ports/admin/api/json.h"
#include "node/ports/admin/indexes/index_figures.h"
#include "node/ports/admin/indexes/index_orders.h"

namespace coterie::admin {
namespace {

using IndexState = index::Status::State;

struct IndexStateName {
  IndexState state;
  std::string_view text;
};
/// The states, from the best to the worst.
constexpr std::array<IndexStateName, 5> index_states = {{{IndexState::ready, "ready"},
                                                         {IndexState::overfull, "overfull"},
                                                         {IndexState::building, "building"},
                                                         {IndexState::blocked, "blocked"},
                                                         {IndexState::dropping, "dropping"}}};

const IndexStateName* index_state_row(IndexState state) {
  return &*std::ranges::find(index_states, state, &IndexStateName::state);
}

/// Adds up the lists of several shards, or of several nodes.
IndexTotals sum_of_index_lists(const std::vector<std::vector<index::Status>>& lists) {
  IndexTotals out;
  std::map<std::uint64_t, std::size_t> seen;
  for (const auto& list : lists) {
    for (const index::Status& part : list) {
      ++seen[part.id];
      const auto [place, is_first] = out.try_emplace(part.id, part);
      if (is_first) continue;
      index::Status& sum = place->second;
      sum.state = std::max(index_state_row(sum.state), index_state_row(part.state))->state;
      sum.progress = std::min(sum.progress, part.progress);
      sum.counts += part.counts;
      sum.is_outdated = sum.is_outdated || part.is_outdated;
      for (const index::Example& example : part.examples) index::add_example(sum.examples, example);
    }
  }
  for (auto& [id, sum] : out) {
    if (seen[id] >= lists.size()) continue;
    if (sum.state == IndexState::ready || sum.state == IndexState::overfull)
      sum.state = IndexState::building;
    sum.progress = 0;
  }
  return out;
}

struct MemberIndexes {
  std::vector<index::Status> list;
  bool encrypts = false;
  bool is_silent = false;
};

/// Reads a member's activity report. Older builds say nothing about indexes in it.
std::optional<MemberIndexes> read_member_indexes(const std::string& text) {
  try {
    const auto report = nlohmann::json::parse(text);
    MemberIndexes out;
    out.encrypts = report.value("encrypts", false);
    if (!report.contains("indexes")) return out;
    out.is_silent = report.at("indexes").is_null();
    for (const auto& each : report.at("indexes")) {
      const auto row = std::ranges::find(index_states, each.at("state").get<std::string>(),
                                         &IndexStateName::text);
      out.list.push_back({.bucket = BucketId{each.at("bucket_id").get<std::uint32_t>()},
                          .id = each.at("id").get<std::uint64_t>(),
                          .state = row == index_states.end() ? IndexState::building : row->state,
                          .progress = each.at("progress").get<double>(),
                          .counts = read_index_counts(each),
                          .examples = read_index_examples(each),
                          .is_outdated = each.value("outdated", true)});
    }
    return out;
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

/// Adds the state, the progress and the counts of one of `copies` copies to `row`.
Json with_index_figures(Json row, const index::Status& sum, std::int64_t copies) {
  row["state"] = index_state_row(sum.state)->text;
  row["progress"] = sum.progress;
  row["outdated"] = sum.is_outdated;
  add_index_counts(row, sum.counts, copies);
  return row;
}

}  // namespace

bool encrypts_its_data(const NodeStatus& status) {
  return !status.config.storage.key_file.empty();
}

IndexTotals index_totals_of(const NodeStatus& status) {
  std::vector<std::vector<index::Status>> lists;
  for (const ShardStatus& shard : status.shards) lists.push_back(shard.indexes);
  lists.resize(std::max(lists.size(), status.shards_total));
  return sum_of_index_lists(lists);
}

std::string index_totals_text(const NodeStatus& status) {
  const auto has_failed = [](const ShardStatus& shard) {
    return shard.store.state == StoreState::stopped;
  };
  // Such a node builds nothing, so nobody should wait for it.
  if (status.shards.empty() || std::ranges::any_of(status.shards, has_failed)) return "null";
  Json out = Json::array();
  for (const auto& [id, sum] : index_totals_of(status)) {
    out.push_back(with_index_figures({{"id", id}, {"bucket_id", sum.bucket.value}}, sum, 1));
    const Bucket* bucket =
        status.view == nullptr ? nullptr : status.view->epoch->bucket(sum.bucket);
    if (bucket != nullptr) add_index_examples(out.back(), *bucket, sum.examples);
  }
  return out.dump();
}

IndexSurvey survey_indexes(const Epoch& epoch, const activity::NodeReports& reports) {
  IndexSurvey out;
  std::vector<std::vector<index::Status>> lists;
  for (const Member& member : epoch.members()) {
    if (member.is_witness) continue;
    const auto found = reports.find(member.id);
    std::optional<MemberIndexes> theirs;
    if (found != reports.end() && found->second) theirs = read_member_indexes(*found->second);
    if (theirs && theirs->encrypts) out.encrypting.push_back(member.id);
    if (!theirs || theirs->is_silent) {
      out.silent.push_back(member.id);
      continue;
    }
    lists.push_back(std::move(theirs->list));
  }
  out.totals = sum_of_index_lists(lists);
  return out;
}

std::string indexes_document(const Epoch& epoch, const activity::NodeReports& reports,
                             const MayRead& may_read) {
  IndexSurvey survey = survey_indexes(epoch, reports);
  const std::int64_t copies = epoch.replicas();
  Json rows = Json::array();
  for (const Bucket& bucket : epoch.buckets()) {
    const Json definitions = Json::parse(index_definitions_text(bucket.indexes));
    for (std::size_t i = 0; i < bucket.indexes.size(); ++i) {
      const Index& definition = bucket.indexes[i];
      index::Status sum = survey.totals[definition.id];
      survey.totals.erase(definition.id);
      // A member may not know yet that the operator has allowed readable terms.
      if (sum.state == IndexState::blocked && definition.form != TermForm::plain) {
        sum.state = IndexState::building;
      }
      Json row = {{"bucket", bucket.name}};
      row.update(definitions.at(i));
      row = with_index_figures(std::move(row), sum, copies);
      row["exact"] = definition.has_exact_entries;
      Json& fields = row["field_values"];
      fields.erase(fields.begin() + std::ssize(definition.fields), fields.end());
      std::erase_if(sum.examples, [&](const index::Example& example) {
        return !may_read || !may_read(bucket.name, example.partition_key);
      });
      add_index_examples(row, bucket, sum.examples);
      rows.push_back(std::move(row));
    }
  }
  // The epoch no longer has the definition of a dropped index.
  for (const auto& [id, sum] : survey.totals) {
    if (sum.state != IndexState::dropping) continue;
    const Bucket* bucket = epoch.bucket(sum.bucket);
    const Json row = {{"bucket", bucket == nullptr ? std::string() : bucket->name},
                      {"name", ""},
                      {"fields", Json::array()},
                      {"terms", ""}};
    rows.push_back(with_index_figures(row, sum, copies));
  }
  return indented({{"format", 1}, {"indexes", std::move(rows)}, {"silent", ids_of(survey.silent)}});
}

void judge_indexes(const Facts& facts, std::vector<Problem>& out) {
  for (const Bucket& bucket : facts.epoch->buckets()) {
    std::string blocked;
    for (const Index& each : bucket.indexes) {
      if (each.form != TermForm::plain || !facts.blocked_indexes.contains(each.id)) continue;
      blocked += (blocked.empty() ? "" : ", ") + each.name;
    }
    if (blocked.empty()) continue;
    out.push_back({Level::degraded, "index_blocked",
                   "node " + short_name(facts.self) +
                       " encrypts its data, so it blocks these indexes of bucket " + bucket.name +
                       ": " + blocked +
                       "; to allow readable values on the disk, repeat `cluster-admin index "
                       "create` with --plain-terms, or drop the index and create it with "
                       "--equal-only",
                   facts.self, bucket.name});
  }
}

}  // namespace coterie::admin
