#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "base/env/alarm.h"
#include "node/ports/redis/formats/notices.h"
#include "node/ports/redis/formats/request.h"
#include "node/ports/redis/keyless/channels.h"

namespace coterie::redis {

/// Sends what commands have published at their owners, and delivers keyspace notifications.
///
/// An owner removes an expired key only when its register is next used, and tells nobody. So each
/// shard notes the expiry times in the events that it hears. When a time has come, the shard asks
/// the owner whether the key is gone, and tells its own subscribers. That needs no special node,
/// and no subscriber hears an event twice. The fields of hashes are followed in the same way.
class KeyEvents final : public Extension {
 public:
  KeyEvents(Context& context, std::shared_ptr<service::LocalClient> requests,
            std::shared_ptr<Broadcasts> broadcasts, Channels& channels);

  /// Serves no command, but takes note of FLUSHDB and FLUSHALL.
  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;
  /// Counts and announces the keys that this shard has evicted.
  void on_evicted(BucketId bucket, std::span<const BytesView> keys);

 private:
  struct Key {
    std::size_t database = 0;
    Bytes name = {};
    bool is_for_fields = false;  // a hash may have two entries: for its own expiry, and for fields

    auto operator<=>(const Key&) const = default;
  };
  struct Expiry {
    std::uint64_t expires_ms = 0;
    std::uint64_t look_ms = 0;  // when to ask the owner
    bool is_in_doubt = false;   // whether the owner has named another time
    bool is_parked = false;     // whether a new subscriber must bring `look_ms` forward
    FieldTimes fields = {};     // in place of `expires_ms`, if the entry is for fields
  };

  void send(BucketId bucket, BytesView published, BytesView setting);
  void send_events(std::size_t database, Bytes events, BytesView setting);
  void hear(const Broadcasts::Message& message);
  void change_setting(BytesView setting);
  void deliver(const Key& key, EventClass event_class, BytesView event);
  [[nodiscard]] bool is_heard(const Key& key) const;
  void drop_all(std::size_t database);
  void follow(const Key& key, const Notice& event);
  /// Delivers the events of the fields that have expired by `times.at_ms`, and notes the next ones.
  void follow_fields(const Key& key, FieldTimes times);
  void expect(const Key& key, Expiry expiry);
  void drop(const Key& key);
  void look();
  void ask_owner(const Database& database, const Key& key);
  /// Handles a due entry whose events no subscriber of this shard wants.
  void skip_unheard(const Key& key);
  void on_new_name(BytesView name, bool is_pattern);
  /// Makes an entry due if it is parked and has a subscriber.
  void wake(const Key& key);
  /// Calls wake() for the next portion of all entries.
  void sweep();
  void on_looked(const Key& key, std::uint64_t expires_ms, const Result<Answer>& answer);
  void on_field_times(const Key& key, const FieldTimes& asked,
                      const Result<wire::ApplyReply>& reply);
  [[nodiscard]] std::uint64_t now_ms() const;

  Context& context_;
  std::shared_ptr<service::LocalClient> requests_;
  std::shared_ptr<Broadcasts> broadcasts_;
  Channels& channels_;
  Bytes setting_;  // notify-keyspace-events, according to the latest broadcast
  std::map<Key, Expiry> expiries_;
  std::set<std::pair<std::uint64_t, Key>> due_;  // by `look_ms`; without the running looks
  std::size_t bytes_ = 0;
  std::size_t looking_ = 0;
  Alarm alarm_;
  std::optional<Key> sweep_at_;  // the next key of the running sweep
  bool needs_sweep_ = false;
  Instant next_sweep_;  // no sweep begins earlier
  Alarm sweep_alarm_;
};

}  // namespace coterie::redis
