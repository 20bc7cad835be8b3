#include "node/control/orders/key_orders.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace coterie {
namespace {

KeyReport report_of(const GossipKeys& keys) {
  KeyReport out;
  out.encrypts = keys.encrypts();
  for (const auto& key : keys.set().all()) {
    out.keys.push_back({.id = key.id, .is_used = &key == keys.set().used()});
  }
  return out;
}

/// Carries out an operator's order on this node's gossip keys. Returns the id of the key that was
/// added (`add`), put to use (`use`), or kept as the only key (`retire`).
Result<std::uint32_t> change_keys(const KeyOrder& order, GossipKeys& keys) {
  if (!keys.encrypts()) {
    return fail(ErrorCode::refused,
                "this node does not encrypt gossip; it needs tls.certificate, and tls.mode "
                "\"send\" or \"require\"");
  }
  if (order.action == KeyOrder::Action::add) {
    const auto& known = keys.set().all();
    if (known.empty() || known.back().number < UINT64_MAX) return keys.add();
    return fail(ErrorCode::refused,
                "a forged key has the highest possible number, so no key can replace it; stop all "
                "nodes, delete the file gossip-keys in each data directory, and start them again");
  }
  const bool is_use = order.action == KeyOrder::Action::use;
  if (keys.advance(order.key, is_use ? gossip::KeyStage::used : gossip::KeyStage::sole)) {
    return order.key;
  }
  return fail(ErrorCode::refused, "this node has no key " + gossip::key_name(order.key) +
                                      "; another rotation may have replaced it");
}

/// Collects the answers of all members to one order.
struct KeyRound {
  const GossipKeys& keys;
  const Membership& members;
  std::uint32_t key = 0;
  std::size_t asked = 0;
  KeysAnswered done;
  std::map<NodeId, Result<NodeId>> answers = {};

  void take(NodeId member, Result<NodeId> answer) {
    answers.emplace(member, std::move(answer));
    if (answers.size() == asked) done(outcome());
  }

  [[nodiscard]] Result<KeyReport> outcome() const {
    KeyReport out = report_of(keys);
    out.key = key;
    const auto alive = members.alive();
    for (const auto& [member, answer] : answers) {
      if (answer && *answer == member) {
        out.confirmed.push_back(member);
      } else if (std::ranges::find(alive, member) == alive.end()) {
        out.away.push_back(member);
      } else {
        return fail(ErrorCode::unavailable,
                    "node " + short_name(member) + " seems alive, but did not take the keys: " +
                        (answer ? "another node has its address" : answer.error().message));
      }
    }
    return out;
  }
};

}  // namespace

void carry_out(const KeyOrder& order, GossipKeys& keys, const Membership& members,
               KeysAnswered done) {
  if (order.action == KeyOrder::Action::list) return done(report_of(keys));
  if (!members.is_member()) {
    return done(fail(ErrorCode::unavailable, "this node is not a member of a cluster"));
  }
  const auto key = change_keys(order, keys);
  if (!key) return done(std::unexpected(key.error()));
  const auto& all = members.epoch()->members();
  const auto round =
      std::make_shared<KeyRound>(KeyRound{keys, members, *key, all.size(), std::move(done)});
  for (const Member& member : all) {
    if (member.id == members.self()) {
      round->take(member.id, member.id);
    } else if (const auto door = members.address_of(member.id)) {
      keys.exchange(*door, [round, id = member.id](Result<NodeId> answer) {
        round->take(id, std::move(answer));
      });
    } else {
      round->take(member.id, fail(ErrorCode::unavailable, "its address is unknown"));
    }
  }
}

}  // namespace coterie
