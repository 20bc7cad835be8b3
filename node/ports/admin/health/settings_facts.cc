#include "node/ports/admin/health/settings_facts.h"

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <string_view>

#include "node/common/account_modes.h"
#include "node/common/shared_settings.h"

namespace coterie::admin {
namespace {

using NodesByValue = std::map<std::string, std::vector<NodeId>>;

/// The modes between which a round of docs/guides/upgrade.md changes. Nodes without a certificate
/// report the TLS mode `off`.
constexpr auto modes_of_a_round = std::to_array<std::array<std::string_view, 2>>({
    {"off", R"("accept")"},
    {R"("accept")", R"("send")"},
    {R"("send")", R"("require")"},
    {R"("off")", R"("optional")"},
    {R"("optional")", R"("required")"},
});

bool is_within_a_round(const NodesByValue& values) {
  return values.size() == 2 && std::ranges::any_of(modes_of_a_round, [&values](const auto& modes) {
           return values.contains(std::string(modes[0])) && values.contains(std::string(modes[1]));
         });
}

void judge_shared_values(const RingView& view, std::vector<Problem>& out) {
  std::map<std::string, NodesByValue> settings;
  for (const PeerView& peer : view.peers) {
    const bool counts =
        peer.liveness == wire::Liveness::alive && view.epoch->member(peer.node) != nullptr;
    if (!counts || peer.settings == nullptr) continue;
    for (const auto& [name, value] : peer.settings->values) {
      settings[name][value].push_back(peer.node);
    }
  }
  for (const auto& [name, values] : settings) {
    if (values.size() < 2) continue;
    std::string text;
    for (const auto& [value, nodes] : values) {
      text += text.empty() ? name + " is " : " but ";
      text.append(value).append(" at ").append(redis::nodes_named(nodes));
    }
    // Operators wait for the exit code 0 between the nodes of a round.
    const bool is_expected = is_within_a_round(values);
    text += is_expected ? "; that is right only while you change the mode node by node"
                        : "; write the same value into all files, and restart those nodes";
    out.push_back({is_expected ? Level::ok : Level::degraded, "settings_differ", text, {}});
  }
}

void judge_accounts(const Facts& facts, std::vector<Problem>& out) {
  if (facts.accounts.overrides_file) {
    const AccountModes others = account_modes(*facts.view, facts.self);
    std::string text = "node " + short_name(facts.self) +
                       " requires a log-in against its own accounts.mode, because the cluster does";
    if (!others.requiring.empty())
      text += "; the mode is still \"required\" at " + redis::nodes_named(others.requiring);
    if (!others.unknown.empty())
      text += "; the mode is unknown at " + redis::nodes_named(others.unknown);
    out.push_back({Level::ok, "accounts_still_required", std::move(text), facts.self});
  }
  if (facts.accounts.unconfirmed.empty()) return;
  // A member that is down or cut off is a problem of its own.
  out.push_back({Level::ok,
                 "users_unconfirmed",
                 "the last change of users has not been confirmed by " +
                     redis::nodes_named(facts.accounts.unconfirmed) +
                     ", so revoked users, passwords, roles and keys may still work there",
                 {}});
}

}  // namespace

void judge_settings(const Facts& facts, std::vector<Problem>& out) {
  if (facts.view == nullptr) return;
  const auto buckets = facts.view->epoch->buckets();
  const auto files = redis_files(*facts.view).files;
  for (const redis::Choice& choice : redis::choose_databases(buckets, files, {})) {
    if (choice.dispute.empty()) continue;
    out.push_back({Level::degraded, "settings_differ", choice.dispute, {}});
  }
  for (std::string& text : redis::contradictions(buckets, files)) {
    out.push_back({Level::degraded, "setting_ignored", std::move(text), {}});
  }
  judge_shared_values(*facts.view, out);
  judge_accounts(facts, out);
}

}  // namespace coterie::admin
