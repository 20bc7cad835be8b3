#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/text/byte_sizes.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool {
namespace {

constexpr std::size_t file_buckets_shown = 10;

std::string traffic_line(const Json& nodes) {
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

/// Returns a text such as " (public by policy; versions)". Earlier releases send only `public`.
std::string traits_text(const Json& bucket) {
  std::string out = bucket.at("public") == true ? "public" : "";
  const auto ways = bucket.value("public_by", std::vector<std::string>());
  for (const std::string& way : ways) {
    if (ways.size() == 1 && way == "acl") break;
    out += (&way == ways.data() ? " by " : ", ") + way;
  }
  const auto add = [&out](const std::string& trait) { out += (out.empty() ? "" : "; ") + trait; };
  const std::string versioning = bucket.value("versioning", "off");
  if (versioning != "off") add(versioning == "enabled" ? "versions" : "versions suspended");
  if (bucket.value("object_lock", false)) add("object lock");
  const auto most = bucket.value("max_bytes", std::uint64_t{0});
  if (most != 0) add("limit " + size_text(most));
  return out.empty() ? "" : " (" + out + ")";
}

bool goes_early(const Json& status) {
  const auto says_so = [](const auto& part) {
    return part.is_object() && part.value("garbage_goes_early", false);
  };
  return says_so(status.at("files")) ||
         std::ranges::any_of(status.at("nodes"), [&](const auto& node) {
           return node.at("report").contains("s3") && says_so(node.at("report").at("s3"));
         });
}

}  // namespace

std::string file_lines(const Json& status, bool use_color) {
  if (!status.contains("files") || status.at("files").is_null()) return {};
  const auto& files = status.at("files");
  Table table(
      {{"S3 bucket"}, {"objects", true}, {"size", true}, {"unfinished", true}, {"garbage", true}});
  const auto add = [&table](const std::string& name, const auto& sizes) {
    const auto old_bytes = sizes.value("old_bytes", std::uint64_t{0});
    table.add({{name},
               {with_commas(sizes.at("objects"))},
               {bytes_text(sizes.at("bytes")) +
                (old_bytes == 0 ? "" : " + " + bytes_text(old_bytes) + " old")},
               {bytes_text(sizes.at("unfinished_bytes"))},
               {bytes_text(sizes.at("garbage_bytes"))}});
  };
  const auto& buckets = files.at("buckets");
  std::uint64_t shown_garbage = 0;
  for (std::size_t i = 0; i < buckets.size() && i < file_buckets_shown; ++i) {
    shown_garbage += buckets[i].at("garbage_bytes").get<std::uint64_t>();
    add(buckets[i].at("name").get<std::string>() + traits_text(buckets[i]), buckets[i]);
  }
  const auto garbage = files.at("garbage_bytes").get<std::uint64_t>();
  if (buckets.size() <= file_buckets_shown && garbage > shown_garbage) {
    table.add({{"(deleted buckets)"}, {""}, {""}, {""}, {bytes_text(garbage - shown_garbage)}});
  }
  add("all " + with_commas(files.at("bucket_count")), files);
  std::string out = "\n" + table.text(use_color) + traffic_line(status.at("nodes"));
  const auto open = files.value("public_buckets", std::vector<std::string>());
  if (buckets.size() > file_buckets_shown && !open.empty()) {
    out += "public S3 buckets:";
    for (const std::string& name : open) out += ' ' + name;
    out += '\n';
  }
  if (goes_early(status))
    out += "a disk is full, or was a moment ago, so garbage is erased early\n";
  if (files.at("held_by_backup") == true) out += "a backup keeps the garbage from being erased\n";
  if (!files.at("trouble").is_null()) {
    out += "garbage is not collected: " + files.at("trouble").get<std::string>() + "\n";
  }
  return out;
}

}  // namespace coterie::admin_tool
