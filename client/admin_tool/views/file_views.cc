#include "client/admin_tool/views/file_views.h"

#include <cstdint>

#include <nlohmann/json.hpp>

#include "client/admin_tool/views/table.h"

namespace coterie::admin_tool {
namespace {

constexpr std::size_t file_buckets_shown = 10;

std::string traffic_line(const nlohmann::ordered_json& nodes) {
  const auto sum = [&nodes](const char* name) {
    std::uint64_t out = 0;
    for (const auto& node : nodes) {
      const auto& report = node.at("report");
      if (report.contains("s3") && !report.at("s3").is_null())
        out += report.at("s3").at(name).get<std::uint64_t>();
    }
    return out;
  };
  return "S3 requests since the nodes started: " + with_commas(sum("requests")) + ", " +
         with_commas(sum("failed")) + " failed; " + bytes_text(sum("received_bytes")) + " in, " +
         bytes_text(sum("sent_bytes")) + " out\n";
}

}  // namespace

std::string file_lines(const std::string& status_document, bool use_color) {
  const auto status = nlohmann::ordered_json::parse(status_document);
  if (!status.contains("files") || status.at("files").is_null()) return {};
  const auto& files = status.at("files");
  Table table(
      {{"S3 bucket"}, {"objects", true}, {"size", true}, {"unfinished", true}, {"garbage", true}});
  const auto add = [&table](const std::string& name, const auto& sizes) {
    table.add({{name},
               {with_commas(sizes.at("objects"))},
               {bytes_text(sizes.at("bytes"))},
               {bytes_text(sizes.at("unfinished_bytes"))},
               {bytes_text(sizes.at("garbage_bytes"))}});
  };
  const auto& buckets = files.at("buckets");
  std::uint64_t shown_garbage = 0;
  for (std::size_t i = 0; i < buckets.size() && i < file_buckets_shown; ++i) {
    shown_garbage += buckets[i].at("garbage_bytes").get<std::uint64_t>();
    add(buckets[i].at("name").get<std::string>() +
            (buckets[i].at("public") == true ? " (public)" : ""),
        buckets[i]);
  }
  const auto garbage = files.at("garbage_bytes").get<std::uint64_t>();
  if (buckets.size() <= file_buckets_shown && garbage > shown_garbage) {
    table.add({{"(deleted buckets)"}, {""}, {""}, {""}, {bytes_text(garbage - shown_garbage)}});
  }
  add("all " + with_commas(files.at("bucket_count")), files);
  std::string out = "\n" + table.text(use_color) + traffic_line(status.at("nodes"));
  if (files.at("held_by_backup") == true) out += "a backup keeps the garbage from being erased\n";
  if (!files.at("trouble").is_null()) {
    out += "garbage is not collected: " + files.at("trouble").get<std::string>() + "\n";
  }
  return out;
}

}  // namespace coterie::admin_tool
