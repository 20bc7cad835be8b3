#include "node/ports/redis/tracking/tracker.h"

#include <algorithm>
#include <chrono>
#include <tuple>

#include "node/accounts/user.h"
#include "node/ports/redis/server/observer.h"
#include "node/ports/redis/tracking/tracking_commands.h"
#include "node/ports/redis/tracking/tracking_limits.h"

namespace coterie::redis {
namespace {

constexpr std::size_t memory_of_reader = 64;

std::size_t memory_of_read_key(const KeyName& name) {
  return 192 + 2 * name.key().size();
}

constexpr std::uint64_t any_revision = feed::KeyNote::unknown_revision;

bool is_broadcast(const Caller& caller) {
  return caller.tracking.mode == Tracking::Mode::broadcast;
}

/// Returns the facts about the databases whose change ends keys without a note for each.
auto database_states(const Epoch& epoch) {
  std::vector<std::tuple<BucketId, std::uint32_t, std::uint64_t>> out;
  for (const Bucket& bucket : epoch.buckets()) {
    if (!bucket.database_number || bucket.is_staging()) continue;
    out.emplace_back(bucket.id, *bucket.database_number, bucket.flushes);
  }
  return out;
}

/// Returns how many equal notes prove that a change is chosen. While owners change, no number does.
std::size_t deciding_notes(const Epoch& epoch) {
  return epoch.changes().empty() ? epoch.replicas() / 2 + 1 : SIZE_MAX;
}

/// The table of read keys may take as much memory as the subscriptions to channels. The recent
/// changes and the waiting messages each may take a quarter of that.
std::size_t side_bytes(const Context& context) {
  return context.memory.channel_bytes / 4;
}

}  // namespace

void ReadKeys::add(const KeyName& name, const Read& read) {
  const auto [at, is_new] = entries_.try_emplace(name);
  Entry& entry = at->second;
  if (is_new) bytes_ += memory_of_read_key(name);
  if (entry.revisions.try_emplace(read.reader, read.revision).second) bytes_ += memory_of_reader;
  if (read.expires_ms == 0 || (entry.expires_ms != 0 && entry.expires_ms <= read.expires_ms))
    return;
  expiries_.erase({entry.expires_ms, name});
  entry.expires_ms = read.expires_ms;
  expiries_.emplace(entry.expires_ms, name);
}

std::vector<ConnectionId> ReadKeys::take(const KeyName& name, std::uint64_t revision,
                                         std::optional<ConnectionId> only) {
  const auto found = entries_.find(name);
  if (found == entries_.end()) return {};
  Entry& entry = found->second;
  std::vector<ConnectionId> readers;
  std::erase_if(entry.revisions, [&](const auto& each) {
    if (each.second >= revision || (only && only != each.first)) return false;
    readers.push_back(each.first);
    return true;
  });
  bytes_ -= readers.size() * memory_of_reader;
  if (!entry.revisions.empty()) return readers;
  bytes_ -= memory_of_read_key(name);
  expiries_.erase({entry.expires_ms, name});
  entries_.erase(found);
  return readers;
}

std::optional<KeyName> ReadKeys::excess() {
  if (bytes_ <= bytes_most_) return std::nullopt;
  const auto next = entries_.upper_bound(last_excess_);
  last_excess_ = (next == entries_.end() ? entries_.begin() : next)->first;
  return last_excess_;
}

Tracker::Tracker(Context& context, JournalReader::Ask ask)
    : context_(context),
      journals_(context, std::move(ask), std::bind_front(&Tracker::on_page, this)),
      reads_(context.memory.channel_bytes),
      recent_(side_bytes(context)),
      look_alarm_(context.clock, context.timers, [this] { look(); }),
      expiry_alarm_(context.clock, context.timers, [this] { look_at_expiries(); }) {
  context_.tracker = this;
}

bool Tracker::execute(const Command& command, Words words, Caller& caller, Done& done) {
  if (command.name != "client") return false;
  if (auto reply = run_on_tracking(caller, words)) {
    done(*std::move(reply));
    return true;
  }
  if (!is_word(words[1], "tracking")) return false;
  auto settings = tracking_after(caller.tracking, words);
  const auto database = context_.database(caller.database);
  if (!settings) {
    done(error_reply(settings.error()));
  } else if (!settings->is_on()) {
    forget(caller);
    done(Bytes(ok_reply));
  } else if (!database || !database->is_linearizable) {
    done(error_reply(database ? tracking_needs_linearizable : BytesView(database.error())));
  } else if (!database->has_large_changes) {
    done(error_reply("ERR CLIENT TRACKING works when all nodes are upgraded"));
  } else {
    start(caller, *std::move(settings), std::move(done));
  }
  return true;
}

void Tracker::start(Caller& caller, Tracking settings, Done done) {
  const std::uint64_t target = settings.redirect;
  starts_[caller.connection] = {.caller = &caller,
                                .settings = std::move(settings),
                                .done = std::move(done),
                                .is_checked = target == 0};
  if (epoch_ == nullptr) look();
  if (target != 0) check_redirect(caller, target);
  finish_starts();
}

void Tracker::check_redirect(const Caller& caller, std::uint64_t target) {
  const auto verdict = std::make_shared<Bytes>(error_reply(no_redirect_target));
  context_.observer->visit_shards(
      [verdict, target, user = caller.user](const Observer& shard) {
        const Caller* found = shard.clients().find(target);
        if (found == nullptr) return;
        *verdict = found->user == user
                       ? Bytes()
                       : error_reply("NOPERM REDIRECT must name a connection of the same user");
      },
      [verdict] { return *verdict; },
      [this, connection = caller.connection](Bytes error) {
        const auto found = starts_.find(connection);
        if (found == starts_.end()) return;
        if (!error.empty()) return starts_.extract(found).mapped().done(std::move(error));
        found->second.is_checked = true;
        finish_starts();
      });
}

/// A connection may read only when the journals are followed, or a change could slip through.
void Tracker::finish_starts() {
  if (starts_.empty() || !journals_.has_started()) return;
  for (auto at = starts_.begin(); at != starts_.end();) {
    const auto current = at++;
    if (!current->second.is_checked) continue;
    Start start = std::move(starts_.extract(current).mapped());
    Caller& caller = *start.caller;
    caller.tracking = std::move(start.settings);
    if (clients_.try_emplace(caller.connection, Client{.caller = &caller}).second) {
      ++context_.own_counters().tracking;
    }
    if (is_broadcast(caller)) broadcast_.insert(caller.connection);
    start.done(Bytes(ok_reply));
  }
}

void Tracker::forget(Caller& caller) {
  starts_.erase(caller.connection);
  const Client* client = find(caller.connection);
  if (client == nullptr) return;
  held_bytes_ -= client->waiting.bytes();
  if (client->running) {
    for (const auto& [bucket, uses] : client->running->uses) held_bytes_ -= uses.size();
  }
  clients_.erase(caller.connection);
  broadcast_.erase(caller.connection);
  --context_.own_counters().tracking;
  caller.tracking = {};
}

Tracker::Client* Tracker::find(ConnectionId connection) {
  const auto found = clients_.find(connection);
  return found == clients_.end() ? nullptr : &found->second;
}

void Tracker::begin_command(const Caller& caller, const Command* command) {
  const bool may_block = command != nullptr && command->has_any(blocking);
  clients_.at(caller.connection).running =
      Running{.holds_until = may_block ? Instant() : context_.clock.now() + limits::tracking_hold,
              .age = recent_.age(),
              .is_excepted = caller.tracking.has_caching,
              .keeps_caching = command != nullptr && command->name == "client"};
}

void Tracker::take_uses(BucketId bucket, BytesView published) {
  if (clients_.empty()) return;
  ByteReader reader(published);
  while (const auto notice = read_notice(reader)) {
    if (notice->kind != Notice::Kind::uses) continue;
    Client* client = find(ConnectionId{ByteReader(notice->subject).varint()});
    if (client == nullptr || !client->running) continue;
    if (held_bytes_ + notice->text.size() > side_bytes(context_)) {
      client->running->has_lost_uses = true;
    } else {
      held_bytes_ += notice->text.size();
      client->running->uses.emplace_back(bucket, notice->text);
    }
  }
}

void Tracker::end_command(Caller& caller, bool is_in_multi) {
  Client* client = find(caller.connection);
  if (client == nullptr || !client->running) return;
  const Running running = *std::exchange(client->running, std::nullopt);
  look_at_epoch();
  if (running.has_lost_uses) tell_all(*client);
  for (const auto& [bucket, bytes] : running.uses) {
    held_bytes_ -= bytes.size();
    apply_uses(*client, running, bucket, decode_key_uses(bytes));
  }
  if (!is_in_multi && !running.keeps_caching) caller.tracking.has_caching = false;
  while (const auto name = reads_.excess()) drop(*name);
  if (!running.uses.empty()) look_at_expiries();
  send_waiting();
}

void Tracker::apply_uses(Client& client, const Running& running, BucketId bucket,
                         const KeyUses& uses) {
  if (!uses.is_complete) return tell_all(client);
  const Caller& caller = *client.caller;
  const Tracking::Mode mode = caller.tracking.mode;
  // CLIENT CACHING inside a transaction runs after the reads. Tracking too much is harmless.
  const bool may_cache = mode == Tracking::Mode::opt_in
                             ? caller.tracking.has_caching
                             : mode != Tracking::Mode::opt_out || !running.is_excepted;
  for (const KeyUse& read : uses.reads) {
    const KeyName name(bucket, read.key);
    if (!may_cache || (is_broadcast(caller) && !follows(caller, name))) continue;
    // BCAST has announced the changes that came meanwhile, or will do so.
    const std::uint64_t noted = is_broadcast(caller) ? 0 : recent_.noted(name);
    if (!running.age || (!is_broadcast(caller) && !recent_.remembers_since(*running.age))) {
      tell(client, read.key, any_revision);
    } else if (noted > read.revision) {
      tell(client, read.key, noted);
    } else if (!is_broadcast(caller) || read.expires_ms != 0) {
      reads_.add(name, {caller.connection, read.revision, read.expires_ms});
    }
  }
  for (const KeyUse& write : uses.writes) apply_write(client, {bucket, write.key}, write.revision);
}

/// A client must not find its own write missing in its cache, so it does not wait for the notes.
void Tracker::apply_write(Client& client, const KeyName& name, std::uint64_t revision) {
  const Caller& caller = *client.caller;
  const bool has_read = !reads_.take(name, revision, caller.connection).empty();
  const bool is_followed = is_broadcast(caller) && follows(caller, name);
  if (is_followed) recent_.set_author(name, revision, caller.connection);
  if (caller.tracking.skips_own_writes) {
    held_bytes_ -= client.waiting.bytes();
    client.waiting.remove(name.key(), revision);
    held_bytes_ += client.waiting.bytes();
  } else if (has_read || is_followed) {
    tell(client, name.key(), revision);
  }
}

void Tracker::on_broken_redirect(ConnectionId connection, std::uint64_t target) {
  const Client* client = find(connection);
  if (client == nullptr || client->caller->tracking.redirect != target) return;
  client->caller->tracking.is_redirect_broken = true;
  if (client->caller->version != Version::resp3) return;
  Reply reply(Version::resp3);
  reply.push(2);
  reply.bulk("tracking-redir-broken");
  reply.count(target);
  context_.push(connection, reply.bytes());
}

void Tracker::on_page(std::span<const feed::KeyNote> notes, bool has_gap) {
  const Instant now = context_.clock.now();
  look_at_epoch();
  if (has_gap) flush_caches();
  recent_.grow_older(now);
  for (const feed::KeyNote& note : notes) on_note(note, now);
  while (const auto change = recent_.take_overdue(now)) announce(*change);
  send_waiting();
  finish_starts();
}

void Tracker::on_note(const feed::KeyNote& note, Instant now) {
  const KeyName name(note.bucket, note.key);
  // Only BCAST needs these two kinds of notes. The table has the expiry times for the other modes.
  if (note.bucket == BucketId{}) {
    for (const ConnectionId connection : broadcast_) tell_all(clients_.at(connection));
    return;
  }
  if (note.revision == feed::KeyNote::expired_field) return announce({name, any_revision});
  recent_.note(name, note.revision);
  for (const ConnectionId reader : reads_.take(name, note.revision)) {
    Client* client = find(reader);
    if (client != nullptr && !is_broadcast(*client->caller)) tell(*client, note.key, note.revision);
  }
  if (broadcast_.empty()) return;
  if (const auto change = recent_.vote(name, note, deciding_notes(*epoch_), now)) announce(*change);
}

void Tracker::look() {
  if (clients_.empty() && starts_.empty()) {
    journals_.stop();
    reads_.clear();
    recent_.clear();
    epoch_.reset();
    return;
  }
  const Instant now = context_.clock.now();
  look_alarm_.set(now + limits::tracking_look);
  look_at_epoch();
  journals_.look();
  const bool is_due = now >= flushed_at_ + limits::tracking_blind_pause;
  on_page({}, is_due && journals_.is_blind());
}

void Tracker::look_at_epoch() {
  if (epoch_ == context_.view().epoch) return;
  const auto before = std::exchange(epoch_, context_.view().epoch);
  if (before == nullptr) return;
  // A new owner does not note the deletion of a key that it never had.
  if (before->contents().configurations != epoch_->contents().configurations ||
      database_states(*before) != database_states(*epoch_)) {
    flush_caches();
  }
}

void Tracker::look_at_expiries() {
  const std::chrono::milliseconds now = context_.clock.wall_now().time_since_epoch();
  for (std::size_t step = 0; const auto* first = reads_.first_expiry(); ++step) {
    const auto left = std::chrono::milliseconds(first->first) - now;
    if (left.count() <= 0 && step < limits::tracking_expiry_step) {
      drop(KeyName(first->second));
      continue;
    }
    // The wall clock may be set, so do not sleep for long.
    expiry_alarm_.set(context_.clock.now() + std::clamp(left, {}, limits::tracking_look));
    break;
  }
  send_waiting();
}

void Tracker::announce(const RecentChanges::Change& change) {
  for (const ConnectionId connection : broadcast_) {
    Client& client = clients_.at(connection);
    if (change.author == connection || !follows(*client.caller, change.name)) continue;
    tell(client, change.name.key(), change.revision);
  }
}

/// Returns true if a connection in the mode BCAST wants to hear of the key, and may do so.
bool Tracker::follows(const Caller& caller, const KeyName& name) const {
  if (!prefix_of(caller.tracking, name.key())) return false;
  const Bucket* bucket = epoch_->bucket(name.bucket());
  if (bucket == nullptr || bucket->is_staging()) return false;
  if (context_.accounts == nullptr) return true;
  return caller.account != nullptr &&
         caller.account->may(
             {accounts::Role::read, accounts::Scope::bucket, bucket->name, name.key()});
}

void Tracker::drop(const KeyName& name) {
  for (const ConnectionId reader : reads_.take(name, any_revision)) {
    if (Client* client = find(reader)) tell(*client, name.key(), any_revision);
  }
}

void Tracker::tell(Client& client, BytesView key, std::uint64_t revision) {
  if (held_bytes_ > side_bytes(context_)) return tell_all(client);
  held_bytes_ -= client.waiting.bytes();
  client.waiting.add(key, revision);
  held_bytes_ += client.waiting.bytes();
  told_.insert(client.caller->connection);
}

void Tracker::tell_all(Client& client) {
  held_bytes_ -= client.waiting.bytes();
  client.waiting.add_all();
  told_.insert(client.caller->connection);
}

void Tracker::flush_caches() {
  flushed_at_ = context_.clock.now();
  reads_.clear();
  for (auto& [connection, client] : clients_) tell_all(client);
}

void Tracker::send_waiting() {
  std::erase_if(told_, [this](ConnectionId connection) {
    Client* client = find(connection);
    if (client == nullptr || client->waiting.is_empty()) return true;
    if (client->running) {
      if (context_.clock.now() < client->running->holds_until) return false;
      client->running->age.reset();
    }
    held_bytes_ -= client->waiting.bytes();
    client->waiting.send(context_, *client->caller);
    return client->waiting.is_empty();
  });
}

}  // namespace coterie::redis
