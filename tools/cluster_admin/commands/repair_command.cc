#include <cstdint>

#include "base/text/text.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/notes.h"
#include "tools/cluster_admin/commands/waiting.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/repair_views.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool {
namespace {

/// The options shared by the `verify` and `repair` commands.
struct CompareOptions {
  std::string member;
  std::string partition;
  std::string bucket;
  bool is_cancel = false;
};

struct RepairOptions {
  CompareOptions compared;
  bool is_accepting = false;
  bool is_sure = false;
};

std::expected<Json, int> order_of(const Options& options, const Members& members,
                                  const CompareOptions& own, const std::string& action) {
  Json order = {{"action", action}};
  if (!own.member.empty()) {
    const auto id = member_named(options, members, own.member);
    if (!id) return std::unexpected(id.error());
    order["member"] = *id;
  }
  if (!own.partition.empty()) {
    const auto number = whole_number<std::uint32_t>(own.partition);
    if (!number) return std::unexpected(usage_error(options, "--partition must be a number"));
    order["partition"] = *number;
  }
  if (!own.bucket.empty()) order["bucket"] = own.bucket;
  return order;
}

/// Runs `repair --accept-loss`: tells nodes to treat their copies as complete, even if acknowledged
/// writes may be missing. If own.is_sure is false, it only prints what would be lost.
int accept_loss(const Options& options, const Members& members, const RepairOptions& own) {
  const auto& compared = own.compared;
  if (compared.member.empty() == compared.partition.empty() || !compared.bucket.empty()) {
    return usage_error(
        options, "repair --accept-loss needs either --member or --partition, and no --bucket");
  }
  const auto order = order_of(options, members, compared, "accept_loss");
  if (!order) return order.error();
  const std::string which =
      compared.member.empty()
          ? "copies of partition " + compared.partition
          : "copies on node " + ask_names(options).label((*order)["member"].get<std::string>());
  if (!own.is_sure) {
    return complain(
        options, exit_usage,
        "this would declare the " + which +
            " complete although they may lack data, and delete their records that have a bad "
            "checksum. Acknowledged writes that no other owner holds would be lost for good, and "
            "deleted records may come back.\nDo it only if the nodes that could refill these "
            "copies "
            "will never return (cluster-admin status names them). To do it, add --yes");
  }
  const auto told = tell(options, members, "/v1/repair", order->dump(), "partitions");
  if (told.code != exit_well) return told.code;
  if (told.sum == 0)
    return complain(options, exit_usage, "nothing to accept: none of these copies lacks data");
  return show_done(options, {.action = "accept_loss", .what = "partitions", .count = told.sum},
                   with_commas(told.sum) +
                       " copies now count as complete. To compare them with the others: "
                       "cluster-admin repair");
}

/// Runs `repair` or `verify`: tells all nodes to compare their copies now, and waits until they
/// have finished. If own.is_cancel is true, it stops a running comparison instead.
int compare_now(const Options& options, const CompareOptions& own) {
  const auto members = members_of(options);
  if (!members) return members.error();
  if (own.is_cancel)
    return cancel_work(options, *members, "/v1/repair", "partitions", "comparison");
  const auto order = order_of(options, *members, own, options.command);
  if (!order) return order.error();
  const auto told = tell(options, *members, "/v1/repair", order->dump(), "partitions");
  if (told.code != exit_well) return told.code;
  if (told.sum == 0)
    return complain(options, exit_usage, "these options select no copies that could be compared");
  const auto read = [&told](const std::string& merged) -> Result<Progress> {
    const auto progress = repair_progress(merged, told.ids);
    if (!progress) return std::unexpected(progress.error());
    return Progress{
        .is_over = progress->is_over, .silent = progress->silent, .line = progress_text(*progress)};
  };
  const auto merged = wait_for_end(options, *members, "/v1/repair", read);
  if (!merged) return merged.error();
  return show_with_notes(options, *merged, repair_view, absent_member_notes(*members));
}

int run_repair(const Options& options, const RepairOptions& own) {
  if (!own.is_accepting || own.compared.is_cancel) return compare_now(options, own.compared);
  const auto members = members_of(options);
  return members ? accept_loss(options, *members, own) : members.error();
}

void declare_compare(OptionList& list, CompareOptions& own) {
  list.add("-m,--member", own.member,
           "compare only the partitions of this node: its name, its id, or its first digits");
  list.add("-p,--partition", own.partition, "compare only this partition");
  list.add("-b,--bucket", own.bucket, "compare only the records of this bucket");
  list.add_flag("--cancel", own.is_cancel, "stop the repair or verify that is in progress");
}

}  // namespace

Command repair_command() {
  return command_with<RepairOptions>(
      {.name = "repair",
       .summary = "Compare all copies now, and repair the differences",
       .details = "Nodes also do this by themselves from time to time. The command waits for the "
                  "end; Ctrl-C ends only the command, not the repair.",
       .examples = R"(
  cluster-admin repair                        repair all differences)"},
      [](OptionList& list, RepairOptions& own) {
        declare_compare(list, own.compared);
        list.add_flag("--accept-loss", own.is_accepting,
                      "declare copies complete that may lack data (--member or --partition)");
        list.add_flag("--yes", own.is_sure, "do what --accept-loss describes");
      },
      run_repair);
}

Command verify_command() {
  return command_with<CompareOptions>(
      {.name = "verify",
       .summary = "Compare all copies now, and change nothing",
       .details = "The command shows the keys whose copies differ. It waits for the end; Ctrl-C "
                  "ends only the command, not the comparison.",
       .examples = R"(
  cluster-admin verify --bucket wordnet       only show the differences)"},
      declare_compare, compare_now);
}

}  // namespace coterie::admin_tool
