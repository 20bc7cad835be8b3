#include "node/ports/redis/keyless/key_events.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/server.h"
#include "node/ports/redis/formats/numbers.h"
#include "node/ports/redis/server/routing.h"
#include "node/ports/redis/tracking/tracker.h"

namespace coterie::redis {
namespace {

/// A shard looks this much later than a key expires, so that events under way arrive first.
constexpr std::uint64_t look_delay_ms = 20;
constexpr std::uint64_t look_again_ms = 500;
constexpr std::uint64_t doubt_ms = 2000;
constexpr auto sweep_pause = std::chrono::seconds(1);
constexpr BytesView keyspace_prefix = "__keyspace@";

/// Estimates the memory for the expiry time of a key.
std::size_t expiry_bytes(BytesView key) {
  return 256 + 2 * key.size();
}

Bytes keyspace_channel(std::size_t database, BytesView key) {
  return Bytes(keyspace_prefix) + std::to_string(database) + "__:" + Bytes(key);
}

Bytes keyevent_channel(std::size_t database, BytesView event) {
  return "__keyevent@" + std::to_string(database) + "__:" + Bytes(event);
}

/// Returns true if the setting asks for "hexpired", or for the "del" that may follow it.
bool follows_fields(BytesView setting) {
  return announces(setting, EventClass::hash) || announces(setting, EventClass::generic);
}

/// Returns true if the event's command may have changed, removed or replaced a hash.
bool may_concern_hash(const Notice& event) {
  using enum EventClass;
  const EventClass kind = event.event_class;
  return kind == hash || kind == generic || kind == evicted || kind == flush ||
         event.text == "set" || event.text.ends_with("store");
}

}  // namespace

KeyEvents::KeyEvents(Context& context, std::shared_ptr<service::LocalClient> requests,
                     std::shared_ptr<Broadcasts> broadcasts, Channels& channels)
    : context_(context),
      requests_(std::move(requests)),
      broadcasts_(std::move(broadcasts)),
      channels_(channels),
      alarm_(context.clock, context.timers, [this] { look(); }),
      sweep_alarm_(context.clock, context.timers, [this] { sweep(); }) {
  channels_.on_new_name = std::bind_front(&KeyEvents::on_new_name, this);
  context_.publish = std::bind_front(&KeyEvents::send, this);
  broadcasts_->listen(
      [this](const Broadcasts::Message& message, Broadcasts::Counts&) { hear(message); });
}

bool KeyEvents::execute(const Command& command, Words words, Caller& caller, Done& /*done*/) {
  if (!command.name.starts_with("flush") || !is_valid_flush(words) ||
      !(announces(context_.event_setting, EventClass::expired) ||
        follows_fields(context_.event_setting))) {
    return false;
  }
  Bytes flush;
  append_notice(flush, {.kind = Notice::Kind::event, .event_class = EventClass::flush});
  const std::size_t databases = context_.database_names().size();
  for (std::size_t number = 0; number < databases; ++number) {
    if (command.name == "flushall" || number == caller.database)
      send_events(number, flush, context_.event_setting);
  }
  return false;
}

void KeyEvents::on_evicted(BucketId bucket, std::span<const BytesView> keys) {
  context_.own_counters().evicted += keys.size();
  if (!announces_any(context_.event_setting)) return;
  Bytes events;
  for (const BytesView key : keys) {
    append_notice(events, {.kind = Notice::Kind::event,
                           .subject = key,
                           .text = "evicted",
                           .event_class = EventClass::evicted,
                           .at_ms = now_ms()});
  }
  send(bucket, events, context_.event_setting);
}

void KeyEvents::send(BucketId bucket, BytesView published, BytesView setting) {
  context_.tracker->take_uses(bucket, published);
  // To follow expiry times, the shards need all events.
  const bool needs_all = announces(setting, EventClass::expired);
  const bool needs_hashes = follows_fields(setting);
  Bytes events;
  const auto send_gathered = [&] {
    if (events.empty()) return;
    const std::size_t databases = context_.database_names().size();
    for (std::size_t number = 0; number < databases; ++number) {
      const auto database = context_.database(number);
      if (database && database->bucket == bucket)
        return send_events(number, std::exchange(events, {}), setting);
    }
  };
  ByteReader reader(published);
  while (const auto notice = read_notice(reader)) {
    if (notice->kind == Notice::Kind::uses) continue;
    if (notice->kind != Notice::Kind::event) {
      send_gathered();
      const bool is_plain = notice->kind == Notice::Kind::message;
      broadcasts_->send({is_plain ? Broadcasts::Topic::publish : Broadcasts::Topic::shard_publish,
                         {Bytes(notice->subject), Bytes(notice->text)}});
    } else if (needs_all || (needs_hashes && may_concern_hash(*notice)) ||
               announces(setting, notice->event_class)) {
      append_notice(events, *notice);
    }
  }
  send_gathered();
}

void KeyEvents::send_events(std::size_t database, Bytes events, BytesView setting) {
  broadcasts_->send({Broadcasts::Topic::key_events,
                     {Bytes(setting), std::to_string(database), std::move(events)}});
}

void KeyEvents::hear(const Broadcasts::Message& message) {
  const auto& words = message.words;
  const bool has_events = message.topic == Broadcasts::Topic::key_events && words.size() == 3;
  if (!has_events && (message.topic != Broadcasts::Topic::catalog_changed || words.empty())) return;
  if (setting_ != words[0]) change_setting(words[0]);
  if (!has_events) return;
  const auto database = static_cast<std::size_t>(read_integer(words[1]).value_or(0));
  ByteReader reader(words[2]);
  while (const auto event = read_notice(reader)) {
    if (event->event_class == EventClass::flush) {
      drop_all(database);
      continue;
    }
    if (follows_fields(setting_)) {
      FieldTimes times = event->fields;
      if (times.revision == 0) times.at_ms = event->at_ms;
      follow_fields({database, Bytes(event->subject), true}, times);
    }
    const Key key{database, Bytes(event->subject)};
    if (announces(setting_, EventClass::expired)) follow(key, *event);
    deliver(key, event->event_class, event->text);
  }
}

void KeyEvents::change_setting(BytesView setting) {
  setting_ = setting;
  const bool keeps_fields = follows_fields(setting_);
  const bool keeps_keys = announces(setting_, EventClass::expired);
  for (auto at = expiries_.begin(); at != expiries_.end();) {
    const Key& key = at++->first;
    if (!(key.is_for_fields ? keeps_fields : keeps_keys)) drop(Key(key));
  }
}

void KeyEvents::deliver(const Key& key, EventClass event_class, BytesView event) {
  if (!announces(setting_, event_class)) return;
  if (setting_.contains('K')) channels_.deliver(keyspace_channel(key.database, key.name), event);
  if (setting_.contains('E')) channels_.deliver(keyevent_channel(key.database, event), key.name);
}

bool KeyEvents::is_heard(const Key& key) const {
  const auto hears = [&](BytesView event) {
    return channels_.is_heard(keyevent_channel(key.database, event));
  };
  return channels_.is_heard(keyspace_channel(key.database, key.name)) ||
         (key.is_for_fields ? hears("hexpired") || hears("del") : hears("expired"));
}

void KeyEvents::drop_all(std::size_t database) {
  for (auto at = expiries_.lower_bound({database});
       at != expiries_.end() && at->first.database == database;) {
    drop(Key(at++->first));
  }
}

void KeyEvents::follow(const Key& key, const Notice& event) {
  if (const auto known = expiries_.find(key); known != expiries_.end()) {
    if (known->second.expires_ms == event.expires_ms) return;
    // The command has come after the expiry, and so it has made the key anew.
    if (known->second.expires_ms <= event.at_ms) deliver(key, EventClass::expired, "expired");
    drop(key);
  }
  if (event.expires_ms != 0) expect(key, {event.expires_ms, event.expires_ms + look_delay_ms});
}

void KeyEvents::follow_fields(const Key& key, FieldTimes times) {
  if (const auto known = expiries_.find(key); known != expiries_.end()) {
    const FieldTimes old = known->second.fields;
    // The events of different connections may overtake each other.
    if (times.revision != 0 && times.revision < old.revision) return;
    times.revision = std::max(times.revision, old.revision);
    drop(key);
    if (old.first_ms != 0 && old.first_ms <= times.at_ms) {
      deliver(key, EventClass::hash, "hexpired");
      if (old.ends_key && old.last_ms <= times.at_ms) deliver(key, EventClass::generic, "del");
    }
  } else if (times.first_ms == 0) {
    return;
  }
  // An entry without expiries stays a while, so that a late event cannot bring old ones back.
  const auto due_ms = times.first_ms == 0 ? now_ms() + doubt_ms : times.first_ms + look_delay_ms;
  expect(key, {.look_ms = due_ms, .fields = times});
}

void KeyEvents::expect(const Key& key, Expiry expiry) {
  if (bytes_ + expiry_bytes(key.name) > context_.memory.expiry_bytes) return;
  bytes_ += expiry_bytes(key.name);
  expiries_.emplace(key, expiry);
  const auto added = due_.emplace(expiry.look_ms, key).first;
  if (added == due_.begin()) alarm_.set(Instant());
}

void KeyEvents::drop(const Key& key) {
  const auto found = expiries_.find(key);
  due_.erase({found->second.look_ms, key});
  bytes_ -= expiry_bytes(key.name);
  expiries_.erase(found);
}

void KeyEvents::look() {
  const std::uint64_t now = now_ms();
  for (std::size_t turn = 0; !due_.empty() && looking_ < limits::redis_expiry_looks; ++turn) {
    const std::uint64_t look_ms = due_.begin()->first;
    if (look_ms > now || turn == limits::redis_batch_commands) {
      // The wall clock may be set, so do not sleep for long.
      const auto wait_ms = std::min(std::max(look_ms, now) - now, look_again_ms);
      return alarm_.set(context_.clock.now() + std::chrono::milliseconds(wait_ms));
    }
    const Key key = std::move(due_.extract(due_.begin()).value().second);
    const auto database = context_.database(key.database);
    if (!database || (key.is_for_fields && expiries_.at(key).fields.first_ms == 0)) {
      drop(key);
    } else {
      is_heard(key) ? ask_owner(*database, key) : skip_unheard(key);
    }
  }
}

void KeyEvents::ask_owner(const Database& database, const Key& key) {
  ++looking_;
  const BytesView command = key.is_for_fields ? field_times_word : "pexpiretime";
  requests_->apply(call_for(context_, database, database.partition_key(key.name),
                            {.only_reads = true,
                             .commands = {{command, key.name}},
                             .wants_events = key.is_for_fields}),
                   [this, key, asked = expiries_.at(key)](const Result<wire::ApplyReply>& reply) {
                     --looking_;
                     alarm_.set(Instant());
                     key.is_for_fields ? on_field_times(key, asked.fields, reply)
                                       : on_looked(key, asked.expires_ms, answer_in(reply));
                   });
}

void KeyEvents::skip_unheard(const Key& key) {
  FieldTimes times = expiries_.at(key).fields;
  drop(key);
  if (times.last_ms <= now_ms()) return;
  // A client may subscribe before the later fields expire. The owner then tells their times.
  times.first_ms = times.last_ms;
  expect(key, {.look_ms = times.last_ms + look_delay_ms, .is_parked = true, .fields = times});
}

void KeyEvents::on_new_name(BytesView name, bool is_pattern) {
  const std::size_t end = name.find("__:");
  if (!is_pattern && name.starts_with(keyspace_prefix) && end != BytesView::npos) {
    const auto database = read_integer(name.substr(0, end).substr(keyspace_prefix.size()));
    return wake(
        {static_cast<std::size_t>(database.value_or(0)), Bytes(name.substr(end + 3)), true});
  }
  constexpr BytesView common = "__key";  // begins the channels of both kinds of events
  const BytesView fixed = is_pattern ? name.substr(0, name.find_first_of("*?[\\")) : name;
  if (!fixed.starts_with(common) && !(is_pattern && common.starts_with(fixed))) return;
  needs_sweep_ = true;
  sweep_alarm_.set(next_sweep_);
}

void KeyEvents::wake(const Key& key) {
  const auto found = expiries_.find(key);
  if (found == expiries_.end() || !found->second.is_parked || !is_heard(key)) return;
  const Expiry parked = found->second;
  if (parked.look_ms <= now_ms()) return;
  drop(key);
  expect(key, {.look_ms = now_ms(), .fields = parked.fields});
}

void KeyEvents::sweep() {
  if (!sweep_at_) needs_sweep_ = false;
  auto at = expiries_.lower_bound(std::exchange(sweep_at_, std::nullopt).value_or(Key{}));
  for (std::size_t turn = 0; at != expiries_.end(); ++turn) {
    if (turn == limits::redis_batch_commands) {
      sweep_at_ = at->first;
      return sweep_alarm_.set(context_.clock.now() + std::chrono::milliseconds(1));
    }
    wake(Key(at++->first));
  }
  next_sweep_ = context_.clock.now() + sweep_pause;
  if (needs_sweep_) sweep_alarm_.set(next_sweep_);
}

void KeyEvents::on_looked(const Key& key, std::uint64_t expires_ms, const Result<Answer>& answer) {
  const auto known = expiries_.find(key);
  if (known == expiries_.end() || known->second.expires_ms != expires_ms) return;
  const bool was_in_doubt = known->second.is_in_doubt;
  drop(key);
  if (!answer) return expect(key, {expires_ms, now_ms() + look_again_ms});
  const std::int64_t found = integer_in(answer->reply);
  if (found == -2) return deliver(key, EventClass::expired, "expired");
  // An event that is still under way will show whether the key was prolonged or made anew.
  if (!was_in_doubt && std::cmp_not_equal(found, expires_ms)) {
    return expect(key, {expires_ms, now_ms() + doubt_ms, true});
  }
  if (found <= 0) return;
  // The owner's clock is behind, or an event was lost.
  const auto later_ms = static_cast<std::uint64_t>(found);
  expect(key, {later_ms, std::max(later_ms + look_delay_ms, now_ms() + look_again_ms)});
}

void KeyEvents::on_field_times(const Key& key, const FieldTimes& asked,
                               const Result<wire::ApplyReply>& reply) {
  const auto known = expiries_.find(key);
  if (known == expiries_.end() || known->second.fields != asked) return;
  const auto ask_again = [&](std::uint64_t after_ms, bool is_in_doubt) {
    drop(key);
    expect(key, {.look_ms = now_ms() + after_ms, .is_in_doubt = is_in_doubt, .fields = asked});
  };
  const auto answer = answer_in(reply);
  if (!answer) return ask_again(look_again_ms, false);
  ByteReader reader(answer->published);
  const auto told = read_notice(reader);
  if (!told) return drop(key);  // the owner is of an older release
  FieldTimes times = told->fields;
  // The owner's clock is behind.
  if (times.first_ms == asked.first_ms && asked.first_ms <= now_ms()) {
    return ask_again(look_again_ms, false);
  }
  if (asked.ends_key && asked.last_ms <= times.at_ms && integer_in(answer->reply) != 0) {
    // An event that is still under way will show whether the hash was prolonged or made anew.
    if (!known->second.is_in_doubt) return ask_again(doubt_ms, true);
    drop(key);
  }
  // The answer covers all changes up to its revision.
  times.revision = std::max(reply->revision + 1, asked.revision);
  follow_fields(key, times);
}

std::uint64_t KeyEvents::now_ms() const {
  const std::chrono::milliseconds now = context_.clock.wall_now().time_since_epoch();
  return static_cast<std::uint64_t>(now.count());
}

}  // namespace coterie::redis
