#pragma once

#include <map>
#include <memory>
#include <set>

#include "node/redis/keyless/broadcasts.h"
#include "node/redis/server/extension.h"

namespace coterie::redis {

/// Implements PUBLISH, SUBSCRIBE and related commands. A shard knows only the subscriptions of its
/// own connections, so every message goes to all shards of all nodes.
class Channels final : public Extension {
 public:
  Channels(Context& context, std::shared_ptr<Broadcasts> broadcasts);

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;
  void forget(Caller& caller) override;

 private:
  using Subscribers = std::map<ConnectionId, const Caller*>;
  /// The subscriptions of one kind: either to channels or to patterns.
  struct Book {
    std::size_t bytes_most = 0;
    std::size_t bytes = 0;
    std::map<Bytes, Subscribers, std::less<>> by_name = {};
    std::map<ConnectionId, std::set<Bytes, std::less<>>> by_connection = {};

    void add(Caller& caller, BytesView name);
    void remove(Caller& caller, BytesView name);
    [[nodiscard]] std::vector<Bytes> names_of(const Caller& caller) const;
  };

  static Bytes subscribe(Book& book, BytesView verb, Words names, Caller& caller);
  static Bytes unsubscribe(Book& book, BytesView verb, Words names, Caller& caller);
  void inquire(const Command& command, Words words, Done& done);
  void ask(Broadcasts::Topic topic, Words words, Done& done);
  void hear(const Broadcasts::Message& message, Broadcasts::Counts& counts);
  /// Sends a message to `subscribers`, and returns how many subscribers there are.
  std::size_t deliver(const Subscribers& subscribers, std::initializer_list<BytesView> parts);

  Context& context_;
  std::shared_ptr<Broadcasts> broadcasts_;
  Book channels_;
  Book patterns_;
};

}  // namespace coterie::redis
