#include <cstdio>
#include <string>

#include "base/text/byte_sizes.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/commands/changes.h"
#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool {
namespace {

struct RatesOptions {
  std::string streams;
  std::string repairs;
};

/// A number without a unit is refused, because `backup --rate 64` means megabytes.
Result<Json> rates_order(const RatesOptions& own) {
  Json order = {{"action", "set_rates"}};
  for (const auto& [name, text] : {std::pair("streams", own.streams), {"repairs", own.repairs}}) {
    if (text.empty()) continue;
    const auto bytes = text == "default" ? std::optional<std::uint64_t>(0) : size_in(text);
    if (!bytes || (text != "default" && (*bytes == 0 || text.back() <= '9'))) {
      return fail(ErrorCode::invalid_argument,
                  "--" + std::string(name) +
                      ": write the bytes per second with a unit, like 200MB, or write default");
    }
    order[name] = *bytes;
  }
  return order;
}

std::string rate_line(const Json& rates, const std::string& name, const std::string& whose,
                      const std::string& setting) {
  const Json& rate = rates.at(name);
  if (rate.is_null()) return name + ": each node uses its setting " + setting + "\n";
  return name + ": " + size_text(rate.get<std::uint64_t>()) + " per second for each " + whose +
         "\n";
}

int run_rates(const Options& options, const RatesOptions& own) {
  const auto order = rates_order(own);
  if (!order) return usage_error(options, order.error().message);
  const auto before = ask(options, changes_path);
  if (!before) return before.error();
  if (!Json::parse(before->body).contains("rates")) {
    return complain(options, exit_degraded,
                    "this node runs a release without rates for the cluster; upgrade all nodes");
  }
  const auto answer = order->size() > 1 ? tell_changes(options, order->dump()) : before->body;
  if (!answer) return answer.error();
  const Json rates = Json::parse(*answer).at("rates");
  const std::string text =
      options.json ? *answer
                   : rate_line(rates, "streams", "node", "streams.bytes_per_second") +
                         rate_line(rates, "repairs", "shard", "anti_entropy.bytes_per_second");
  std::printf("%s", text.c_str());
  return exit_well;
}

}  // namespace

Command rates_command() {
  return command_with<RatesOptions>(
      {.name = "rates",
       .summary = "Show or set how fast streams and repairs may run",
       .details = "A rate holds at once for all nodes, also for those that join later.",
       .examples = R"(
  cluster-admin rates --streams 200MB         let a join or a leave run faster
  cluster-admin rates --streams default       return to the nodes' own settings)"},
      [](OptionList& list, RatesOptions& own) {
        list.add("--streams", own.streams,
                 "bytes that a node may receive per second in a join, leave, replace or refill, "
                 "such as 200MB; or default");
        list.add("--repairs", own.repairs,
                 "bytes that a shard may use per second to compare and repair copies; or default");
      },
      run_rates);
}

}  // namespace coterie::admin_tool
