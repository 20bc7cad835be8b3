#include "ring/indexes/definitions.h"

#include <cctype>
#include <string>
#include <utility>

#include "base/limits/index_limits.h"
#include "base/planted.h"
#include "base/utf8.h"

namespace coterie {
namespace {

bool is_index_name(std::string_view name) {
  const auto is_plain = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; };
  return !name.empty() && name.size() <= limits::index_name_bytes && is_plain(name[0]) &&
         std::ranges::all_of(name, [&](char c) { return is_plain(c) || c == '_' || c == '-'; });
}

/// Returns what is wrong with a field, or an empty text.
std::string fault_of_field(const Index& index, const std::string& field) {
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; };
  if (field.empty() || field.size() > limits::index_field_bytes || !is_utf8(field) ||
      std::ranges::any_of(field, is_control)) {
    return "a field has 1 to " + std::to_string(limits::index_field_bytes) +
           " bytes of UTF-8, without control characters";
  }
  if (std::ranges::count(index.fields, field) > 1) return "it has the field " + field + " twice";
  if (field == whole_value_field) {
    return index.fields.size() == 1 ? "" : "an index of whole values or members has no other field";
  }
  if (field.contains(',')) return "the field " + field + " has a comma; give each field by itself";
  if (field.starts_with('.') || field.ends_with('.') || field.contains("..") ||
      field.starts_with("$.") || field.contains('[')) {
    return "the field " + field +
           " is no path; write names with dots between them. items.sku means each element of an "
           "array, and items.0.sku the first one";
  }
  return {};
}

std::string fault_of_index(const Index& index) {
  if (index.fields.empty() || index.fields.size() > limits::index_fields) {
    return "it needs 1 to " + std::to_string(limits::index_fields) + " fields, not " +
           std::to_string(index.fields.size());
  }
  for (const std::string& field : index.fields) {
    if (std::string fault = fault_of_field(index, field); !fault.empty()) return fault;
  }
  if (!index.types.empty() && index.types.size() != index.fields.size()) {
    return "it needs one type for each field";
  }
  if (!index.is_simple() && !index.has_exact_entries) return "its entries must be exact";
  std::size_t in_element = 0;
  for (std::size_t i = 0; i < index.fields.size(); ++i)
    in_element += index.is_in_element(i) ? 1U : 0U;
  if (index.same_element.empty() || in_element >= 2) return {};
  return "to come from the same element, two fields must begin with the path of its array, as "
         "items.sku and items.price begin with items";
}

bool has_same_fields(const Index& one, const Index& other) {
  return one.fields == other.fields && one.types == other.types &&
         one.same_element == other.same_element;
}

Result<void> check_may_have_indexes(const Bucket& bucket) {
  const auto wrong = [&bucket](const char* why) {
    return fail(ErrorCode::invalid_argument, "bucket " + bucket.name + why);
  };
  if (bucket.name == file_index_name || bucket.name == file_blocks_name) {
    return wrong(" holds files, and cannot have indexes");
  }
  if (!bucket.is_linearizable()) return {};
  if (bucket.is_system() || bucket.name == cursor_bucket_name) {
    return wrong(" belongs to the cluster itself, and cannot have indexes");
  }
  if (!bucket.has_database_settings()) return {};
  return wrong(
      " is linearizable, so it can have a database number or indexes, but not both: such a "
      "database does not store its keys as JSON");
}

Result<Bucket*> bucket_named(EpochContents& next, std::string_view name) {
  const auto found = std::ranges::find(next.buckets, name, &Bucket::name);
  if (found != next.buckets.end()) return &*found;
  return fail(ErrorCode::unknown_bucket, "there is no bucket " + std::string(name));
}

/// The id consists of the epoch's lineage and number, and a count within that epoch.
std::uint64_t new_index_id(const EpochContents& next) {
  std::uint64_t id = std::uint64_t{next.number.lineage} << 48 | next.number.number << 16;
  if (is_planted("index id reused")) id = 1;
  for (const Bucket& bucket : next.buckets) {
    for (const Index& index : bucket.indexes) {
      if (index.id >> 16 == id >> 16) id = std::max(id, index.id + 1);
    }
  }
  return id;
}

}  // namespace

Result<const Index*> find_index(const Bucket& bucket, std::string_view name) {
  const auto found = std::ranges::find(bucket.indexes, name, &Index::name);
  if (found != bucket.indexes.end()) return &*found;
  if (auto fine = check_may_have_indexes(bucket); !fine) return std::unexpected(fine.error());
  std::string names;
  for (const Index& index : bucket.indexes) names += (names.empty() ? "" : ", ") + index.name;
  return fail(ErrorCode::invalid_argument,
              "bucket " + bucket.name + " has no index " +
                  (is_index_name(name) ? std::string(name) : "with this name") + "; " +
                  (names.empty() ? "`cluster-admin index create` adds one" : "it has " + names));
}

Result<void> check_indexes(const Bucket& bucket) {
  if (bucket.indexes.empty()) return {};
  if (auto fine = check_may_have_indexes(bucket); !fine) return fine;
  if (bucket.indexes.size() > limits::indexes_a_bucket) {
    return fail(ErrorCode::invalid_argument, "bucket " + bucket.name + " can have at most " +
                                                 std::to_string(limits::indexes_a_bucket) +
                                                 " indexes");
  }
  for (const Index& index : bucket.indexes) {
    if (!is_index_name(index.name)) {
      return fail(ErrorCode::invalid_argument,
                  "the name of an index has 1 to " + std::to_string(limits::index_name_bytes) +
                      " letters, digits, _ or -, and begins with a letter or digit");
    }
    const bool is_twice = std::ranges::count(bucket.indexes, index.name, &Index::name) > 1 ||
                          std::ranges::count(bucket.indexes, index.id, &Index::id) > 1;
    const std::string fault = is_twice ? "it is stated twice" : fault_of_index(index);
    if (!fault.empty())
      return fail(ErrorCode::invalid_argument, "index " + index.name + ": " + fault);
  }
  return {};
}

Result<void> create_index(EpochContents& next, std::string_view bucket, Index index) {
  const auto found = bucket_named(next, bucket);
  if (!found) return std::unexpected(found.error());
  std::vector<Index>& indexes = (*found)->indexes;
  const auto same = std::ranges::find(indexes, index.name, &Index::name);
  if (same != indexes.end()) {
    const bool allows = same->form == TermForm::plain && index.form == TermForm::shown;
    if ((allows || same->form == index.form) && has_same_fields(*same, index)) {
      same->form = index.form;
      return {};
    }
    return fail(ErrorCode::refused,
                "bucket " + std::string(bucket) + " has an index " + index.name +
                    " already, with other fields or options; to change it, create one with "
                    "another name, and then drop this one");
  }
  std::size_t all = 0;
  // A restore has its own allowance, because its buckets may replace the present ones.
  for (const Bucket& each : next.buckets) {
    if (each.is_staging() == (*found)->is_staging()) all += each.indexes.size();
  }
  if (all >= limits::indexes_a_cluster) {
    return fail(ErrorCode::refused,
                "there are " + std::to_string(all) + " indexes, and a cluster cannot have more");
  }
  index.id = new_index_id(next);
  indexes.push_back(std::move(index));
  auto fine = check_indexes(**found);
  if (!fine) indexes.pop_back();
  return fine;
}

Result<void> drop_index(EpochContents& next, std::string_view bucket, std::string_view name) {
  const auto found = bucket_named(next, bucket);
  if (!found) return std::unexpected(found.error());
  if (auto index = find_index(**found, name); !index) return std::unexpected(index.error());
  std::erase_if((*found)->indexes, [name](const Index& index) { return index.name == name; });
  return {};
}

}  // namespace coterie
