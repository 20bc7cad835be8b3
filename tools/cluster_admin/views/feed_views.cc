#include <algorithm>
#include <cstdint>

#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool {
namespace {

std::vector<Cell> reader_cells(const Json& reader) {
  std::string state = reader.at("state");
  std::ranges::replace(state, '_', ' ');
  const Color color = reader.at("advice").is_null() ? Color::none : Color::warning;
  const bool has_lag = !reader.at("lag_ms").is_null();
  return {{reader.at("name").get<std::string>()},
          {has_lag ? seconds_text(number(reader, "lag_ms") / 1000) : "-", color},
          {state, color}};
}

std::string feed_advice(const Json& feed) {
  const std::string bucket = feed.at("bucket");
  std::string out;
  if (!feed.at("trouble").is_null()) {
    out += "feed " + bucket + ": " + feed.at("trouble").get<std::string>() + "\n";
  }
  if (const std::uint64_t dropped = number(feed, "dropped_early"); dropped > 0) {
    out += "feed " + bucket + ": since their start, the nodes have dropped " +
           counted(dropped, "note") +
           " early for lack of room; raise feed.disk_percent, or keep notes for a shorter "
           "time\n";
  }
  for (const auto& reader : feed.at("readers")) {
    if (reader.at("advice").is_null()) continue;
    out += "reader " + reader.at("name").get<std::string>() + " of " + bucket + " " +
           reader.at("advice").get<std::string>() + ": " +
           reader.at("forget_command").get<std::string>() + "\n";
  }
  return out;
}

}  // namespace

std::string feed_lines(const Json& status, bool use_color) {
  if (!status.contains("feeds") || status.at("feeds").empty()) return {};
  Table table({{"feed"}, {"keeps", true}, {"notes", true}, {"reader"}, {"lag", true}, {"state"}});
  std::string advice;
  for (const auto& feed : status.at("feeds")) {
    std::vector<Cell> row = {{feed.at("bucket").get<std::string>()},
                             {seconds_text(number(feed, "keep_s"))},
                             {bytes_text(number(feed, "bytes"))}};
    for (const auto& reader : feed.at("readers")) {
      for (const Cell& cell : reader_cells(reader)) row.push_back(cell);
      table.add(row);
      row.assign(3, Cell());
    }
    if (feed.at("readers").empty()) {
      row.resize(6);
      table.add(row);
    }
    advice += feed_advice(feed);
  }
  return "\n" + table.text(use_color) + advice;
}

}  // namespace coterie::admin_tool
