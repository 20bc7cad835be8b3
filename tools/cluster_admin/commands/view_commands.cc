// Commands that send one request to a node's admin door and print the answer.

#include <string>

#include "base/text/base64.h"
#include "base/text/text.h"
#include "tools/cluster_admin/commands.h"

namespace coterie::admin_tool {
namespace {

int show_path(const Options& options, const std::string& path, View view) {
  const auto fetched = ask(options, path);
  return fetched ? show(options, fetched->body, view) : fetched.error();
}

struct RingOptions {
  std::string partition;
};

int run_ring(const Options& options, const RingOptions& own) {
  const std::string which =
      own.partition.empty() ? "" : "?partition=" + percent_encoded(own.partition);
  return show_path(options, "/v1/ring" + which, ring_view);
}

struct ExplainOptions {
  std::string key;
  std::string sort_key;
  std::string bucket = "default";
  bool is_base64 = false;
};

int run_explain(const Options& options, const ExplainOptions& own) {
  const auto encoded = [&own](const std::string& text) {
    return percent_encoded(own.is_base64 ? text : to_base64(text));
  };
  std::string path =
      "/v1/explain?bucket=" + percent_encoded(own.bucket) + "&key_base64=" + encoded(own.key);
  if (!own.sort_key.empty()) path += "&sort_key_base64=" + encoded(own.sort_key);
  return show_path(options, path, explain_view);
}

}  // namespace

Command members_command() {
  return plain_command(
      {.name = "members",
       .summary = "Show the nodes: state, addresses, votes, clock",
       .examples = R"(
  cluster-admin members                       show all nodes and their addresses)"},
      [](const Options& options) { return show_path(options, "/v1/members", members_view); });
}

Command ring_command() {
  return command_with<RingOptions>(
      {.name = "ring", .summary = "Show which nodes own which partitions", .examples = R"(
  cluster-admin ring --partition 12           show the owners of partition 12)"},
      [](OptionList& list, RingOptions& own) {
        list.add("-p,--partition", own.partition, "number of the only partition to show");
      },
      run_ring);
}

Command explain_command() {
  return command_with<ExplainOptions>(
      {.name = "explain",
       .summary = "Show which nodes hold a record, and if they agree",
       .details = "If the copies of the record differ, it also shows what each node lacks, and "
                  "what will repair it.",
       .examples = R"(
  cluster-admin explain n:00001740 --bucket wordnet
                                              show whether its copies agree)",
       .takes_any_bytes = true},
      [](OptionList& list, ExplainOptions& own) {
        list.add("KEY", own.key, "the record's partition key, or a Redis key",
                 {.is_required = true});
        list.add("-b,--bucket", own.bucket, "the record's bucket");
        list.add("-s,--sort-key", own.sort_key, "the record's sort key, if it has one");
        list.add_flag("--base64", own.is_base64, "KEY and the sort key are given in base64");
      },
      run_explain);
}

Command config_command() {
  return plain_command(
      {.name = "config", .summary = "Show the settings of the asked node", .examples = R"(
  cluster-admin config                        show the settings of the node)"},
      [](const Options& options) { return show_path(options, "/v1/config", config_view); });
}

}  // namespace coterie::admin_tool
