#include "node/common/account_modes.h"

namespace coterie {

bool requires_accounts(const SharedSettings& settings) {
  const auto mode = settings.values.find("accounts.mode");
  return mode != settings.values.end() && mode->second == R"("required")";
}

AccountModes account_modes(const RingView& view, NodeId self) {
  AccountModes out;
  for (const Member& member : view.epoch->members()) {
    if (member.id == self) continue;
    const PeerView* peer = view.peer(member.id);
    if (peer == nullptr || peer->settings == nullptr) {
      out.unknown.push_back(member.id);
      if (peer != nullptr && peer->has_unknown_settings()) out.is_fetching = true;
    } else if (requires_accounts(*peer->settings)) {
      out.requiring.push_back(member.id);
    } else {
      ++out.open;
    }
  }
  return out;
}

Result<void> check_newcomer_accounts(const RingView& view, BytesView settings,
                                     const std::string& address) {
  if (account_modes(view, {}).requiring.empty()) return {};
  const auto theirs = decode_settings(settings);
  if (theirs && requires_accounts(*theirs)) return {};
  return fail(ErrorCode::refused,
              "this cluster requires accounts, but the node at " + address +
                  (theirs ? " would serve anybody; set accounts.mode = \"required\" there"
                          : " is too old to say whether it does; install a newer version there") +
                  ", and start that node again");
}

}  // namespace coterie
