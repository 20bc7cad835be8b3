#include "tools/cluster_admin/commands/bucket_command.h"

#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <iostream>
#include <ranges>
#include <utility>
#include <vector>

#include "base/text/byte_sizes.h"
#include "base/text/text.h"
#include "tools/cli/command_line.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/changes.h"
#include "tools/cluster_admin/commands/index_command.h"
#include "tools/cluster_admin/commands/notes.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"
#include "tools/repeat.h"

namespace coterie::admin_tool {
namespace {

constexpr tool::Repetition others_polls{std::chrono::seconds(5), std::chrono::milliseconds(50)};
/// This is short, because a firewall may hide the other admin ports. Gossip then ends the wait.
constexpr auto others_timeout = std::chrono::milliseconds(500);

std::string plain(const Json& value) {
  return value.is_string() ? value.get<std::string>() : value.dump();
}

/// Returns a text such as "0 (tags)". Nodes of earlier versions send no Redis settings.
std::string redis_cell(const Json& bucket) {
  const Json database = bucket.value("redis_database", Json());
  const Json layout = bucket.value("redis_layout", Json());
  if (database.is_null() && layout.is_null()) return {};
  return (database.is_null() ? "-" : plain(database)) +
         (layout.is_null() ? "" : " (" + plain(layout) + ")");
}

/// Nodes of earlier versions do not count. A count that lacks partitions gets a ">".
std::string count_cell(const Json& bucket, const char* name, std::string (*text)(std::uint64_t)) {
  if (!bucket.contains(name)) return {};
  return (bucket.value("is_complete", true) ? "" : ">") +
         text(bucket.at(name).get<std::uint64_t>());
}

std::string limit_cell(const Json& bucket) {
  const auto bytes = bucket.value("max_bytes", std::uint64_t{0});
  const std::string evict = bucket.value("evict", "none");
  if (bytes == 0) return {};
  return size_text(bytes) + (evict == "none" ? "" : " (" + evict + ")");
}

/// Adds the keys and bytes of each bucket to the document of the ring, if the node can tell them.
std::string with_sizes(const Options& options, const std::string& document) {
  const auto asked = ask_quietly(options, "/v1/buckets");
  if (!asked) return document;
  const auto join = [&document](const Json& sizes) {
    Json ring = Json::parse(document);
    for (auto& bucket : ring.at("buckets")) {
      for (const auto& size : sizes.at("buckets")) {
        if (size.at("id") == bucket.at("id")) bucket.update(size);
      }
    }
    return ring.dump(2) + "\n";
  };
  return read_document(asked->body, join).value_or(document);
}

/// Returns the id of the node that has sent this /v1/members document, if that node has `epoch` or
/// a newer one. Otherwise returns an empty text.
std::string id_if_current(const std::string& document, EpochNumbers epoch) {
  const auto read = [epoch](const Json& members) {
    for (const auto& node : members.at("nodes")) {
      if (node.at("self").get<bool>() && epoch_of(node) >= epoch) return plain(node.at("id"));
    }
    return std::string();
  };
  return read_document(document, read).value_or("");
}

}  // namespace

int confirm_by_name(const Options& options, const Confirmation& asked) {
  const std::string words = asked.warning + "To " + asked.verb + " the " + asked.thing;
  if (isatty(STDIN_FILENO) == 0 || isatty(STDERR_FILENO) == 0) {
    return complain(options, exit_usage, words + ", add --yes");
  }
  std::fprintf(stderr, "Warning: %s, type its name: ", words.c_str());
  std::string typed;
  std::getline(std::cin, typed);
  if (typed == asked.name) return exit_well;
  return complain(options, exit_degraded,
                  "this is not the name of the " + asked.thing + "; nothing was changed");
}

void wait_for_others(const Options& options) {
  std::string behind;
  const auto is_known_to_all = [&] {
    const auto asked = ask_quietly(options, "/v1/members");
    const auto ask_nodes = [&](const std::vector<Address>& addresses) {
      return fetch_all(with_advertised_nodes(options.access, options.node, asked->body), addresses,
                       "/v1/members", others_timeout);
    };
    behind = asked ? nodes_behind(asked->body, ask_nodes).value_or("") : "";
    return behind.empty();
  };
  if (tool::repeat_until(others_polls, is_known_to_all)) return;
  complain(options, exit_well,
           "these nodes may not know the change yet; they will fetch it by themselves: " + behind);
}

Result<std::string> nodes_behind(const std::string& document, const AskNodes& ask_nodes) {
  return read_document(document, [&](const Json& members) {
    const auto ours = epoch_of(members.at("cluster"));
    std::vector<Json> behind;
    std::vector<Address> addresses;
    for (const auto& node : members.at("nodes")) {
      const bool counts = node.at("member").get<bool>() && node.at("state") == "alive";
      // Just after a start, gossip may not have brought a node's epoch yet.
      if (!counts || (!node.at("epoch").is_null() && epoch_of(node) >= ours)) continue;
      behind.push_back(node);
      const auto address = Address::parse(plain(node.at("addresses").at("admin")));
      if (address) addresses.push_back(*address);
    }
    for (const auto& answer : ask_nodes(addresses)) {
      const std::string id = answer ? id_if_current(answer->body, ours) : "";
      std::erase_if(behind, [&id](const Json& node) { return node.at("id") == id; });
    }
    std::string out;
    for (const auto& node : behind) out += (out.empty() ? "" : ", ") + plain(node.at("name"));
    return out;
  });
}

Result<Rendered> buckets_view(const std::string& document, bool use_color) {
  return read_document(document, [&](const Json& ring) {
    Table table({{"bucket"},
                 {"r", true},
                 {"w", true},
                 {"kind"},
                 {"sloppy"},
                 {"durability"},
                 {"resolver"},
                 {"expires after", true},
                 {"Redis database"},
                 {"compression"},
                 {"feed keeps", true},
                 {"keys", true},
                 {"size", true},
                 {"limit"},
                 {"max rate"}});
    for (const auto& bucket : ring.at("buckets")) {
      const std::string compression = bucket.value("compression", "none");
      const auto seconds = bucket.at("time_to_live_s").get<std::uint64_t>();
      const std::uint64_t feed = bucket.value("feed_s", std::uint64_t{0});
      table.add({{plain(bucket.at("name"))},
                 {plain(bucket.at("r"))},
                 {plain(bucket.at("w"))},
                 // Nodes of earlier versions do not send the kind. Their buckets are "eventual".
                 {bucket.value("kind", "eventual")},
                 {bucket.at("sloppy").get<bool>() ? "yes" : "no"},
                 {plain(bucket.at("durability"))},
                 {plain(bucket.at("resolver"))},
                 {seconds == 0 ? "never" : seconds_text(seconds)},
                 {redis_cell(bucket)},
                 {compression == "none" ? "" : compression},
                 {feed == 0 ? "" : seconds_text(feed)},
                 {count_cell(bucket, "keys", with_commas)},
                 {count_cell(bucket, "bytes", bytes_text)},
                 {limit_cell(bucket)},
                 {rate_text(max_rate_of(bucket))}});
    }
    return Rendered{.text = table.text(use_color)};
  });
}

namespace {

struct BucketOptions {
  std::string action;
  std::string name;
  std::string r;
  std::string w;
  std::string time_to_live;
  std::string kind;
  std::string durability;
  std::string resolver;
  std::string database_number;
  std::string key_layout;
  std::string compression;
  std::string feed;
  std::string max_size;
  std::string evict;
  std::vector<std::string> max_rate;
  bool is_sloppy = false;
  bool is_s3 = false;
  bool is_sure = false;

  bool operator==(const BucketOptions&) const = default;
};

/// Sends an order to the node that --node names, and prints the result.
int tell_buckets(const Options& options, const Json& order, const std::string& done) {
  const auto answer = tell_changes(options, order.dump());
  if (!answer) return answer.error();
  return show_with_notes(options, *answer, Rendered{done + "\n"},
                         bucket_notes(options, order.dump()));
}

/// Adds the values of --max-rate to an order. An empty value counts as not given.
Result<void> add_max_rate(Json& order, const std::vector<std::string>& values) {
  std::string list;
  for (const std::string& value : values) {
    if (!value.empty()) list += (list.empty() ? "" : ",") + value;
  }
  const auto rate = rate_in(list);
  if (!rate) return std::unexpected(rate.error());
  if (rate->requests) order["max_requests_per_second"] = *rate->requests;
  if (rate->bytes) order["max_bytes_per_second"] = *rate->bytes;
  return {};
}

/// Warns of a rate such as 5k, which limits bytes, although it reads like a number of requests.
void warn_of_bare_sizes(const Options& options, const std::vector<std::string>& values) {
  for (const std::string& value : values) {
    for (const auto part : std::views::split(value, ',')) {
      std::string_view item = trimmed(std::string_view(part));
      if (item.ends_with("/s")) item.remove_suffix(2);
      const auto bytes = whole_number(item) ? std::nullopt : size_in(item);
      if (!bytes || *bytes == 0 || lower_case(item).ends_with('b')) continue;
      complain(
          options, exit_well,
          "warning: --max-rate " + std::string(item) + " limits bytes. Write " + size_text(*bytes) +
              " for bytes per second. For requests per second instead, write --max-rate none," +
              std::to_string(*bytes));
    }
  }
}

/// Prints both rate limits of a bucket, because a limit that the user has not stated stays.
void show_max_rate(const Options& options, const std::string& name) {
  const auto asked = ask_quietly(options, buckets_path);
  if (!asked) return;
  const auto read = [&name](const Json& ring) -> std::string {
    const Json* bucket = entry_named(ring.at("buckets"), name);
    if (bucket == nullptr || !max_rate_of(*bucket).sets_limit()) return {};
    return "Its rate limit in the whole cluster is " + rate_words(max_rate_of(*bucket)) + ".\n";
  };
  std::fputs(read_document(asked->body, read).value_or("").c_str(), stdout);
}

/// Creates a bucket or changes its settings.
int write_bucket(const Options& options, const BucketOptions& own) {
  Json order = {{"action", own.action + "_bucket"}, {"name", own.name}};
  const auto add = [&order](const char* name, const std::string& value) {
    if (!value.empty()) order[name] = value;
  };
  add("r", own.r);
  add("w", own.w);
  add("kind", own.kind);
  add("durability", own.durability);
  add("resolver", own.resolver);
  add("time_to_live_s", own.time_to_live);
  add("redis_database", own.database_number);
  add("redis_layout", own.key_layout);
  add("compression", own.compression);
  add("feed_s", own.feed);
  add("max_bytes", own.max_size);
  add("evict", own.evict);
  if (const auto fine = add_max_rate(order, own.max_rate); !fine) {
    return usage_error(options, "--max-rate: " + fine.error().message);
  }
  warn_of_bare_sizes(options, own.max_rate);
  if (own.is_sloppy) order["sloppy"] = true;
  if (own.is_s3) order["s3"] = true;
  const std::string what = own.action == "create" ? "is created" : "is changed";
  const int code = tell_buckets(
      options, order,
      "bucket " + own.name + " " + what + ". To see all buckets: cluster-admin bucket list");
  if (code == exit_well && !options.json && !own.max_rate.empty()) show_max_rate(options, own.name);
  if (code == exit_well) wait_for_others(options);
  return code;
}

/// Returns the bucket's entry in the ring, or an empty object if the node does not show it.
Json bucket_entry(const Options& options, const std::string& name) {
  const auto asked = ask_quietly(options, buckets_path);
  const auto look = [&name](const Json& ring) {
    const Json* bucket = entry_named(ring.at("buckets"), name);
    return bucket == nullptr ? Json::object() : *bucket;
  };
  return asked ? read_document(asked->body, look).value_or(Json::object()) : Json::object();
}

/// Returns a line of warning for each thing that is deleted with a bucket, besides its records.
std::string deletion_warnings(const Json& bucket, const std::string& name) {
  std::string out;
  for (const auto& index : bucket.value("indexes", Json::array())) {
    out += (out.empty() ? "The bucket's indexes are deleted with it: " : ", ") +
           plain(index.value("name", Json()));
  }
  if (!out.empty()) out += ". `cluster-admin bucket empty " + name + "` keeps indexes.\n";
  if (bucket.value("redis_layout", Json()).is_null()) return out;
  return out +
         "If this bucket holds the Redis catalog, all Redis databases lose their functions, "
         "their stored scripts and the setting notify-keyspace-events.\n";
}

int confirm_deletion(const Options& options, const std::string& name, const std::string& more) {
  const std::string warning = "this erases all data and indexes of bucket " + name +
                              " on all nodes. Only a backup can bring it back.\n" + more;
  return confirm_by_name(options,
                         {.warning = warning, .verb = "delete", .thing = "bucket", .name = name});
}

int delete_bucket(const Options& options, const BucketOptions& own) {
  const std::string warning = deletion_warnings(bucket_entry(options, own.name), own.name);
  int code = own.is_sure ? exit_well : confirm_deletion(options, own.name, warning);
  if (code != exit_well) return code;
  if (own.is_sure) std::fputs(warning.c_str(), stderr);
  code = tell_buckets(
      options, {{"action", "delete_bucket"}, {"name", own.name}, {"confirmed", true}},
      "bucket " + own.name + " is deleted. The nodes erase its data in the background.");
  if (code == exit_well) wait_for_others(options);
  return code;
}

int empty_bucket(const Options& options, const BucketOptions& own) {
  BucketOptions bare;
  bare.action = own.action;
  bare.name = own.name;
  bare.is_sure = own.is_sure;
  if (own != bare) {
    return usage_error(options, "bucket empty keeps all settings; change them with bucket set");
  }
  if (!own.is_sure) {
    const std::string warning = "this erases all records of bucket " + own.name +
                                " on all nodes. Only a backup can bring them back.\n";
    const int answer = confirm_by_name(
        options, {.warning = warning, .verb = "empty", .thing = "bucket", .name = own.name});
    if (answer != exit_well) return answer;
  }
  Json order = {{"action", "empty_bucket"}, {"name", own.name}, {"confirmed", true}};
  const Json bucket = bucket_entry(options, own.name);
  if (bucket.contains("id")) order["id"] = bucket.at("id");
  const auto answer = tell_changes(options, order.dump());
  if (!answer) return answer.error();
  const auto read_notes = [](const Json& document) {
    Notes out;
    for (const auto& node : document.at("unconfirmed")) {
      out.push_back("node " + shown_node(plain(node)) +
                    " has not confirmed this, and erases its records when it is back. If it still "
                    "runs, its clients may read them until then, and their writes are erased too");
    }
    return out;
  };
  const int code =
      show_with_notes(options, *answer,
                      Rendered{"bucket " + own.name +
                               " is empty, and keeps its settings and indexes. The nodes free "
                               "its space in the background.\n"},
                      read_document(*answer, read_notes).value_or(Notes()));
  // A user who interrupts the wait must know that the records are gone.
  std::fflush(stdout);
  if (!bucket.value("indexes", Json::array()).empty()) {
    wait_for_indexes_of(options, own.name);
  }
  return code;
}

int run_bucket(const Options& options, const BucketOptions& own) {
  const bool is_list = own.action.empty() || own.action == "list";
  const bool is_fence = own.action == "fence";
  if ((is_list || is_fence) != own.name.empty()) {
    return usage_error(
        options,
        is_list || is_fence
            ? std::string("bucket ") + (is_list ? "list" : "fence") + " takes no NAME"
            : "the name of the bucket is missing: cluster-admin bucket " + own.action + " NAME");
  }
  if (own.is_s3 && own.action != "set") {
    return usage_error(options, "--s3 is only for set; S3 clients create and delete S3 buckets");
  }
  if (is_fence) {
    return tell_buckets(options, {{"action", "fence_buckets"}},
                        "a change has begun that moves no data. When it has ended, an earlier, "
                        "lower R no longer counts, and refilled copies vote in linearizable "
                        "buckets. To see the progress: cluster-admin transfers --watch" +
                            again(options));
  }
  if (own.action == "delete") return delete_bucket(options, own);
  if (own.action == "empty") return empty_bucket(options, own);
  if (!is_list) return write_bucket(options, own);
  const auto asked = ask(options, buckets_path);
  return asked ? show(options, with_sizes(options, asked->body), buckets_view) : asked.error();
}

void declare_bucket(OptionList& list, BucketOptions& own) {
  list.add("ACTION", own.action,
           "list: show all buckets; create: make one; set: change R, W, the time to live, the "
           "compression, the feed, the limits or the Redis database of one; empty: erase all "
           "records of one, and keep its settings and indexes; delete: erase one "
           "with all its data and indexes; "
           "fence: forget that buckets had a lower R, and let refilled copies vote",
           {.choices = {"list", "create", "set", "empty", "delete", "fence"}});
  list.add("NAME", own.name, "name of the bucket to create, set, empty or delete");
  list.add("--r", own.r, "number of owners that must answer a read, or local or each");
  list.add("--w", own.w,
           "number of owners that must hold a write before it is acknowledged, or local (a "
           "majority in the client's site) or each (a majority in every site)");
  tool::take_time(list.add("--time-to-live", own.time_to_live,
                           "time after which values expire that have no time to live of their own: "
                           "5s, 10m, 1h, 7d; 0 means never"),
                  {.unit = std::chrono::seconds(1)});
  list.add(
      "--kind", own.kind,
      "for create: eventual (owners take writes while others are away) or linearizable (changes "
      "happen one after the other, and may have conditions)",
      {.choices = {"eventual", "linearizable"}});
  list.add("--durability", own.durability,
           "for create: when a write is acknowledged: commit (after its sync) or interval (a sync "
           "follows "
           "within 100 ms)",
           {.choices = {"commit", "interval"}});
  list.add("--resolver", own.resolver,
           "for create: what happens to concurrent values: siblings (all stay), lww (the last "
           "write wins) or merge (counters, sets and maps whose changes all count)",
           {.choices = {"siblings", "lww", "merge"}});
  list.add("--compression", own.compression,
           "compress records on disk and between nodes: lz4 (less CPU), zstd (less space) or none",
           {.choices = {"none", "lz4", "zstd"}});
  tool::take_time(list.add("--feed", own.feed,
                           "keep the bucket's changes for this time, so that `coterie changes` can "
                           "read them: 10m, 24h, 7d; 0 turns the feed off"),
                  {.unit = std::chrono::seconds(1)});
  list.add("--max-size", own.max_size,
           "limit for the size of the bucket's keys and values: 500MB, 1GB, 2GiB, or none");
  list.add("--evict", own.evict,
           "what happens at that limit: none (further data is refused), lru (the keys that were "
           "used longest ago are deleted) or volatile (the same, but only keys that expire)",
           {.choices = {"none", "lru", "volatile"}});
  list.add(
      "--max-rate", own.max_rate,
      "limit for the bucket in the whole cluster: requests per second (1000), bytes per second "
      "(10MiB), or both (1000,10MiB). A limit that you do not state stays; none removes both");
  list.add("--redis-database", own.database_number,
           "the number with which Redis clients select the bucket, or none");
  list.add("--redis-layout", own.key_layout,
           "where Redis keys lie: tags (on all nodes; keys with one hash tag are together) or "
           "atomic (all keys are together). It cannot be changed later",
           {.choices = {"tags", "atomic"}});
  list.add_flag("--sloppy", own.is_sloppy,
                "for create: accept writes at other nodes when owners are away");
  list.add_flag("--s3", own.is_s3,
                "for set with --max-size: mean the S3 bucket, even if another bucket has its name");
  list.add_flag("--yes", own.is_sure, "for empty and delete: do not ask for a confirmation");
}

}  // namespace

Command bucket_command() {
  return command_with<BucketOptions>(
      {.name = "bucket",
       .summary = "List the buckets, or create, change, empty or delete one",
       .examples = R"(
  cluster-admin bucket create pages --time-to-live 1h
                                              its values expire after an hour
  cluster-admin bucket create locks --kind linearizable
                                              for locks, counters and conditional writes
  cluster-admin bucket create events --feed 24h
                                              programs can follow its changes
  cluster-admin bucket set cache --max-size 1GB --evict lru
                                              keeps the keys that were used last
  cluster-admin bucket set shop --max-rate 1000,10MiB
                                              refuses more requests or bytes per second
  cluster-admin bucket empty shop --yes       erases its records, and keeps its indexes
  cluster-admin bucket delete pages           asks before it erases the data)"},
      declare_bucket, run_bucket);
}

}  // namespace coterie::admin_tool
