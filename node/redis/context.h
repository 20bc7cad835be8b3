#pragma once

#include <atomic>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <span>

#include "base/address.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/env/transport.h"
#include "base/random.h"
#include "node/config.h"
#include "node/redis/requests.h"
#include "node/registers/redis/command.h"
#include "node/ring_view.h"

namespace coterie {
class Mailbox;
}
namespace coterie::accounts {
class Accounts;
}

namespace coterie::redis {

/// Takes the answer to a command, encoded in RESP.
using Done = std::move_only_function<void(Bytes answer)>;

/// A value, or the text of an error for the client, such as "ERR syntax error".
template <class T>
using Refusable = std::expected<T, Bytes>;

/// The facts about a connection that its commands can read and change.
struct Caller {
  ConnectionId connection;  ///< never used again on this shard
  std::uint64_t id = 0;     ///< unique on this node (CLIENT ID)
  Address from;
  Address to;  ///< the address of this node to which the client has connected
  Instant since;
  Version version = Version::resp2;
  std::size_t database = 0;
  /// The number of subscribed channels and patterns. Above 0, RESP2 allows only a few commands.
  std::size_t subscriptions = 0;
  Bytes name = {};
  Bytes library = {};
  Bytes library_version = {};
  Bytes certificate_user = {};
  Bytes user = "default";
};

/// The bucket behind a database number.
struct Database {
  BucketId bucket;
  bool is_linearizable = true;
  bool is_atomic = false;
  std::shared_ptr<const Bytes> permits = {};  ///< see Request::permits

  /// In an eventual bucket the partition key is the key itself, and the sort key is empty.
  [[nodiscard]] Bytes partition_key(BytesView key) const;
  /// Returns true if one command can work on both keys atomically.
  [[nodiscard]] bool are_together(BytesView key, BytesView other) const;
};

/// One shard writes these numbers, and all shards may read them.
struct alignas(64) Counters {
  std::atomic<std::uint64_t> connected = 0;
  std::atomic<std::uint64_t> blocked = 0;
  std::atomic<std::uint64_t> accepted = 0;
  /// The number of connections that were closed because they exceeded a limit.
  std::atomic<std::uint64_t> cut_off = 0;
  std::atomic<std::uint64_t> commands = 0;
  std::atomic<std::uint64_t> bytes_in = 0;
  std::atomic<std::uint64_t> bytes_out = 0;
};

/// The state and the services that all commands on one shard use.
struct Context {
  const Clock& clock;
  Timers& timers;
  Requests& requests;
  const Config& config;
  NodeId self;
  ShardIndex shard;
  std::span<Counters> counters;  ///< one for each shard of the node
  Random random;
  /// Returns this shard's view of the ring. It is valid until the current event has been handled.
  std::function<const RingView&()> view;
  /// Sends a client bytes that it did not request, such as a published message. This call never
  /// closes a connection.
  std::function<void(ConnectionId, BytesView)> push = {};
  /// Sends the messages in Answer::published.
  std::function<void(BytesView)> publish = [](BytesView) {};
  accounts::Accounts* accounts = nullptr;  ///< null if accounts are off
  std::shared_ptr<Mailbox> mailbox = {};   ///< runs tasks of other threads on this shard

  [[nodiscard]] Counters& own_counters() const { return counters[shard.value]; }
  /// Returns the database. If its bucket is missing or unsuitable, the error says what to do.
  [[nodiscard]] Refusable<Database> database(std::size_t number) const;
};

/// These functions encode an error in RESP.
[[nodiscard]] Bytes error_reply(BytesView text);
[[nodiscard]] Bytes error_reply(const Error& error);

inline constexpr BytesView ok_reply = "+OK\r\n";
inline constexpr BytesView wrong_user =
    "WRONGPASS invalid username-password pair or user is disabled.";
inline constexpr BytesView cross_slot =
    "CROSSSLOT Keys in request don't hash to the same slot. Give the keys one hash tag, as in "
    "{user1}:cart and {user1}:name, or name the bucket in the setting redis.atomic";

}  // namespace coterie::redis
