#pragma once

#include <array>
#include <deque>
#include <memory>
#include <optional>
#include <set>

#include "node/ports/redis/keyless/channels.h"
#include "node/ports/redis/sentinel/announcer.h"

namespace coterie::redis {

/// Answers as a Redis Sentinel does, and publishes its events. It must come before Channels, Facts
/// and Info among the extensions.
class Sentinel final : public Extension {
 public:
  Sentinel(Context& context, Channels& channels, std::shared_ptr<Broadcasts> broadcasts);

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;
  void forget(Caller& caller) override;

 private:
  /// The master names that one group of clients has asked for, besides those in the settings.
  struct AskedNames {
    std::deque<Bytes> names;  // the oldest is first
    std::set<Bytes> unshared;
  };

  [[nodiscard]] bool is_stranger(const Caller& caller) const;
  [[nodiscard]] Topology topology_for(const Caller& caller) const;
  [[nodiscard]] std::set<Bytes> master_names() const;
  [[nodiscard]] bool subscribe(const Command& command, Words words, Caller& caller, Done& done);
  void answer(BytesView subcommand, Words words, const Caller& caller, Reply& reply);
  void write_info(Words words, const Caller& caller, Reply& reply) const;
  /// Returns false if the name is invalid or stands in the settings.
  bool remember(AskedNames& asked, BytesView name);
  /// Tells all shards of all nodes the new names, because a library may ask one node for the master
  /// and subscribe at the others.
  void share_names();
  /// Tells all shards of all nodes that ioredis will soon connect to a replica.
  void share_wish_for_replica();
  void hear(const Broadcasts::Message& message);
  [[nodiscard]] Announcer::Parts announcer_parts();
  void publish(const Topology& before, const Topology& after);

  Context& context_;
  std::shared_ptr<Broadcasts> broadcasts_;
  Channels& data_port_;
  // These two groups of subscribers never get the messages of applications.
  Channels sentinel_port_;
  Channels strangers_;
  std::array<AskedNames, 2> asked_;  // by users, and by strangers
  std::optional<Instant> wish_shared_at_;
  Alarm share_alarm_;
  Announcer announcer_;
};

}  // namespace coterie::redis
