#include "tests/sim/faults/key_rotations.h"

#include <set>
#include <vector>

namespace coterie::sim {
namespace {

std::vector<KeyReport::Key> gossip_keys_of(SimNode& node) {
  std::vector<KeyReport::Key> out;
  node.order_keys({}, [&out](const Result<KeyReport>& report) { out = report->keys; });
  return out;
}

}  // namespace

void KeyRotations::start() {
  if (cluster_.nodes().size() < 2 || cluster_.nodes()[0]->config().tls.certificate.empty()) return;
  auto& world = cluster_.world();
  const Duration pause = std::chrono::milliseconds(random_.below(4000));
  next_ = world.schedule(world.life(cluster_.clients().front()->index()), pause, "keys", [this] {
    SimNode& node = *cluster_.nodes()[random_.below(cluster_.nodes().size())];
    if (node.is_ready()) give_order(node);
    start();
  });
}

void KeyRotations::give_order(SimNode& node) {
  const auto keys = gossip_keys_of(node);
  KeyOrder order{.action = KeyOrder::Action::add};
  if (keys.size() > 1) {
    order = {keys.back().is_used ? KeyOrder::Action::retire : KeyOrder::Action::use,
             keys.back().id};
  }
  node.order_keys(order, [](const Result<KeyReport>&) {});
}

std::optional<Violation> KeyRotations::judge() {
  if (!next_) return std::nullopt;
  for (int second = 0; second < 120; ++second) {
    std::set<std::uint32_t> used;
    for (const auto& node : cluster_.nodes()) {
      if (node->is_gone() || !node->is_up()) continue;
      for (const auto& key : gossip_keys_of(*node)) {
        if (key.is_used) used.insert(key.id);
      }
    }
    if (used.size() == 1) return std::nullopt;
    cluster_.world().run_for(1s);
  }
  return Violation{"progress", "the healed cluster does not agree on a gossip key"};
}

}  // namespace coterie::sim
