#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "node/control/gossip_keys.h"
#include "node/control/membership.h"

namespace coterie {

/// An operator's order about the keys of gossip packets. Replacing a key takes three orders: `add`,
/// `use` and `retire`. The cluster works after each of them, so it is safe to stop in between.
struct KeyOrder {
  enum class Action : std::uint8_t {
    list,    ///< changes nothing
    add,     ///< makes a new key, which all members accept from then on
    use,     ///< lets all members encrypt with `key`
    retire,  ///< lets all members forget the keys that are older than `key`
  };
  Action action = Action::list;
  std::uint32_t key = 0;
};

/// The answer to a KeyOrder: this node's keys, and which members have confirmed the order. It
/// contains no secret.
struct KeyReport {
  struct Key {
    std::uint32_t id = 0;
    bool is_used = false;
  };
  bool encrypts = false;          ///< whether this node sends encrypted packets
  std::vector<Key> keys;          ///< the keys of this node, the oldest first
  std::uint32_t key = 0;          ///< the key that the order made or named
  std::vector<NodeId> confirmed;  ///< the members that have carried out the order
  std::vector<NodeId> away;       ///< the members that will get the keys when they return
};
using KeysAnswered = std::move_only_function<void(Result<KeyReport>)>;

/// Carries out an order on all members. Calls `done` once, within this call or later. Errors:
/// - refused: this node does not use TLS, or does not know the key
/// - unavailable: this node is not a member, or a live member did not confirm the order
void carry_out(const KeyOrder& order, GossipKeys& keys, const Membership& members,
               KeysAnswered done);

}  // namespace coterie
