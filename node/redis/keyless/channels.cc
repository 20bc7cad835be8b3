#include "node/redis/keyless/channels.h"

#include <utility>

#include "base/codec.h"
#include "base/redis_limits.h"
#include "node/redis/commands/subcommands.h"
#include "node/redis/formats/glob.h"

namespace coterie::redis {
namespace {

/// Estimates how much memory a subscription uses.
std::size_t subscription_bytes(BytesView name) {
  return 256 + 2 * name.size();
}

void confirm_subscription(Reply& reply, BytesView verb, std::optional<BytesView> name,
                          const Caller& caller) {
  reply.push(3);
  reply.bulk(verb);
  name ? reply.bulk(*name) : reply.null();
  reply.integer(static_cast<std::int64_t>(caller.subscriptions));
}

Bytes counts_reply(Broadcasts::Topic topic, const std::vector<Bytes>& names,
                   const Broadcasts::Counts& counts) {
  Reply reply(Version::resp2);  // these answers are the same in RESP2 and RESP3
  if (topic == Broadcasts::Topic::publish) {
    reply.integer(counts.of(""));
  } else if (topic == Broadcasts::Topic::patterns) {
    reply.integer(std::ssize(counts.all()));
  } else if (topic == Broadcasts::Topic::channels) {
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
  bytes += subscription_bytes(name);
  ++caller.subscriptions;
}

void Channels::Book::remove(Caller& caller, BytesView name) {
  const auto found = by_name.find(name);
  if (found == by_name.end() || found->second.erase(caller.connection) == 0) return;
  auto& own = by_connection[caller.connection];
  own.erase(found->first);
  if (own.empty()) by_connection.erase(caller.connection);
  if (found->second.empty()) by_name.erase(found);
  bytes -= subscription_bytes(name);
  --caller.subscriptions;
}

std::vector<Bytes> Channels::Book::names_of(const Caller& caller) const {
  const auto found = by_connection.find(caller.connection);
  if (found == by_connection.end()) return {};
  return {found->second.begin(), found->second.end()};
}

Channels::Channels(Context& context, std::shared_ptr<Broadcasts> broadcasts)
    : context_(context),
      broadcasts_(std::move(broadcasts)),
      channels_{.bytes_most = limits::redis_channel_bytes_a_shard},
      patterns_{.bytes_most = limits::redis_pattern_bytes_a_shard} {
  broadcasts_->listen(std::bind_front(&Channels::hear, this));
  context_.publish = [this](BytesView published) {
    for (ByteReader reader(published); reader.ok() && reader.left() > 0;) {
      const BytesView channel = reader.sized();
      broadcasts_->send({Broadcasts::Topic::publish, {Bytes(channel), Bytes(reader.sized())}});
    }
  };
}

bool Channels::execute(const Command& command, Words words, Caller& caller, Done& done) {
  if ((command.flags & pubsub) == 0) return false;
  Book& book = command.name.starts_with('p') ? patterns_ : channels_;
  if (command.name == "publish") {
    ask(Broadcasts::Topic::publish, words.subspan(1), done);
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
  for (Book* book : {&channels_, &patterns_}) {
    for (const Bytes& name : book->names_of(caller)) book->remove(caller, name);
  }
}

Bytes Channels::subscribe(Book& book, BytesView verb, Words names, Caller& caller) {
  std::size_t bytes = book.bytes;
  for (const BytesView name : names) bytes += subscription_bytes(name);
  if (bytes > book.bytes_most) return error_reply("ERR this node has too many subscriptions");
  Reply reply(caller.version);
  for (const BytesView name : names) {
    book.add(caller, name);
    confirm_subscription(reply, verb, name, caller);
  }
  return reply.take();
}

Bytes Channels::unsubscribe(Book& book, BytesView verb, Words names, Caller& caller) {
  const auto ended =
      names.empty() ? book.names_of(caller) : std::vector<Bytes>(names.begin(), names.end());
  Reply reply(caller.version);
  if (ended.empty()) confirm_subscription(reply, verb, std::nullopt, caller);
  for (const Bytes& name : ended) {
    book.remove(caller, name);
    confirm_subscription(reply, verb, name, caller);
  }
  return reply.take();
}

void Channels::inquire(const Command& command, Words words, Done& done) {
  const auto chosen = choose_subcommand(
      command, words, {{"channels", words.size() > 2 ? 3 : 2}, {"numsub", -2}, {"numpat", 2}});
  if (!chosen) return done(chosen.error());
  if (*chosen == "numpat") return ask(Broadcasts::Topic::patterns, {}, done);
  ask(*chosen == "numsub" ? Broadcasts::Topic::subscribers : Broadcasts::Topic::channels,
      words.subspan(2), done);
}

void Channels::ask(Broadcasts::Topic topic, Words words, Done& done) {
  Broadcasts::Message message{.topic = topic, .words = {words.begin(), words.end()}};
  auto then = [topic,
               names =
                   topic == Broadcasts::Topic::subscribers ? message.words : std::vector<Bytes>(),
               answer = std::move(done)](const Refusable<Broadcasts::Counts>& counts) mutable {
    answer(counts ? counts_reply(topic, names, *counts) : error_reply(counts.error()));
  };
  broadcasts_->send(std::move(message), std::move(then));
}

void Channels::hear(const Broadcasts::Message& message, Broadcasts::Counts& counts) {
  const auto& words = message.words;
  if (message.topic == Broadcasts::Topic::publish && words.size() == 2) {
    if (const auto found = channels_.by_name.find(words[0]); found != channels_.by_name.end()) {
      counts.add("", deliver(found->second, {"message", words[0], words[1]}));
    }
    for (const auto& [pattern, subscribers] : patterns_.by_name) {
      if (!matches(pattern, words[0])) continue;
      counts.add("", deliver(subscribers, {"pmessage", pattern, words[0], words[1]}));
    }
  } else if (message.topic == Broadcasts::Topic::channels) {
    for (const auto& [name, subscribers] : channels_.by_name) {
      if (words.empty() || matches(words[0], name)) counts.add(name, subscribers.size());
    }
  } else if (message.topic == Broadcasts::Topic::patterns) {
    for (const auto& [name, subscribers] : patterns_.by_name) counts.add(name, subscribers.size());
  } else if (message.topic == Broadcasts::Topic::subscribers) {
    for (const Bytes& name : words) {
      const auto found = channels_.by_name.find(name);
      if (found == channels_.by_name.end() || counts.of(name) > 0) continue;
      counts.add(name, found->second.size());
    }
  }
}

std::size_t Channels::deliver(const Subscribers& subscribers,
                              std::initializer_list<BytesView> parts) {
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
