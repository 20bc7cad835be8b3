#include "tools/cluster_admin/commands/changes.h"

#include <cstdio>

#include "base/wire/feature_bits.h"
#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool {

int check_autopilot_support(const Options& options) {
  const auto document = ask_json(options, "/v1/members");
  if (!document) return document.error();
  for (const Json& node : document->at("nodes")) {
    const Json features = node.value("features", Json(0));
    if (node.at("self") != true || !features.is_number()) continue;
    if ((features.get<std::uint64_t>() & wire::autopilot_feature) != 0) continue;
    return complain(options, exit_degraded,
                    "the node at " + options.node + " runs an older release, which has no " +
                        "autopilot and cannot balance; upgrade all nodes first");
  }
  return exit_well;
}

std::expected<std::string, int> tell_changes(const Options& options, const std::string& order,
                                             const Retry& next_order) {
  return tell_node(options, changes_path, order, next_order);
}

PlanLook look_of(const Options& options) {
  return {.use_color = wants_color(), .again = again(options)};
}

int begin_plan(const Options& options, const std::string& hash, bool is_forced,
               const Retry& next_hash) {
  const auto order_for = [is_forced](const std::string& plan) {
    Json order = {{"action", "commit"}, {"hash", plan}};
    if (is_forced) order["force"] = true;
    return order.dump();
  };
  const auto answer = tell_changes(options, order_for(hash), [&] {
    return next_hash ? next_hash().transform(order_for) : std::nullopt;
  });
  if (!answer) return answer.error();
  if (options.json) {
    std::printf("%s", answer->c_str());
    return exit_well;
  }
  const Json document = Json::parse(*answer, nullptr, false);
  const bool has_begun =
      document.is_object() && document.contains("begun") && document["begun"].is_number_unsigned();
  if (!has_begun) {
    std::printf("committed; no data had to move, so the change is complete\n");
  } else {
    std::printf(
        "committed: change %s has begun. To see the progress: cluster-admin transfers --watch%s\n",
        document["begun"].dump().c_str(), again(options).c_str());
  }
  return exit_well;
}

}  // namespace coterie::admin_tool
