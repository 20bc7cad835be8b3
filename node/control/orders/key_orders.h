#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "node/control/members/gossip_keys.h"
#include "node/control/members/membership.h"

namespace coterie {

/// An operator's order to list or change the gossip keys. A key rotation takes three orders: `add`,
/// `use` and `retire`. The cluster keeps working after each one, so it is safe to stop partway.
struct KeyOrder {
  enum class Action : std::uint8_t {
    list,    ///< only reports the current keys
    add,     ///< makes a new key, which all members accept from then on
    use,     ///< tells all members to encrypt with `key`
    retire,  ///< tells all members to discard the keys older than `key`
  };
  Action action = Action::list;
  std::uint32_t key = 0;
};

/// The answer to a KeyOrder: the ids of this node's keys, and which members have confirmed the
/// order. It contains no secret key material.
struct KeyReport {
  struct Key {
    std::uint32_t id = 0;
    bool is_used = false;
  };
  bool encrypts = false;  ///< whether this node sends encrypted packets
  std::vector<Key> keys;  ///< this node's keys, oldest first
  std::uint32_t key = 0;  ///< the id of the key named in the order; for `add`, of the new key
  std::vector<NodeId> confirmed;  ///< the members that have carried out the order
  std::vector<NodeId> away;       ///< unreachable members, which get the keys when they return
};
using KeysAnswered = std::move_only_function<void(Result<KeyReport>)>;

/// Carries out an order on all members. Calls `done` once, possibly before returning. Errors:
/// - refused: this node does not use TLS, or does not know the key
/// - unavailable: this node is not a member, or a live member did not confirm the order
void carry_out(const KeyOrder& order, GossipKeys& keys, const Membership& members,
               KeysAnswered done);

}  // namespace coterie
