#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>

#include "node/ports/redis/keyless/broadcasts.h"
#include "node/ports/redis/server/extension.h"

namespace coterie::redis {

/// Implements PUBLISH, SUBSCRIBE and related commands. A shard knows only the subscriptions of its
/// own connections, so every message goes to all shards of all nodes. That is also true for
/// shard channels, because a client may subscribe at any node.
class Channels final : public Extension {
 public:
  Channels(Context& context, std::shared_ptr<Broadcasts> broadcasts);
  /// Makes channels that get only the messages of deliver(). Give execute() only the commands that
  /// subscribe or unsubscribe.
  explicit Channels(Context& context);

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;
  void forget(Caller& caller) override;

  /// Sends a message to this shard's subscribers of the channel, and returns their number.
  std::size_t deliver(BytesView channel, BytesView message);
  /// Returns true if deliver() would reach a subscriber.
  [[nodiscard]] bool is_heard(BytesView channel) const;
  [[nodiscard]] bool has_subscriptions(const Caller& caller) const {
    return channels_.count_of(caller) + patterns_.count_of(caller) > 0;
  }

  /// Optional. It is called when a channel or a pattern has got its first subscriber.
  std::function<void(BytesView name, bool is_pattern)> on_new_name;

 private:
  using Subscribers = std::map<ConnectionId, const Caller*>;
  /// The subscriptions of one kind: to channels, to patterns, or to shard channels.
  struct Book {
    std::size_t bytes_most = 0;
    std::size_t bytes = 0;
    std::map<Bytes, Subscribers, std::less<>> by_name = {};
    std::map<ConnectionId, std::set<Bytes, std::less<>>> by_connection = {};

    void add(Caller& caller, BytesView name);
    void remove(Caller& caller, BytesView name);
    [[nodiscard]] std::vector<Bytes> names_of(const Caller& caller) const;
    [[nodiscard]] std::size_t count_of(const Caller& caller) const;
    /// Counts the subscribers of all names that match the optional pattern in `words`.
    void count_matching(const std::vector<Bytes>& words, Broadcasts::Counts& counts) const;
    void count_named(const std::vector<Bytes>& names, Broadcasts::Counts& counts) const;
  };

  Bytes subscribe(Book& book, BytesView verb, Words names, Caller& caller);
  Bytes unsubscribe(Book& book, BytesView verb, Words names, Caller& caller);
  void confirm(Reply& reply, BytesView verb, std::optional<BytesView> name,
               const Caller& caller) const;
  void inquire(const Command& command, Words words, Done& done);
  void ask(Broadcasts::Topic topic, Words words, Done& done);
  void hear(const Broadcasts::Message& message, Broadcasts::Counts& counts);
  /// Sends a message to `subscribers`, and returns how many subscribers there are.
  std::size_t push(const Subscribers& subscribers, std::initializer_list<BytesView> parts);

  Context& context_;
  std::shared_ptr<Broadcasts> broadcasts_;
  Book channels_;
  Book patterns_;
  Book shard_channels_;
};

}  // namespace coterie::redis
