#include "tools/cluster_admin/views/stream_views.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"
#include "tools/cluster_admin/views/transfer_views.h"

namespace coterie::admin_tool {
namespace {

constexpr std::size_t streams_shown = 12;

/// The changes of owners in progress, keyed by change number.
using Changes = std::map<std::uint64_t, Json>;

/// Returns the changes of owners that are in progress, according to the nodes' reports. If several
/// nodes report the same change, the report with the most progress is used. Nodes with an outdated
/// epoch are ignored, because they may report changes that have already ended.
Changes changes_of(const Json& merged) {
  EpochNumbers newest{0, 0};
  for (const auto& node : merged.at("nodes")) newest = std::max(newest, epoch_of(node));
  Changes out;
  for (const auto& node : merged.at("nodes")) {
    if (epoch_of(node) != newest) continue;
    for (const auto& change : node.at("changes")) {
      auto& known = out[number(change, "change")];
      if (known.is_null() || number(change, "ready") > number(known, "ready")) known = change;
    }
  }
  return out;
}

/// Formats a stream's transfer rate over the last full second. No rate is available during the
/// stream's first second.
std::string rate_text(std::uint64_t bytes, bool is_moving) {
  if (bytes > 0) return bytes_text(bytes) + "/s";
  return is_moving ? "measuring" : "";
}

/// Returns the phase to display for a stream. This is the phase that the node reports, with one
/// exception: a "held" (blocked) stream is shown as "starting" if it only waits for its source to
/// learn of the change of owners or to store its fence.
std::string phase_of(const Json& stream) {
  return stream.value("starting", false) ? "starting" : stream.at("phase").get<std::string>();
}

/// Returns true if the change of owners is not blocked: at least one of its streams is starting or
/// transferring data, or it has no streams yet.
bool is_going_on(const Json& merged, std::uint64_t change) {
  bool is_any = false;
  for (const auto& node : merged.at("nodes")) {
    for (const auto& stream : node.at("streams")) {
      if (number(stream, "change") != change) continue;
      const auto phase = phase_of(stream);
      if (phase == "streaming" || phase == "starting") return true;
      is_any = true;
    }
  }
  return !is_any;
}

/// The totals of all streams to one node in one change of owners.
struct Filling {
  std::uint64_t partitions = 0;
  std::uint64_t covered = 0;
  std::uint64_t held = 0;
  std::uint64_t bytes = 0;
  std::uint64_t rate = 0;
  std::uint64_t told_bytes = 0;  // total size of the streams whose size is known
  std::uint64_t told = 0;
  std::map<std::string, std::uint64_t> blockers;
  bool is_paused = false;

  void add(const Json& stream) {
    const auto phase = phase_of(stream);
    ++partitions;
    bytes += number(stream, "bytes");
    rate += number(stream, "bytes_a_second");
    if (phase == "covered") ++covered;
    if (phase == "held") ++held;
    is_paused = is_paused || phase == "paused";
    const auto why = stream.at("why").get<std::string>();
    if (phase == "held") ++blockers[why];
    // The total size of a finished stream is the number of bytes that it transferred.
    if (phase == "covered") {
      told_bytes += number(stream, "bytes");
      ++told;
    } else if (!stream.at("bytes_total").is_null()) {
      told_bytes += number(stream, "bytes_total");
      ++told;
    }
  }

  /// Estimates how much data all streams together will move. If the size of a stream is unknown,
  /// the average size of the others is used.
  [[nodiscard]] std::optional<std::uint64_t> bytes_total() const {
    if (covered == partitions) return bytes;
    if (told == 0) return std::nullopt;
    return std::max(bytes, told_bytes / told * partitions);
  }

  [[nodiscard]] std::string percent() const {
    const auto total = bytes_total();
    if (covered == partitions) return "100 %";
    if (!total || *total == 0) return std::to_string(covered * 100 / partitions) + " %";
    return std::to_string(std::min<std::uint64_t>(99, bytes * 100 / *total)) + " %";
  }

  [[nodiscard]] bool is_moving() const { return !is_paused && covered + held < partitions; }

  [[nodiscard]] std::string left() const {
    const auto total = bytes_total();
    if (covered == partitions) return "done";
    if (!total || rate == 0) return "";
    return seconds_text((*total - bytes) / rate);
  }

  [[nodiscard]] std::string what_blocks() const {
    if (is_paused) return "the change is paused";
    if (blockers.empty()) return "";
    const auto most = std::ranges::max_element(
        blockers, [](const auto& a, const auto& b) { return a.second < b.second; });
    return with_commas(held) + " held: " + most->first;
  }
};

/// Says what bounds the streams of a node. Nodes of earlier releases do not tell.
std::string bound_text(const Json& node) {
  const Json bound = node.value("bound_by", Json());
  if (bound == "rate") return "the rate limit; see cluster-admin rates";
  if (bound == "clients") return "its clients go first";
  if (bound == "disk") return "its disk";
  return bound == "sources" ? "the sources or the network" : "";
}

std::string nodes_table(const Json& merged, std::uint64_t change, bool use_color) {
  Table table({{"new owner"},
               {"parts", true},
               {"done", true},
               {"%", true},
               {"moved", true},
               {"of", true},
               {"rate", true},
               {"left", true},
               {"obstacle"}});
  for (const auto& node : merged.at("nodes")) {
    Filling filling;
    for (const auto& stream : node.at("streams")) {
      if (number(stream, "change") == change) filling.add(stream);
    }
    if (filling.partitions == 0) continue;
    const auto total = filling.bytes_total();
    const std::string obstacle = filling.what_blocks();
    table.add({{node.at("name").get<std::string>()},
               {with_commas(filling.partitions)},
               {with_commas(filling.covered)},
               {filling.percent()},
               {bytes_text(filling.bytes)},
               {total ? bytes_text(*total) : "-"},
               {rate_text(filling.rate, filling.is_moving())},
               {filling.left()},
               {obstacle.empty() && filling.is_moving() ? bound_text(node) : obstacle,
                obstacle.empty() ? Color::none : Color::warning}});
  }
  return table.empty() ? "" : "\n" + table.text(use_color);
}

std::string moved_text(const Json& stream) {
  const auto bytes = number(stream, "bytes");
  const auto& total = stream.at("bytes_total");
  if (total.is_null()) return bytes_text(bytes);
  const auto all = total.get<std::uint64_t>();
  const auto percent = all == 0 ? 0 : bytes * 100 / all;
  return bytes_text(bytes) + " (" + std::to_string(percent) + " %)";
}

/// Returns a stream's sort rank in the output. Active streams come first and blocked ("held")
/// streams next, because operators care most about these.
int order_of(const Json& stream) {
  const auto phase = phase_of(stream);
  if (phase == "streaming" || phase == "starting") return 0;
  if (phase == "held") return 1;
  if (phase == "paused") return 2;
  return phase == "queued" ? 3 : 4;
}

std::string streams_table(const Json& merged, std::uint64_t change, bool with_all, bool use_color) {
  struct Row {
    std::string node;
    Json stream;
  };
  std::vector<Row> rows;
  for (const auto& node : merged.at("nodes")) {
    for (const auto& stream : node.at("streams")) {
      if (number(stream, "change") != change) continue;
      if (with_all || order_of(stream) < 2) rows.push_back({node.at("name"), stream});
    }
  }
  if (rows.empty()) return "";
  std::ranges::stable_sort(rows, {}, [](const Row& row) { return order_of(row.stream); });
  Table table({{"partition", true},
               {"from"},
               {"to"},
               {"phase"},
               {"moved", true},
               {"rate", true},
               {"left", true},
               {"obstacle"}});
  const std::size_t shown = with_all ? rows.size() : std::min(rows.size(), streams_shown);
  for (std::size_t i = 0; i < shown; ++i) {
    const auto& [node, stream] = rows[i];
    const auto& source = stream.at("source");
    const auto& left = stream.at("left_s");
    const auto phase = phase_of(stream);
    const auto why = phase == "starting" ? "" : stream.at("why").get<std::string>();
    table.add({{with_commas(number(stream, "partition"))},
               {source.is_null() ? "-" : shown_node(source.get<std::string>())},
               {node},
               {phase, phase == "held" ? Color::warning : Color::none},
               {moved_text(stream)},
               {rate_text(number(stream, "bytes_a_second"), phase == "streaming")},
               {left.is_null() || phase == "covered" ? "" : seconds_text(number(stream, "left_s"))},
               {why, Color::warning}});
  }
  std::string out = "\n" + table.text(use_color);
  if (shown < rows.size()) {
    out += "and " + with_commas(rows.size() - shown) +
           " more streams. To see all: cluster-admin transfers --all\n";
  }
  return out;
}

std::string change_text(const Json& merged, const Json& change, bool with_all, bool use_color) {
  const auto id = number(change, "change");
  const auto stage = change.at("stage").get<std::string>();
  const bool is_paused = change.at("paused").get<bool>();
  std::string out = "change " + std::to_string(id) + " is " + stage_words(stage) +
                    (is_paused ? ", paused" : "") + ": " + with_commas(number(change, "ready")) +
                    " of " + counted(number(change, "partitions"), "partition") +
                    " ready for the next step\n";
  const auto color = is_going_on(merged, id) ? Color::none : Color::warning;
  for (const auto& missing : change.at("missing")) {
    out += "  waiting because " + painted(missing.get<std::string>(), color, use_color) + "\n";
  }
  out += nodes_table(merged, id, use_color);
  out += streams_table(merged, id, with_all, use_color);
  const auto number_text = std::to_string(id);
  if (is_paused) {
    out += "\nto continue: cluster-admin resume " + number_text;
  } else if (stage == "open") {
    out += "\nto pause: cluster-admin pause " + number_text;
  }
  if (stage == "open") out += "; to undo: cluster-admin abort " + number_text + "\n";
  if (stage == "cut_over") out += "\nthis change can no longer be aborted\n";
  return out;
}

Result<Rendered> transfers(const std::string& merged, bool with_all, bool use_color) {
  return read_document(merged, [&](const Json& document) {
    Rendered out;
    const auto changes = changes_of(document);
    if (changes.empty()) {
      const bool has_epoch = std::ranges::any_of(
          document.at("nodes"), [](const Json& node) { return !node.at("epoch").is_null(); });
      out.text = has_epoch
                     ? "no change is in progress: every partition is with its owners\n"
                     : "the cluster has not been formed yet. To see why: cluster-admin status\n";
    }
    for (const auto& [id, change] : changes) {
      out.text +=
          (out.text.empty() ? "" : "\n") + change_text(document, change, with_all, use_color);
    }
    out.text += silent_text(merged, use_color);
    return out;
  });
}

}  // namespace

std::string stage_words(const std::string& stage) {
  if (stage == "cut_over") return "cut over";
  return stage == "aborting" ? "being aborted" : stage;
}

bool has_no_changes(const std::string& merged, const std::string& asked) {
  const Json document = Json::parse(merged);
  const auto& silent = document.at("silent");
  return changes_of(document).empty() &&
         std::ranges::none_of(silent, [&](const Json& node) { return node.at("node") == asked; });
}

Result<Rendered> transfers_view(const std::string& merged, bool use_color) {
  return transfers(merged, false, use_color);
}

Result<Rendered> all_transfers_view(const std::string& merged, bool use_color) {
  return transfers(merged, true, use_color);
}

}  // namespace coterie::admin_tool
