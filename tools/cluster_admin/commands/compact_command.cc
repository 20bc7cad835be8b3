#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdint>

#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/notes.h"
#include "tools/cluster_admin/commands/scrub_command.h"
#include "tools/cluster_admin/commands/waiting.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"
#include "tools/cluster_admin/views/transfer_views.h"

namespace coterie::admin_tool {
namespace {

constexpr const char* compact_path = "/v1/compact";
/// The command compacts anyway if the flushed keys have not become fewer for this long.
constexpr auto flushed_keys_patience = std::chrono::seconds(10);

struct CompactOptions {
  std::string target;
  bool is_status = false;
  bool is_cancel = false;
};

std::string compaction_text(const Json& node) {
  auto state = node.at("state").get<std::string>();
  if (state == "none") return "not since the start";
  if (state != "running") return state;
  return std::to_string(std::lround(node.at("progress").get<double>() * 100)) + " % copied";
}

Result<Rendered> compact_view(const std::string& merged, bool use_color) {
  return read_document(merged, [&](const Json& document) {
    Table table({{"node"},
                 {"compaction"},
                 {"before", true},
                 {"after", true},
                 {"now", true},
                 {"unused", true}});
    std::string failures;
    for (const auto& node : document.at("nodes")) {
      const auto name = node.at("name").get<std::string>();
      const auto failure = node.at("failure").get<std::string>();
      const bool has_ended = node.at("state") == "done" || node.at("state") == "failed";
      table.add({{name},
                 {compaction_text(node), failure.empty() ? Color::none : Color::warning},
                 {node.at("state") == "none" ? "-" : bytes_text(number(node, "bytes_before"))},
                 {has_ended ? bytes_text(number(node, "bytes_after")) : "-"},
                 {bytes_text(number(node, "file_bytes"))},
                 {bytes_text(number(node, "reclaimable_bytes"))}});
      if (!failure.empty()) failures.append("node ").append(name).append(", " + failure + "\n");
    }
    for (const auto& node : document.at("silent")) {
      failures.append("node ").append(shown_node(node.at("node").get<std::string>()));
      failures.append(": ").append(node.at("error").get<std::string>()).append("\n");
    }
    Rendered out;
    if (!document.at("nodes").empty()) out.text = table.text(use_color);
    out.text += (out.text.empty() || failures.empty() ? "" : "\n") + failures;
    out.is_well = failures.empty();
    return out;
  });
}

Result<Progress> compact_progress(const std::string& merged) {
  return read_document(merged, [](const Json& document) {
    Progress out{.silent = document.at("silent").size()};
    for (const auto& node : document.at("nodes")) {
      if (node.at("shards_answering") != node.at("shards")) out.silent += 1;
      out.is_over = node.at("state") != "running";
      out.line = "compacting node " + node.at("name").get<std::string>() + ", " +
                 bytes_text(number(node, "bytes_before")) + ": " + compaction_text(node);
    }
    return out;
  });
}

/// Returns the document in a node's answer, or the reason why there is none.
std::expected<Json, std::string> compact_answer(const Result<Fetched>& answer) {
  if (!answer) return std::unexpected("cannot reach its admin port: " + answer.error().message);
  if (answer->status == 404) {
    return std::unexpected("its version cannot compact; upgrade the node first");
  }
  auto document = Json::parse(answer->body, nullptr, false);
  if (answer->status == 200 && document.is_object()) return document;
  return std::unexpected(error_text(answer->body));
}

/// Waits while the node removes the keys of a FLUSHDB, because their space is not unused before.
void await_flushed_keys(const Options& options, const Members& one) {
  std::uint64_t least_bytes = UINT64_MAX;
  auto shrunk_at = std::chrono::steady_clock::now();
  (void)wait_for_end(options, one, compact_path, [&](const std::string& merged) {
    return read_document(merged, [&](const Json& document) {
      Progress out;
      for (const auto& node : document.at("nodes")) {
        const auto bytes = node.value<std::uint64_t>("flushed_bytes", 0);
        const auto now = std::chrono::steady_clock::now();
        if (bytes < least_bytes) shrunk_at = now;
        least_bytes = std::min(least_bytes, bytes);
        out.is_over = bytes == 0 || now > shrunk_at + flushed_keys_patience;
        out.line = "node " + node.at("name").get<std::string>() +
                   " is removing flushed keys: " + bytes_text(bytes) + " are left";
      }
      return out;
    });
  });
}

/// Compacts one node, and returns its last answer.
std::expected<Json, std::string> compact_node(const Options& options, const Members& one) {
  const Address& door = one.doors.front();
  await_flushed_keys(options, one);
  auto told =
      compact_answer(post_patiently(one.access, door, compact_path, R"({"action":"compact"})"));
  if (!told) return told;
  if (!wait_for_end(options, one, compact_path, compact_progress)) {
    return std::unexpected("its answer was not understood");
  }
  auto last = compact_answer(fetch(one.access, door, compact_path));
  if (!last) return last;
  const auto state = last->value("state", "none");
  if (state == "done" || state == "failed") return last;
  return std::unexpected(state == "none"
                             ? "it has restarted during the compaction; run the command again"
                             : "some of its shards do not answer; see: cluster-admin compact "
                               "--status");
}

/// Asks or compacts the nodes one after the other, so that only one of them is slowed at a time.
int run_compact(const Options& options, const CompactOptions& own) {
  if (own.is_status && own.is_cancel) {
    return usage_error(options, "give --status or --cancel, not both");
  }
  const auto members = asked_members(options, own.target);
  if (!members) return members.error();
  if (own.is_cancel) return cancel_work(options, *members, compact_path, "shards", "compaction");
  Json all = {{"format", 1}, {"nodes", Json::array()}, {"silent", Json::array()}};
  for (std::size_t i = 0; i < members->ids.size(); ++i) {
    const Members one{.status = {},
                      .ids = {members->ids[i]},
                      .doors = {members->doors[i]},
                      .access = members->access};
    const auto node = own.is_status ? compact_answer(fetch(one.access, one.doors[0], compact_path))
                                    : compact_node(options, one);
    if (!node) {
      all["silent"].push_back({{"node", one.ids[0]}, {"error", node.error()}});
      continue;
    }
    all["nodes"].push_back(*node);
    if (!own.is_status && node->value("failure", "").ends_with("cancelled")) break;
  }
  return show_with_notes(options, all.dump(2, ' ', false, Json::error_handler_t::replace) + "\n",
                         compact_view,
                         own.target.empty() ? absent_member_notes(*members) : Notes());
}

}  // namespace

Command compact_command() {
  return command_with<CompactOptions>(
      {.name = "compact",
       .summary = "Give the disk space of deleted data back to the file system",
       .details = "A node does this by itself when a third of its table is unused. The nodes "
                  "compact one after the other, and serve meanwhile. After Ctrl-C, the current "
                  "node still finishes.",
       .examples = R"(
  cluster-admin compact --status              show how much space is unused
  cluster-admin compact                       give it back to the file system)"},
      [](OptionList& list, CompactOptions& own) {
        list.add("TARGET", own.target,
                 "compact only this node: its name, its id, or the first digits of its id");
        list.add_flag("--status", own.is_status,
                      "only show the unused space, and the progress or the last result");
        list.add_flag("--cancel", own.is_cancel, "stop the compaction that is in progress");
      },
      run_compact);
}

}  // namespace coterie::admin_tool
