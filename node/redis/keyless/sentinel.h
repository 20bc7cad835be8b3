#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/common/alarm.h"
#include "node/redis/keyless/channels.h"

namespace coterie::redis {

/// Answers as a Redis Sentinel does. A node that can serve names itself as the master, because the
/// client is known to reach it. A node without a quorum names none, so the client asks the next
/// one.
class Sentinel final : public Extension {
 public:
  Sentinel(Context& context, Channels& channels);

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;

 private:
  void answer(BytesView subcommand, Words words, const Caller& caller, Reply& reply);
  void describe_master(BytesView name, const Caller& caller, Reply& reply) const;
  [[nodiscard]] std::set<Bytes> master_names() const;
  void remember(BytesView name);
  /// Returns the Redis addresses of the other running members of this node's site.
  [[nodiscard]] std::map<NodeId, Address> neighbours() const;
  [[nodiscard]] std::optional<Address> master(bool may_name_others) const;
  /// Publishes `+switch-master` when a neighbour has gone, because its clients may still wait.
  void look_at_neighbours();

  Context& context_;
  Channels& channels_;
  std::deque<Bytes> asked_names_;
  std::map<NodeId, Address> neighbours_;  // at the last look
  Alarm alarm_;
};

}  // namespace coterie::redis
