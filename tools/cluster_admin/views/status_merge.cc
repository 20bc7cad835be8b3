#include "tools/cluster_admin/views/status_merge.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/name_views.h"

namespace coterie::admin_tool {
namespace {

constexpr std::uint64_t slack_records = 1000;
/// The maximum number of node names in the notice about a bucket that is over its share.
constexpr std::size_t held_back_nodes_named = 5;

int rank_of(const std::string& level) {
  constexpr std::array<std::string_view, 4> levels = {"ok", "degraded", "forming", "critical"};
  const auto at = std::ranges::find(levels, level);
  return static_cast<int>(at - levels.begin());
}

/// Returns the entry of a status document that describes the node that sent the document, or
/// nullptr if there is no such entry.
const Json* own_entry(const Json& status) {
  for (const auto& node : status.at("nodes")) {
    if (node.at("self").get<bool>()) return &node;
  }
  return nullptr;
}

Json* find_node(Json& status, const std::string& id) {
  for (auto& node : status.at("nodes")) {
    if (node.at("id") == id) return &node;
  }
  return nullptr;
}

void add_problem(Json& status, const std::string& level, const char* code, const Json& node,
                 const std::string& text) {
  status["problems"].push_back({{"level", level}, {"code", code}, {"node", node}, {"text", text}});
}

std::int64_t clock_offset(const Json& own, WallTime at) {
  return own.at("report").at("wall_ms").get<std::int64_t>() - at.time_since_epoch().count();
}

/// Returns true if the node itself reports that it is not a member.
bool is_no_member(const Json& status, const Json& node) {
  return std::ranges::any_of(status.at("problems"), [&node](const Json& problem) {
    return problem.at("code") == "not_a_member" && problem.at("node") == node;
  });
}

/// Notes in `merged` how the node `observer` sees each other node. `theirs` is the /v1/status
/// document of `observer`.
void add_views(Json& merged, const Json& theirs, const std::string& observer) {
  for (const auto& seen : theirs.at("nodes")) {
    if (seen.at("self").get<bool>()) continue;
    auto* node = find_node(merged, seen.at("id").get<std::string>());
    if (node == nullptr) continue;
    (*node)["seen_by"].push_back({{"id", observer}, {"state", seen.at("state")}});
    if (node->at("state") != "alive" || seen.at("state") == "alive") continue;
    // An empty node that waits holds no copies, so nothing depends on how the members see it.
    if (node->at("member") == false || is_no_member(merged, node->at("id"))) continue;
    add_problem(merged, "degraded", "views_differ", node->at("id"),
                "node " + observer.substr(0, 8) + " sees node " +
                    node->at("name").get<std::string>() + " as " +
                    seen.at("state").get<std::string>() +
                    ", but the asked node sees it as alive; check the network between the two");
  }
}

/// Takes the readers that another node sees further behind, or that the asked node does not list.
void add_feed_readers(Json& readers, const Json& theirs) {
  const auto badness = [](const Json& reader) {
    const Json& lag = reader.at("lag_ms");
    return std::pair(reader.at("state") == "gap_ahead",
                     lag.is_null() ? -1 : lag.get<std::int64_t>());
  };
  for (const auto& reader : theirs) {
    const auto known = std::ranges::find_if(
        readers, [&reader](const Json& each) { return each.at("name") == reader.at("name"); });
    if (known == readers.end()) {
      readers.push_back(reader);
    } else if (badness(*known) < badness(reader)) {
      *known = reader;
    }
  }
}

/// Adds another node's notes to the feeds in `merged`. Older builds report no feeds.
void add_feeds(Json& merged, const Json& theirs) {
  if (!merged.contains("feeds") || !theirs.contains("feeds")) return;
  for (auto& feed : merged.at("feeds")) {
    for (const auto& other : theirs.at("feeds")) {
      if (other.at("bucket") != feed.at("bucket")) continue;
      for (const char* sum : {"notes", "bytes", "dropped_early"}) {
        feed[sum] = number(feed, sum) + number(other, sum);
      }
      if (feed.at("trouble").is_null()) feed["trouble"] = other.at("trouble");
      add_feed_readers(feed.at("readers"), other.at("readers"));
    }
  }
}

/// Only one member reports what holds the autopilot back. Older builds report no autopilot.
void add_holds(Json& merged, const Json& theirs) {
  const Json pilot = theirs.value("autopilot", Json());
  if (pilot.is_null() || merged.value("autopilot", Json()).is_null()) return;
  Json& holds = merged.at("autopilot").at("holds");
  if (holds.is_null()) holds = pilot.at("holds");
}

void add_answer(Json& merged, const std::string& id, const Fetched& fetched,
                std::int64_t asked_offset) {
  const Json theirs = Json::parse(fetched.body);
  auto* node = find_node(merged, id);
  if (node == nullptr) return;
  if (theirs.contains("error")) {
    (*node)["report_error"] = theirs.at("error").at("message").get<std::string>();
    return;
  }
  const Json* own = own_entry(theirs);
  if (own == nullptr) return;
  if (own->at("id") != id) {
    (*node)["report_error"] = "another node answers at its admin address";
    return;
  }
  (*node)["report"] = own->at("report");
  const std::int64_t skew = clock_offset(*own, fetched.at) - asked_offset;
  (*node)["clock_skew_ms"] = skew;
  const bool is_member = node->at("member").get<bool>();
  if (is_member && std::chrono::milliseconds(std::abs(skew)) > limits::max_clock_skew) {
    add_problem(merged, "degraded", "clock_skew", id,
                "the clock of node " + id.substr(0, 8) + " is " + std::to_string(std::abs(skew)) +
                    " ms " + (skew > 0 ? "ahead of" : "behind") +
                    " the clock of the asked node; synchronize both with NTP");
  }
  for (const auto& problem : theirs.at("problems")) {
    if (problem.at("node") != id) continue;
    auto& taken = merged["problems"].emplace_back(problem);
    const auto text = taken.at("text").get<std::string>();
    const std::string who = "node " + id.substr(0, 8);
    if (text.contains("this node")) taken["text"] = (who + " says: ").append(text);
    if (problem.at("code") == "not_a_member" && !is_member) {
      taken["text"] =
          who + " is no longer a member of the cluster, but still runs; you can stop it";
      taken["level"] = "ok";
    }
  }
  // A node that has left the cluster may still run, but its view of the other nodes does not count.
  if (!is_member) return;
  add_views(merged, theirs, id);
  add_feeds(merged, theirs);
  add_holds(merged, theirs);
}

/// Finds nodes that hold significantly fewer records than others, a sign of missed writes. Record
/// counts are comparable only if every node owns every partition. Small differences are ignored,
/// because the nodes reported their counts at different times.
void find_lagging(Json& merged) {
  const auto& partitions = merged.at("partitions");
  if (partitions.is_null()) return;
  std::uint64_t most = 0;
  for (const auto& node : merged.at("nodes")) {
    if (node.at("report").is_null() || !node.at("member").get<bool>()) continue;
    if (node.at("partitions") != partitions.at("total")) return;
    most = std::max(most, node.at("report").at("records").get<std::uint64_t>());
  }
  for (const auto& node : merged.at("nodes")) {
    if (node.at("report").is_null() || !node.at("member").get<bool>()) continue;
    const auto records = node.at("report").at("records").get<std::uint64_t>();
    if (records + most / 20 + slack_records >= most) continue;
    add_problem(merged, "degraded", "copies_behind", node.at("id"),
                "node " + node.at("name").get<std::string>() + " holds " + std::to_string(records) +
                    " of " + std::to_string(most) +
                    " records: it missed writes while it was away, and gets them now. To see the "
                    "progress: cluster-admin handoff. To compare all copies: cluster-admin repair");
  }
}

/// Removes redundant warnings of clock skew between two nodes. A warning is redundant if either
/// node already reports that its own clock is wrong.
void drop_known_skews(Json& merged, const Json& asked) {
  auto& problems = merged["problems"];
  const auto is_outvoted = [&problems](const Json& node) {
    return std::ranges::any_of(problems, [&node](const Json& problem) {
      return problem.at("code") == "clock_clamped" && problem.at("node") == node;
    });
  };
  const bool is_asked_outvoted = is_outvoted(asked);
  Json left = Json::array();
  for (const auto& problem : problems) {
    const bool is_skew = problem.at("code") == "clock_skew";
    if (!is_skew || (!is_asked_outvoted && !is_outvoted(problem.at("node")))) {
      left.push_back(problem);
    }
  }
  problems = std::move(left);
}

/// Joins the notices that several nodes have on one bucket, and lists these nodes in the field
/// `nodes`. Returns true if it has joined any.
bool join_bucket_notices(Json& merged) {
  Json left = Json::array();
  for (const auto& problem : merged.at("problems")) {
    auto first = std::find_if(left.begin(), left.end(), [&problem](const Json& each) {
      return problem.contains("bucket") && each.at("code") == problem.at("code") &&
             each.value("bucket", Json()) == problem.at("bucket");
    });
    if (first == left.end()) {
      left.push_back(problem);
      if (problem.contains("bucket")) left.back()["nodes"] = Json::array({problem.at("node")});
      continue;
    }
    first->at("nodes").push_back(problem.at("node"));
    const std::size_t count = first->at("nodes").size();
    if (problem.at("code") != "bucket_over_share" || count > held_back_nodes_named + 1) continue;
    first->at("text").get_ref<std::string&>() +=
        count > held_back_nodes_named
            ? " and further nodes"
            : ", node " + problem.at("node").get<std::string>().substr(0, 8);
  }
  return std::exchange(merged.at("problems"), left).size() != left.size();
}

void judge_again(Json& merged) {
  auto& problems = merged["problems"];
  std::ranges::stable_sort(problems.get_ref<Json::array_t&>(), [](const Json& a, const Json& b) {
    return rank_of(a.at("level").get<std::string>()) > rank_of(b.at("level").get<std::string>());
  });
  std::string text = problems.front().at("text").get<std::string>();
  const bool is_well = std::ranges::all_of(problems, [](const Json& problem) {
    return problem.at("level") == "ok" && problem.at("code") == "not_a_member";
  });
  if (is_well) text = merged.at("verdict").at("text").get<std::string>() + "; " + text;
  const std::size_t more = problems.size() - 1;
  if (more > 0) {
    text += " (and " + std::to_string(more) + " more problem" + (more == 1 ? "" : "s") + ")";
  }
  merged["verdict"] = {{"level", problems.front().at("level")}, {"text", text}};
}

Json merge(const Fetched& asked, const std::vector<OtherAnswer>& others) {
  Json merged = Json::parse(asked.body);
  const std::size_t problems_before = merged.at("problems").size();
  const Json* own = own_entry(merged);
  if (own == nullptr) return merged;
  const std::string asked_id = own->at("id").get<std::string>();
  const std::int64_t offset = clock_offset(*own, asked.at);
  find_node(merged, asked_id)->at("clock_skew_ms") = 0;
  for (auto& node : merged.at("nodes")) {
    if (node.at("id") == asked_id) continue;
    node["seen_by"].push_back({{"id", asked_id}, {"state", node.at("state")}});
  }
  for (const auto& other : others) {
    auto* node = find_node(merged, other.id);
    if (node == nullptr) continue;
    if (!other.answer) {
      (*node)["report_error"] = other.answer.error().message;
      continue;
    }
    try {
      add_answer(merged, other.id, *other.answer, offset);
    } catch (const Json::exception&) {
      (*node)["report_error"] = "its admin port sent an answer that is not a status";
    }
  }
  find_lagging(merged);
  drop_known_skews(merged, asked_id);
  const bool has_joined = join_bucket_notices(merged);
  const NodeNames names = names_in(asked.body);
  for (auto& problem : merged.at("problems")) {
    problem["text"] = names.added_to(problem.at("text").get<std::string>());
  }
  if (has_joined || merged.at("problems").size() != problems_before) judge_again(merged);
  return merged;
}

}  // namespace

Result<std::vector<OtherDoor>> other_doors(const std::string& status) {
  return read_document(status, [&](const Json& document) {
    std::vector<OtherDoor> out;
    for (const auto& node : document.at("nodes")) {
      const auto& door = node.at("addresses").at("admin");
      const auto& state = node.at("state");
      const bool may_answer = state == "alive" || state == "suspect";
      if (node.at("self").get<bool>() || !may_answer || door.is_null()) continue;
      const auto address = Address::parse(door.get<std::string>());
      if (!address) continue;
      out.push_back({node.at("id").get<std::string>(), *address, node.at("member").get<bool>()});
    }
    return out;
  });
}

Result<std::string> merge_status(const Fetched& asked, const std::vector<OtherAnswer>& others) {
  try {
    return merge(asked, others).dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
  } catch (const Json::exception& error) {
    return fail(ErrorCode::corrupt, error.what());
  }
}

}  // namespace coterie::admin_tool
