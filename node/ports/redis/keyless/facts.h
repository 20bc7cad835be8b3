#pragma once

#include "node/ports/redis/server/extension.h"

namespace coterie::redis {

/// Implements the Redis commands that report on the node, the cluster and the supported commands.
/// All of them reply synchronously.
class Facts final : public Extension {
 public:
  explicit Facts(Context& context) : context_(context) {}

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;

 private:
  void config(const Command& command, Words words, const Caller& caller, Reply& reply) const;
  void wait(Words words, const Caller& caller, Reply& reply) const;

  Context& context_;
};

/// Returns the node's id in the format that Redis clients expect, with 40 digits.
[[nodiscard]] inline Bytes cluster_name_of(NodeId node) {
  return to_hex(node) + "00000000";
}

/// Returns the bucket of the caller's database, or an empty one if there is none.
[[nodiscard]] const Bucket& selected_bucket(const Context& context, const Caller& caller);
/// Returns the value of Redis' setting maxmemory-policy.
[[nodiscard]] BytesView policy_of(const Bucket& bucket);

/// Implements the Redis command COMMAND. Defined in command_facts.cc.
void describe_commands(const Command& command, Words words, Reply& reply);
/// Implements the Redis command CLUSTER. Defined in cluster_facts.cc.
void describe_cluster(const Command& command, Words words, const Context& context,
                      const Caller& caller, Reply& reply);

}  // namespace coterie::redis
