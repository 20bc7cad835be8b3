#include "tools/cluster_admin/commands/index_command.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <thread>
#include <utility>

#include "ring/index.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/bucket_command.h"
#include "tools/cluster_admin/commands/waiting.h"
#include "tools/cluster_admin/views/index_views.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool {
namespace {

constexpr const char* indexes_path = "/v1/indexes";
constexpr auto index_poll_period = std::chrono::milliseconds(300);

struct IndexOptions {
  std::string action;
  std::string bucket;
  std::string name;
  std::vector<std::string> fields;
  std::string same_element;
  bool has_members = false;
  bool is_equal_only = false;
  bool shows_terms = false;
  bool is_unique = false;
  bool is_full_text = false;
  bool waits = false;
  bool is_sure = false;
};

std::string blocked_index_advice(const Json& row) {
  return index_title(row) +
         " is blocked, because a member encrypts its data. To allow readable values on the disk, "
         "run `cluster-admin index create` with the same fields and --plain-terms. Or drop the "
         "index, and create it with --equal-only";
}

Cell index_state_cell(const Json& row) {
  const std::string state = row.at("state").get<std::string>();
  if (state == "ready") return {state, Color::good};
  if (state != "building") return {state, state == "dropping" ? Color::faint : Color::bad};
  const double percent = std::floor(row.at("progress").get<double>() * 100);
  return {state + " " + with_digits(percent, 0) + " %", Color::warning};
}

std::vector<Cell> index_cells(const Json& row) {
  const std::string name = row.at("name").get<std::string>();
  const std::uint64_t wide = number(row, "wide");
  return {{row.at("bucket").get<std::string>()},
          {name.empty() ? std::string("(dropped)") : name},
          {index_fields_text(row)},
          {index_options_text(row)},
          index_state_cell(row),
          {with_commas(number(row, "entries"))},
          {bytes_text(number(row, "bytes"))},
          {with_commas(number(row, "missing"))},
          {wide == 0 ? std::string() : with_commas(wide), Color::warning}};
}

std::string silent_index_members(const Json& all) {
  std::string nodes;
  for (const std::string& id : all.at("silent").get<std::vector<std::string>>()) {
    nodes += (nodes.empty() ? "" : ", ") + shown_node(id);
  }
  if (nodes.empty()) return {};
  return "note: the numbers are too low, because these members did not answer and their copies "
         "are not counted: " +
         nodes + "\n";
}

/// Returns a /v1/indexes document that has only the indexes of `bucket`.
Json only_indexes_of(const std::string& bucket, const std::string& document) {
  Json all = Json::parse(document);
  std::erase_if(all.at("indexes").get_ref<Json::array_t&>(),
                [&bucket](const Json& row) { return row.at("bucket") != bucket; });
  return all;
}

int list_indexes(const Options& options, const std::string& bucket) {
  const auto asked = ask(options, indexes_path);
  if (!asked) return asked.error();
  if (bucket.empty()) return show(options, asked->body, indexes_view);
  const auto known = ask_json(options, buckets_path);
  if (!known) return known.error();
  if (entry_named(known->at("buckets"), bucket) != nullptr) {
    return show(options, only_indexes_of(bucket, asked->body).dump(2) + "\n", indexes_view);
  }
  return complain(
      options, exit_usage,
      Error{.code = ErrorCode::unknown_bucket, .message = "there is no bucket " + bucket});
}

/// Sends an order, and waits until the live nodes know its result.
std::expected<std::string, int> tell_indexes(const Options& options, const Json& order) {
  auto answer = tell_node(options, indexes_path, order.dump());
  if (answer) wait_for_others(options);
  return answer;
}

/// Asks until the index is no longer being built. Returns the last answer, with only that index.
std::expected<Json, int> wait_for_index(const Options& options, const IndexOptions& own) {
  ProgressLine line(!options.json);
  while (true) {
    const auto asked = ask(options, indexes_path);
    if (!asked) return std::unexpected(asked.error());
    Json all = only_indexes_of(own.bucket, asked->body);
    auto& rows = all.at("indexes").get_ref<Json::array_t&>();
    std::erase_if(rows, [&own](const Json& row) {
      return row.at("name") != own.name || row.at("state") == "dropping";
    });
    if (rows.empty() || rows.front().at("state") != "building") return all;
    line.show(index_title(rows.front()) + ": " + index_state_cell(rows.front()).text);
    std::this_thread::sleep_for(index_poll_period);
  }
}

/// Asks for a confirmation if the entries of the new index count for a size limit.
int confirm_growth(const Options& options, const IndexOptions& own) {
  if (own.is_sure || own.is_unique || own.is_full_text) return exit_well;
  const auto known = ask_json(options, buckets_path);
  if (!known) return known.error();
  const Json* bucket = entry_named(known->at("buckets"), own.bucket);
  if (bucket == nullptr || bucket->value("max_bytes", Json(0)) == 0) return exit_well;
  // Do not ask if the node refuses the command, or only adds --plain-terms to an existing index.
  if ((bucket->at("kind") == "linearizable" &&
       !bucket->value("redis_database", Json()).is_null()) ||
      entry_named(bucket->value("indexes", Json::array()), own.name) != nullptr)
    return exit_well;
  const std::string warning = "the entries of an index count for the size limit of the bucket " +
                              own.bucket + ", which may then " +
                              (bucket->at("evict") == "none" ? "refuse writes" : "evict records") +
                              ".\n";
  return confirm_by_name(
      options, {.warning = warning, .verb = "create", .thing = "index", .name = own.name});
}

/// Adds a --field to the order. A path may have colons, so only the name of a type counts as one.
void add_index_field(Json& order, const std::string& field) {
  const std::size_t colon = field.rfind(':');
  const std::string suffix = colon == std::string::npos ? "" : field.substr(colon + 1);
  const bool has_type = std::ranges::count(field_type_names, suffix) > 0;
  order["fields"].push_back(has_type ? field.substr(0, colon) : field);
  order["types"].push_back(has_type ? suffix : "any");
}

Json index_order_of(const IndexOptions& own) {
  Json order = {{"bucket", own.bucket},
                {"name", own.name},
                {"fields", Json::array()},
                {"types", Json::array()}};
  for (const std::string& field : own.fields) add_index_field(order, field);
  if (own.has_members) add_index_field(order, std::string(whole_value_field));
  // Older nodes refuse the settings that they do not know.
  const Json& types = order["types"];
  if (std::all_of(types.begin(), types.end(), [](const Json& type) { return type == "any"; }))
    order.erase("types");
  if (!own.same_element.empty()) order["same_element"] = own.same_element;
  order["terms"] = own.is_equal_only ? "hashed" : own.shows_terms ? "shown" : "plain";
  if (own.is_unique) order["unique"] = true;
  if (own.is_full_text) order["text"] = true;
  return order;
}

/// Warns of a field such as price:int, whose type is probably misspelt.
void warn_of_unknown_types(const Options& options, const IndexOptions& own) {
  for (const std::string& field : own.fields) {
    const std::size_t colon = field.rfind(':');
    if (colon == std::string::npos ||
        std::ranges::count(field_type_names, field.substr(colon + 1)) > 0)
      continue;
    complain(options, exit_well,
             "warning: all of " + field +
                 " counts as the name of the field. The types are :number, :time and :nocase. To "
                 "confirm the name, add :any");
  }
}

int run_index_create(const Options& options, const IndexOptions& own) {
  // The node says why it has no such indexes.
  const bool is_refused = own.is_unique || own.is_full_text;
  if (!is_refused && own.has_members != own.fields.empty()) {
    return usage_error(options, "say what to index: either --field PATH or --members");
  }
  if (own.is_equal_only && own.shows_terms) {
    return usage_error(options, "--equal-only does not go with --plain-terms");
  }
  if (const int code = confirm_growth(options, own); code != exit_well) return code;
  warn_of_unknown_types(options, own);
  const Json order = index_order_of(own);
  const auto answer = tell_indexes(options, order);
  if (!answer) return answer.error();
  if (!own.waits) {
    return show(options, *answer,
                Rendered{index_title(order) +
                         " is being built, unless it existed before. It answers queries when it is "
                         "ready. To see the "
                         "progress: cluster-admin index list" +
                         again(options) + "\n"});
  }
  const auto last = wait_for_index(options, own);
  if (!last) return last.error();
  if (last->at("indexes").empty()) {
    return complain(options, exit_degraded, index_title(order) + " was dropped during its build");
  }
  return show(options, last->dump(2) + "\n", indexes_view);
}

int run_index_drop(const Options& options, const IndexOptions& own) {
  const Json order = {{"bucket", own.bucket}, {"name", own.name}};
  if (!own.is_sure) {
    const std::string warning = "this erases " + index_title(order) +
                                " on all nodes. Its queries fail; the records stay.\n";
    const int code = confirm_by_name(
        options, {.warning = warning, .verb = "drop", .thing = "index", .name = own.name});
    if (code != exit_well) return code;
  }
  const auto answer = send_index_drop(options, own.bucket, own.name);
  if (!answer) return answer.error();
  return show(
      options, *answer,
      Rendered{index_title(order) + " is dropped. The nodes free its space in the background.\n"});
}

int run_index(const Options& options, const IndexOptions& own) {
  const bool has_create_options = !own.fields.empty() || own.has_members || own.is_equal_only ||
                                  own.shows_terms || own.is_unique || own.is_full_text ||
                                  own.waits || !own.same_element.empty();
  if (has_create_options && own.action != "create") {
    return usage_error(
        options,
        "--field, --members, --same-element, --equal-only, --plain-terms, --unique, --text and "
        "--wait are only for index create");
  }
  if (own.action.empty() || own.action == "list") {
    if (!own.name.empty()) return usage_error(options, "index list takes a BUCKET, but no NAME");
    return list_indexes(options, own.bucket);
  }
  if (own.bucket.empty() || own.name.empty()) {
    return usage_error(options, "name the bucket and the index: cluster-admin index " + own.action +
                                    " BUCKET NAME");
  }
  return own.action == "create" ? run_index_create(options, own) : run_index_drop(options, own);
}

void declare_index(OptionList& list, IndexOptions& own) {
  list.add("ACTION", own.action,
           "list: show the state and size of indexes; create: add one to a bucket; drop: erase one",
           {.choices = {"list", "create", "drop"}});
  list.add("BUCKET", own.bucket, "the bucket; without it, list shows the indexes of all buckets");
  list.add("NAME", own.name, "name of the index to create or drop");
  list.add("--field", own.fields,
           "a field of JSON values, such as address.city, or a text field of maps. Repeat it for "
           "up to four fields; a query gives their values in this order. Add :number, :time or "
           ":nocase to compare the values in that way",
           {.may_be_empty = false});
  list.add("--same-element", own.same_element,
           "the path of an array, such as items. The fields within it then come from the same "
           "element, instead of from any two",
           {.may_be_empty = false});
  list.add_flag("--members", own.has_members,
                "index the members of sets, or whole JSON values, instead of a field");
  list.add_flag("--equal-only", own.is_equal_only,
                "store only keyed hashes of the indexed values. The index then finds equal "
                "values, but no ranges or prefixes");
  list.add_flag("--plain-terms", own.shows_terms,
                "allow readable indexed values on the disks of nodes that encrypt their data");
  list.add_flag("--wait", own.waits, "wait until the index is ready on all members that answer");
  list.add_flag("--unique", own.is_unique,
                "not supported; make a unique name a key in a linearizable bucket");
  list.add_flag("--text", own.is_full_text,
                "not supported; to find words, store them in an array and index that field");
  list.add_flag("--yes", own.is_sure,
                "do not ask before a drop, or before indexing a bucket that has a size limit");
}

}  // namespace

Result<Rendered> indexes_view(const std::string& document, bool use_color) {
  return read_document(document, [&](const Json& all) {
    Table table({{"bucket"},
                 {"index"},
                 {"fields"},
                 {"option"},
                 {"state"},
                 {"entries", true},
                 {"size", true},
                 {"left out", true},
                 {"too many terms", true}});
    std::string advice;
    std::string remarks;
    bool is_well = true;
    for (const auto& row : all.at("indexes")) {
      table.add(index_cells(row));
      if (row.at("state") == "blocked") advice += blocked_index_advice(row) + "\n";
      if (row.at("state") != "building") remarks += index_remarks(row);
      is_well = is_well && row.at("state") != "blocked" && row.at("state") != "overfull";
    }
    if (table.empty()) {
      return Rendered{.text =
                          "there are no indexes. To add one: cluster-admin index create "
                          "BUCKET NAME --field PATH\n"};
    }
    return Rendered{.text = table.text(use_color) + remarks + advice + silent_index_members(all),
                    .is_well = is_well};
  });
}

std::expected<std::string, int> send_index_drop(const Options& options, const std::string& bucket,
                                                const std::string& name) {
  return tell_indexes(
      options, {{"action", "drop"}, {"bucket", bucket}, {"name", name}, {"confirmed", true}});
}

void wait_for_indexes_of(const Options& options, const std::string& bucket) {
  ProgressLine line(!options.json);
  const auto shows_build = [&](const Json& all) {
    for (const auto& row : all.at("indexes")) {
      if (row.at("bucket") != bucket || row.at("state") != "building") continue;
      line.show(index_title(row) + ": " + index_state_cell(row).text);
      return true;
    }
    return false;
  };
  for (auto pause = index_poll_period / 10;; pause = std::min(2 * pause, index_poll_period)) {
    const auto asked = ask_quietly(options, indexes_path);
    if (!asked || !read_document(asked->body, shows_build).value_or(false)) return;
    std::this_thread::sleep_for(pause);
  }
}

void warn_of_blocked_indexes(const Options& options, const std::vector<std::string>& buckets) {
  const auto asked = ask_quietly(options, indexes_path);
  if (!asked) return;
  const auto warn = [&](const Json& all) {
    for (const auto& row : all.at("indexes")) {
      const bool is_meant = std::ranges::count(buckets, row.at("bucket").get<std::string>()) != 0;
      if (!is_meant || row.at("state") != "blocked") continue;
      complain(options, exit_well, "warning: " + blocked_index_advice(row));
    }
    return true;
  };
  // Older nodes answer with an error. They have no indexes.
  (void)read_document(asked->body, warn);
}

Command index_command() {
  return command_with<IndexOptions>(
      {.name = "index",
       .summary = "List the indexes, or create or drop one",
       .details =
           "An index finds the records of a bucket by their content; `coterie find` "
           "queries it. The nodes build a new index in the background, while clients write. A "
           "value without the first field is stored, but no query finds it. If nodes encrypt their "
           "data, create needs --equal-only or --plain-terms.",
       .examples = R"(
  cluster-admin index create orders by_customer --field customer --field placed
                                              finds a customer's orders, sorted by date
  cluster-admin index create users by_mail --field email:nocase
                                              finds an address in upper or lower case
  cluster-admin index list orders             shows the progress and the size
  cluster-admin index drop orders by_customer asks before it erases the index)"},
      declare_index, run_index);
}

}  // namespace coterie::admin_tool
