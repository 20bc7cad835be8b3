#include "tools/cluster_admin/backups/restore_indexes.h"

#include <algorithm>

#include "base/limits/index_limits.h"
#include "tools/cluster_admin/views/index_views.h"
#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool {
namespace {

bool is_hashed(const Json* index) {
  return index != nullptr && index->at("terms") == "hashed";
}

}  // namespace

BucketsByName::BucketsByName(const Json& ring) {
  for (const Json& bucket : ring.at("buckets"))
    buckets_.emplace(bucket.at("name").get<std::string>(), &bucket);
}

const Json* BucketsByName::find(const std::string& name) const {
  const auto found = buckets_.find(name);
  return found == buckets_.end() ? nullptr : found->second;
}

Json BucketsByName::indexes_of(const std::string& name) const {
  const Json* bucket = find(name);
  return bucket == nullptr ? Json::array() : bucket->value("indexes", Json::array());
}

std::string index_words(const Json& index) {
  const std::string fields = index_fields_text(index);
  const std::string options = index_options_text(index);
  return index.at("name").get<std::string>() +
         (fields == "(members)" ? " " + fields : " (" + fields + ")") +
         (options.empty() ? "" : " with " + options);
}

Json indexes_after_restore(const RestoredBucket& bucket, const BucketsByName& cluster) {
  const Json present = cluster.indexes_of(bucket.name);
  // With --as, the bucket from which the backup was made has another name.
  const Json under_old_name = cluster.indexes_of(bucket.saved.at("name"));
  const Json& original = bucket.is_of_this_cluster ? under_old_name : present;
  Json out = bucket.saved.value("indexes", Json::array());
  for (Json& saved : out) {
    // A restore must not make terms readable that the operator has hidden or dropped since.
    const std::string name = saved.at("name");
    const Json* now = entry_named(original, name);
    const Json* replaced = entry_named(present, name);
    if (is_hashed(entry_named(under_old_name, name)) || is_hashed(replaced)) {
      saved["terms"] = "hashed";
    } else if (replaced != nullptr && replaced->at("terms") == "shown" &&
               has_same_fields(*replaced, saved)) {
      saved["terms"] = "shown";
    } else if (now != nullptr && has_same_fields(*now, saved)) {
      saved["terms"] = now->at("terms");
    } else if (bucket.is_of_this_cluster && saved["terms"] == "shown") {
      saved["terms"] = "plain";
    }
  }
  // The nodes decide in the same way; see finish_restore().
  const Json* former = cluster.find(bucket.name);
  if (bucket.saved.value("kind", "") == "linearizable") {
    const auto has = [](const Json& one, const char* name) {
      return !one.value(name, Json()).is_null();
    };
    if (has(bucket.saved, "redis_database") || has(bucket.saved, "redis_layout") ||
        (former != nullptr && has(*former, "redis_database"))) {
      return Json::array();
    }
    if (former != nullptr && former->value("kind", "") != "linearizable") return out;
  }
  for (const Json& each : present) {
    if (out.size() < limits::indexes_a_bucket && entry_named(out, each.at("name")) == nullptr) {
      out.push_back(each);
    }
  }
  return out;
}

std::vector<std::string> index_changes(const RestoredBucket& bucket, const BucketsByName& cluster) {
  std::vector<std::string> out;
  const auto note_others = [&](const Json& some, const Json& known, const char* verb) {
    for (const Json& each : some) {
      if (std::find(known.begin(), known.end(), each) != known.end()) continue;
      out.push_back("the bucket " + bucket.name + verb + index_words(each));
    }
  };
  const Json present = cluster.indexes_of(bucket.name);
  const Json restored = indexes_after_restore(bucket, cluster);
  note_others(present, restored, " loses the index ");
  note_others(restored, present, " gets the index ");
  return out;
}

bool has_same_entries(const Json& index, const Json& other) {
  return has_same_fields(index, other) && is_hashed(&index) == is_hashed(&other);
}

void warn_of_lost_indexes(const Options& options, const std::string& before,
                          const std::vector<std::string>& names) {
  const auto asked = ask_quietly(options, buckets_path);
  if (!asked) return;
  const Json now = Json::parse(asked->body, nullptr, false);
  const Json former = Json::parse(before, nullptr, false);
  if (!now.contains("buckets") || !former.contains("buckets")) return;
  const BucketsByName present_buckets(now);
  const BucketsByName former_buckets(former);
  for (const std::string& name : names) {
    const Json kept = present_buckets.indexes_of(name);
    for (const Json& each : former_buckets.indexes_of(name)) {
      const auto is_same = [&each](const Json& other) {
        // Only a hashed index answers fewer queries than the other forms.
        return other.at("name") == each.at("name") && has_same_fields(other, each) &&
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
