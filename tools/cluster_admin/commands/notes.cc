#include "tools/cluster_admin/commands/notes.h"

#include <utility>

#include "base/text/byte_sizes.h"
#include "tools/cluster_admin/commands/changes.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/name_views.h"

namespace coterie::admin_tool {
namespace {

/// Returns the notes on a size limit. The order may contain only the limit or only the eviction
/// policy, so this function asks the node for both.
Notes size_limit_notes(const Options& options, const Json& order) {
  const std::string refuses =
      "the limit deletes no data. If the bucket is already larger, it only refuses further data";
  const auto asked = ask_quietly(options, buckets_path);
  if (!asked) return {};
  const auto read = [&](const Json& ring) -> Notes {
    for (const auto& bucket : ring.at("buckets")) {
      if (bucket.at("name") != order.at("name") || order.contains("s3")) continue;
      const std::string evict = bucket.value("evict", "none");
      if (bucket.value("max_bytes", std::uint64_t{0}) == 0 || evict == "lru") return {};
      if (evict == "none") return {refuses + ". To delete old keys instead, add --evict lru"};
      return {
          "only keys that expire are evicted. Keys without an expiry stay, even if they exceed the "
          "limit"};
    }
    // The order was for an S3 bucket.
    return size_in(order.value("max_bytes", "")).value_or(0) == 0 ? Notes() : Notes{refuses};
  };
  return read_document(asked->body, read).value_or(Notes());
}

std::string with_notes(const std::string& document, const Notes& notes) {
  const auto add = [&notes](Json all) {
    all["notes"] = notes;
    return all.dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
  };
  return read_document(document, add).value_or(document);
}

}  // namespace

int show_with_notes(const Options& options, const std::string& document, Result<Rendered> rendered,
                    const Notes& notes) {
  for (const std::string& note : notes) {
    if (rendered) rendered->text += "note: " + note + "\n";
  }
  return show(options, options.json ? with_notes(document, notes) : document, rendered);
}

int show_with_notes(const Options& options, const std::string& document, View view,
                    const Notes& notes) {
  return show_with_notes(options, document, view(for_people(options, document), wants_color()),
                         notes);
}

std::string commit_advice(const Options& options) {
  return "To commit it, run `cluster-admin plan" + again(options) +
         "`, and then `cluster-admin commit HASH" + again(options) + "`.";
}

Notes staged_notes(const Options& options, const Members& members) {
  const NodeNames names = names_in(members.status);
  const auto answers = fetch_all(members.access, members.doors, changes_path);
  Notes out;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i] || answers[i]->status != 200) continue;
    const auto read = [](const Json& document) {
      std::string all;
      for (const auto& change : document.at("staged")) {
        all += (all.empty() ? "" : "; ") + with_short_ids(change.at("words").get<std::string>());
      }
      return all;
    };
    const auto staged = read_document(with_names(answers[i]->body, names), read).value_or("");
    if (staged.empty()) continue;
    Options there = options;
    there.node = members.doors[i].text();
    out.push_back("this is only staged at node " + names.label(members.ids[i]) +
                  ", and does not begin by itself: " + staged + ". " + commit_advice(there));
  }
  return out;
}

Notes running_change_notes(const Options& options, const std::string& changes) {
  const auto read = [&options](const Json& document) {
    Notes out;
    for (const auto& change : document.at("changes")) {
      out.push_back("change " + change.at("change").dump() +
                    " was committed before, and this command does not stop it. To see it: "
                    "cluster-admin transfers" +
                    again(options));
    }
    return out;
  };
  return read_document(changes, read).value_or(Notes());
}

Notes absent_member_notes(const Members& members) {
  const auto read = [](const Json& status) {
    std::string names;
    for (const auto& node : status.at("nodes")) {
      const Json& state = node.at("state");
      if (node.at("member") != true || state == "alive" || state == "suspect") continue;
      names += (names.empty() ? "" : ", ") + node.at("name").get<std::string>();
    }
    if (names.empty()) return Notes();
    return Notes{"the command has left out these members, because they are away: " + names};
  };
  return read_document(members.status, read).value_or(Notes());
}

Notes bucket_notes(const Options& options, const std::string& order_text) {
  const Json order = Json::parse(order_text);
  if (order.at("action") != "set_bucket") return {};
  Notes out;
  if (order.contains("max_bytes") || order.contains("evict"))
    out = size_limit_notes(options, order);
  if (order.contains("time_to_live_s")) {
    out.emplace_back(
        order.at("time_to_live_s") == "0"
            ? "Existing values keep their expiry. New values no longer expire by default."
            : "the time to live applies only to values that are written from now on. "
              "Existing values keep their expiry, and those without one stay until "
              "they are written again");
  }
  if (order.contains("compression")) {
    out.emplace_back(
        "the compression applies only to records that are written from now on. Existing records "
        "stay as they are");
  }
  if (order.value("feed_s", "0") != "0") {
    out.emplace_back(
        "the feed does not have changes from before it was turned on, or changes that it has "
        "already dropped. A reader gets the current records instead");
  }
  if (order.contains("r") || order.contains("w")) {
    out.emplace_back(
        "R and W apply to requests from now on, unless a request states its own. This does not add "
        "replicas of existing records.");
  }
  return out;
}

}  // namespace coterie::admin_tool
