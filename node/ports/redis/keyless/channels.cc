#include "node/ports/redis/keyless/channels.h"

#include <algorithm>
#include <utility>

#include "base/limits/account_limits.h"
#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/subcommands.h"
#include "node/ports/redis/formats/glob.h"
#include "node/ports/redis/formats/sentinel_channels.h"

namespace coterie::redis {
namespace {

/// Estimates how much memory a subscription uses.
constexpr std::size_t subscription_bytes(std::size_t name_bytes) {
  return 256 + 2 * name_bytes;
}

/// All connections without a log-in fit, so that none can take the room of another.
constexpr std::size_t event_book_bytes = limits::log_in_connections *
                                         limits::redis_event_subscriptions *
                                         subscription_bytes(limits::redis_event_name_bytes);

bool is_for_shard_channels(BytesView verb) {
  return verb == "ssubscribe" || verb == "sunsubscribe";
}

Bytes counts_reply(Broadcasts::Topic topic, const std::vector<Bytes>& names,
                   const Broadcasts::Counts& counts) {
  Reply reply(Version::resp2);  // these answers are the same in RESP2 and RESP3
  if (topic == Broadcasts::Topic::publish || topic == Broadcasts::Topic::shard_publish) {
    reply.integer(counts.of(""));
  } else if (topic == Broadcasts::Topic::patterns) {
    reply.integer(std::ssize(counts.all()));
  } else if (topic == Broadcasts::Topic::channels || topic == Broadcasts::Topic::shard_channels) {
    reply.array(counts.all().size());
    for (const auto& [name, count] : counts.all()) reply.bulk(name);
  } else {
    reply.array(2 * names.size());
    for (const Bytes& name : names) {
      reply.bulk(name);
      reply.integer(counts.of(name));
    }
  }
  return reply.take();
}

}  // namespace

void Channels::Book::add(Caller& caller, BytesView name) {
  if (!by_connection[caller.connection].emplace(name).second) return;
  by_name[Bytes(name)].emplace(caller.connection, &caller);
  bytes += subscription_bytes(name.size());
  ++caller.subscriptions;
}

void Channels::Book::remove(Caller& caller, BytesView name) {
  const auto found = by_name.find(name);
  if (found == by_name.end() || found->second.erase(caller.connection) == 0) return;
  auto& own = by_connection[caller.connection];
  own.erase(found->first);
  if (own.empty()) by_connection.erase(caller.connection);
  if (found->second.empty()) by_name.erase(found);
  bytes -= subscription_bytes(name.size());
  --caller.subscriptions;
}

std::vector<Bytes> Channels::Book::names_of(const Caller& caller) const {
  const auto found = by_connection.find(caller.connection);
  if (found == by_connection.end()) return {};
  return {found->second.begin(), found->second.end()};
}

std::size_t Channels::Book::count_of(const Caller& caller) const {
  const auto found = by_connection.find(caller.connection);
  return found == by_connection.end() ? 0 : found->second.size();
}

void Channels::Book::count_matching(const std::vector<Bytes>& words,
                                    Broadcasts::Counts& counts) const {
  for (const auto& [name, subscribers] : by_name) {
    if (words.empty() || matches(words[0], name)) counts.add(name, subscribers.size());
  }
}

void Channels::Book::count_named(const std::vector<Bytes>& names,
                                 Broadcasts::Counts& counts) const {
  for (const Bytes& name : names) {
    const auto found = by_name.find(name);
    if (found != by_name.end() && counts.of(name) == 0) counts.add(name, found->second.size());
  }
}

Channels::Channels(Context& context, std::shared_ptr<Broadcasts> broadcasts)
    : context_(context),
      broadcasts_(std::move(broadcasts)),
      channels_{.bytes_most = context.memory.channel_bytes},
      patterns_{.bytes_most = limits::redis_pattern_bytes_a_shard},
      shard_channels_{.bytes_most = context.memory.channel_bytes} {
  broadcasts_->listen(std::bind_front(&Channels::hear, this));
}

Channels::Channels(Context& context)
    : context_(context),
      channels_{.bytes_most = event_book_bytes},
      patterns_{.bytes_most = event_book_bytes} {}

bool Channels::execute(const Command& command, Words words, Caller& caller, Done& done) {
  if ((command.flags & pubsub) == 0) return false;
  Book& plain = command.name.starts_with('p') ? patterns_ : channels_;
  Book& book = is_for_shard_channels(command.name) ? shard_channels_ : plain;
  if (command.name.ends_with("publish") && is_sentinel_channel(words[1])) {
    done(error_reply(reserved_for_sentinel));
  } else if (command.name == "publish") {
    ask(Broadcasts::Topic::publish, words.subspan(1), done);
  } else if (command.name == "spublish") {
    ask(Broadcasts::Topic::shard_publish, words.subspan(1), done);
  } else if (command.name == "pubsub") {
    inquire(command, words, done);
  } else if (command.name.ends_with("unsubscribe")) {
    done(unsubscribe(book, command.name, words.subspan(1), caller));
  } else {
    done(subscribe(book, command.name, words.subspan(1), caller));
  }
  return true;
}

void Channels::forget(Caller& caller) {
  for (Book* book : {&channels_, &patterns_, &shard_channels_}) {
    for (const Bytes& name : book->names_of(caller)) book->remove(caller, name);
  }
}

Bytes Channels::subscribe(Book& book, BytesView verb, Words names, Caller& caller) {
  std::size_t bytes = book.bytes;
  for (const BytesView name : names) bytes += subscription_bytes(name.size());
  if (bytes > book.bytes_most) return error_reply("ERR this node has too many subscriptions");
  Reply reply(caller.version);
  for (const BytesView name : names) {
    const bool is_new = &book != &shard_channels_ && !book.by_name.contains(name);
    book.add(caller, name);
    if (is_new && on_new_name) on_new_name(name, &book == &patterns_);
    confirm(reply, verb, name, caller);
  }
  return reply.take();
}

Bytes Channels::unsubscribe(Book& book, BytesView verb, Words names, Caller& caller) {
  const auto ended =
      names.empty() ? book.names_of(caller) : std::vector<Bytes>(names.begin(), names.end());
  Reply reply(caller.version);
  if (ended.empty()) confirm(reply, verb, std::nullopt, caller);
  for (const Bytes& name : ended) {
    book.remove(caller, name);
    confirm(reply, verb, name, caller);
  }
  return reply.take();
}

void Channels::confirm(Reply& reply, BytesView verb, std::optional<BytesView> name,
                       const Caller& caller) const {
  reply.push(3);
  reply.bulk(verb);
  reply.bulk_or_null(name);
  // Redis counts shard channels apart from the other subscriptions.
  const std::size_t sharded = shard_channels_.count_of(caller);
  reply.count(is_for_shard_channels(verb) ? sharded : caller.subscriptions - sharded);
}

void Channels::inquire(const Command& command, Words words, Done& done) {
  using Topic = Broadcasts::Topic;
  const int with_pattern = words.size() > 2 ? 3 : 2;
  const auto chosen = choose_subcommand(command, words,
                                        {{"channels", with_pattern},
                                         {"numsub", -2},
                                         {"numpat", 2},
                                         {"shardchannels", with_pattern},
                                         {"shardnumsub", -2}});
  if (!chosen) return done(chosen.error());
  if (*chosen == "numpat") return ask(Topic::patterns, {}, done);
  const Words rest = words.subspan(2);
  if (*chosen == "channels") return ask(Topic::channels, rest, done);
  if (*chosen == "shardchannels") return ask(Topic::shard_channels, rest, done);
  ask(*chosen == "numsub" ? Topic::subscribers : Topic::shard_subscribers, rest, done);
}

void Channels::ask(Broadcasts::Topic topic, Words words, Done& done) {
  Broadcasts::Message message{.topic = topic, .words = {words.begin(), words.end()}};
  const bool has_names =
      topic == Broadcasts::Topic::subscribers || topic == Broadcasts::Topic::shard_subscribers;
  auto then = [topic, names = has_names ? message.words : std::vector<Bytes>(),
               answer = std::move(done)](const Refusable<Broadcasts::Counts>& counts) mutable {
    answer(counts ? counts_reply(topic, names, *counts) : error_reply(counts.error()));
  };
  broadcasts_->send(std::move(message), std::move(then));
}

void Channels::hear(const Broadcasts::Message& message, Broadcasts::Counts& counts) {
  using Topic = Broadcasts::Topic;
  const auto& [topic, words] = message;
  const bool is_message = topic == Topic::publish || topic == Topic::shard_publish;
  // Nodes of earlier releases pass such messages on.
  if (is_message && !words.empty() && is_sentinel_channel(words[0])) return;
  if (topic == Topic::publish && words.size() == 2) {
    if (const std::size_t count = deliver(words[0], words[1]); count > 0) counts.add("", count);
  } else if (topic == Topic::shard_publish && words.size() == 2) {
    const auto found = shard_channels_.by_name.find(words[0]);
    if (found == shard_channels_.by_name.end()) return;
    counts.add("", push(found->second, {"smessage", words[0], words[1]}));
  } else if (topic == Topic::channels || topic == Topic::shard_channels) {
    (topic == Topic::channels ? channels_ : shard_channels_).count_matching(words, counts);
  } else if (topic == Topic::patterns) {
    patterns_.count_matching({}, counts);
  } else if (topic == Topic::subscribers || topic == Topic::shard_subscribers) {
    (topic == Topic::subscribers ? channels_ : shard_channels_).count_named(words, counts);
  }
}

std::size_t Channels::deliver(BytesView channel, BytesView message) {
  std::size_t count = 0;
  if (const auto found = channels_.by_name.find(channel); found != channels_.by_name.end()) {
    count += push(found->second, {"message", channel, message});
  }
  for (const auto& [pattern, subscribers] : patterns_.by_name) {
    if (!matches(pattern, channel)) continue;
    count += push(subscribers, {"pmessage", pattern, channel, message});
  }
  return count;
}

bool Channels::is_heard(BytesView channel) const {
  return channels_.by_name.contains(channel) ||
         std::ranges::any_of(patterns_.by_name,
                             [channel](const auto& each) { return matches(each.first, channel); });
}

std::size_t Channels::push(const Subscribers& subscribers, std::initializer_list<BytesView> parts) {
  Reply older(Version::resp2);
  Reply newer(Version::resp3);
  for (const auto& [connection, caller] : subscribers) {
    Reply& reply = caller->version == Version::resp2 ? older : newer;
    if (reply.bytes().empty()) {
      reply.push(parts.size());
      for (const BytesView part : parts) reply.bulk(part);
    }
    context_.push(connection, reply.bytes());
  }
  return subscribers.size();
}

}  // namespace coterie::redis
