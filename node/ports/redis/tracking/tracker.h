#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/env/alarm.h"
#include "base/env/transport.h"
#include "node/ports/redis/formats/key_uses.h"
#include "node/ports/redis/server/extension.h"
#include "node/ports/redis/tracking/invalidations.h"
#include "node/ports/redis/tracking/journal_reader.h"
#include "node/ports/redis/tracking/key_name.h"
#include "node/ports/redis/tracking/recent_changes.h"

namespace coterie::redis {

/// The keys that the connections of a shard have read, and may hold in their caches. A connection
/// that has ended stays in the table until its keys are taken.
class ReadKeys {
 public:
  explicit ReadKeys(std::size_t bytes_most) : bytes_most_(bytes_most) {}

  struct Read {
    ConnectionId reader;
    std::uint64_t revision = 0;
    std::uint64_t expires_ms = 0;  ///< 0 means never
  };
  /// If the reader has read the key before, the earlier revision stays.
  void add(const KeyName& name, const Read& read);
  /// Removes and returns the readers that have seen a revision below this one. If `only` is set,
  /// the other readers stay.
  [[nodiscard]] std::vector<ConnectionId> take(const KeyName& name, std::uint64_t revision,
                                               std::optional<ConnectionId> only = {});
  void clear() { *this = ReadKeys(bytes_most_); }

  /// Returns a key that must be taken because the table is too large, if there is one.
  [[nodiscard]] std::optional<KeyName> excess();
  /// Returns the key that expires first, with its time.
  [[nodiscard]] const std::pair<std::uint64_t, KeyName>* first_expiry() const {
    return expiries_.empty() ? nullptr : &*expiries_.begin();
  }

 private:
  struct Entry {
    std::map<ConnectionId, std::uint64_t> revisions;
    std::uint64_t expires_ms = 0;
  };

  std::size_t bytes_most_;
  std::size_t bytes_ = 0;
  std::map<KeyName, Entry> entries_;
  std::set<std::pair<std::uint64_t, KeyName>> expiries_;
  KeyName last_excess_{{}, {}};  // excess() goes round the table, so that each key gets its turn
};

inline constexpr BytesView tracking_needs_linearizable =
    "ERR CLIENT TRACKING needs a linearizable bucket; this database is an eventual one, so use it "
    "on a connection without tracking";

/// Serves CLIENT TRACKING for the connections of one shard (docs/internals/keys-on-registers.md).
/// It does nothing while none of them tracks.
class Tracker final : public Extension {
 public:
  /// Registers this object as Context::tracker.
  Tracker(Context& context, JournalReader::Ask ask);

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;
  void forget(Caller& caller) override;

  /// Call this before each command or batch of a tracking connection. `command` is null if it is
  /// invalid.
  void begin_command(const Caller& caller, const Command* command);
  /// Takes the keys that a request has used from its Answer::published.
  void take_uses(BucketId bucket, BytesView published);
  /// Call this when all replies since begin_command() are in the connection's output.
  void end_command(Caller& caller, bool is_in_multi);

  /// Tells a connection that the target of its REDIRECT is gone.
  void on_broken_redirect(ConnectionId connection, std::uint64_t target);

 private:
  /// The running command of a connection.
  struct Running {
    Instant holds_until;  // until then, messages wait for the reply
    /// RecentChanges::age() at its start; nullopt once a message has overtaken its reply.
    std::optional<std::uint64_t> age;
    bool is_excepted = false;    // true if CLIENT CACHING came before it
    bool keeps_caching = false;  // true if CLIENT CACHING also applies to the next command
    bool has_lost_uses = false;
    std::vector<std::pair<BucketId, Bytes>> uses = {};  // encoded KeyUses
  };
  struct Client {
    Caller* caller = nullptr;
    Invalidations waiting = {};
    std::optional<Running> running = {};
  };
  /// A CLIENT TRACKING ON that has no answer yet.
  struct Start {
    Caller* caller = nullptr;
    Tracking settings;
    Done done;
    bool is_checked = false;  // true once the target of REDIRECT was found, or if there is none
  };

  void start(Caller& caller, Tracking settings, Done done);
  void check_redirect(const Caller& caller, std::uint64_t target);
  void finish_starts();
  void apply_uses(Client& client, const Running& running, BucketId bucket, const KeyUses& uses);
  void apply_write(Client& client, const KeyName& name, std::uint64_t revision);

  void on_page(std::span<const feed::KeyNote> notes, bool has_gap);
  void on_note(const feed::KeyNote& note, Instant now);
  void look();
  void look_at_epoch();
  void look_at_expiries();
  void announce(const RecentChanges::Change& change);
  [[nodiscard]] bool follows(const Caller& caller, const KeyName& name) const;
  /// Takes a key from the table, and tells all its readers.
  void drop(const KeyName& name);
  void tell(Client& client, BytesView key, std::uint64_t revision);
  void tell_all(Client& client);
  void flush_caches();
  void send_waiting();
  [[nodiscard]] Client* find(ConnectionId connection);

  Context& context_;
  JournalReader journals_;
  ReadKeys reads_;
  RecentChanges recent_;
  std::map<ConnectionId, Client> clients_;
  std::map<ConnectionId, Start> starts_;
  std::set<ConnectionId> broadcast_;    // the clients in the mode BCAST
  std::set<ConnectionId> told_;         // the clients that may have waiting messages
  std::size_t held_bytes_ = 0;          // the memory of all waiting messages and uses
  std::shared_ptr<const Epoch> epoch_;  // the last one that was looked at; null while nobody tracks
  Instant flushed_at_;
  Alarm look_alarm_;
  Alarm expiry_alarm_;
};

}  // namespace coterie::redis
