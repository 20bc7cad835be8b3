#include "client/admin_tool/commands/restore_indexes.h"

#include <algorithm>

#include "base/index_limits.h"
#include "client/admin_tool/commands/backup_parts.h"

namespace coterie::admin_tool {
namespace {

using Json = nlohmann::ordered_json;

Json indexes_in(const Json& ring, const std::string& bucket_name) {
  for (const auto& bucket : ring.at("buckets")) {
    if (bucket.at("name") == bucket_name) return bucket.value("indexes", Json::array());
  }
  return Json::array();
}

/// Returns the element of `list` that has the same name as `wanted`, or null.
const Json* namesake_in(const Json& list, const Json& wanted) {
  for (const Json& each : list) {
    if (each.at("name") == wanted.at("name")) return &each;
  }
  return nullptr;
}

bool is_hashed(const Json* index) {
  return index != nullptr && index->at("terms") == "hashed";
}

std::string index_words(const Json& index) {
  const char* option =
      index.at("terms") == "shown" ? "with --plain-terms" : "without --plain-terms";
  return index.at("name").get<std::string>() + " of " + index.at("fields").dump() + ", " +
         (is_hashed(&index) ? "with --equal-only" : option);
}

}  // namespace

Json restored_indexes(const RestoredBucket& bucket, const Json& ring) {
  const Json present = indexes_in(ring, bucket.name);
  const bool is_same_cluster = ring.at("cluster").at("id") == bucket.backup.at("cluster").at("id");
  // With --as, the bucket from which the backup was made has another name.
  const Json original = is_same_cluster ? indexes_in(ring, bucket.saved.at("name")) : present;
  Json out = bucket.saved.value("indexes", Json::array());
  for (Json& saved : out) {
    // A restore must not make terms readable that the operator has hidden or dropped since.
    const Json* now = namesake_in(original, saved);
    if (is_hashed(now) || is_hashed(namesake_in(present, saved))) {
      saved["terms"] = "hashed";
    } else if (now != nullptr && now->at("fields") == saved["fields"]) {
      saved["terms"] = now->at("terms");
    } else if (is_same_cluster && saved["terms"] == "shown") {
      saved["terms"] = "plain";
    }
  }
  if (bucket.saved.value("kind", "") == "linearizable") return out;
  for (const Json& each : present) {
    if (out.size() < limits::indexes_a_bucket && namesake_in(out, each) == nullptr) {
      out.push_back(each);
    }
  }
  return out;
}

std::vector<std::string> index_changes(const RestoredBucket& bucket, const Json& ring) {
  std::vector<std::string> out;
  const auto note_others = [&](const Json& some, const Json& known, const char* verb) {
    for (const Json& each : some) {
      if (std::find(known.begin(), known.end(), each) != known.end()) continue;
      out.push_back("the bucket " + bucket.name + verb + index_words(each));
    }
  };
  const Json present = indexes_in(ring, bucket.name);
  const Json restored = restored_indexes(bucket, ring);
  note_others(present, restored, " loses the index ");
  note_others(restored, present, " gets the index ");
  return out;
}

void warn_of_lost_indexes(const Options& options, const std::string& before,
                          const std::vector<std::string>& names) {
  const auto asked = ask_quietly(options, buckets_path);
  if (!asked) return;
  const Json now = Json::parse(asked->body, nullptr, false);
  const Json former = Json::parse(before, nullptr, false);
  if (!now.contains("buckets") || !former.contains("buckets")) return;
  for (const std::string& name : names) {
    const Json kept = indexes_in(now, name);
    for (const Json& each : indexes_in(former, name)) {
      const auto is_same = [&each](const Json& other) {
        // Only a hashed index answers fewer queries than the other forms.
        return other.at("name") == each.at("name") && other.at("fields") == each.at("fields") &&
               (other.at("terms") != "hashed" || each.at("terms") == "hashed");
      };
      if (std::any_of(kept.begin(), kept.end(), is_same)) continue;
      complain(options, exit_well,
               "warning: the bucket " + name +
                   " has lost this index, which does not fit the restored bucket: " + each.dump());
    }
  }
}

}  // namespace coterie::admin_tool
