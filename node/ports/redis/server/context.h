#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/env/clock.h"
#include "base/env/timers.h"
#include "base/env/transport.h"
#include "base/limits/transaction_limits.h"
#include "base/random.h"
#include "node/common/memory_plan.h"
#include "node/common/ring_view.h"
#include "node/config/config.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/formats/reply.h"
#include "node/ports/redis/keyless/order_flush.h"
#include "node/ports/redis/server/shared_homes.h"
#include "node/service/local_client.h"
#include "redis_formats/databases.h"

namespace coterie {
class Mailbox;
}
namespace coterie::accounts {
class Accounts;
struct User;
}  // namespace coterie::accounts

namespace coterie::redis {

/// Decides how many hash tags one request of a pipeline may join. Wide requests save round trips.
/// But if many pipelines use the same keys, their transactions abort each other, and commands that
/// run one by one are faster. So a shard halves the width after a conflict, and raises it slowly.
class PipelineWidth {
 public:
  [[nodiscard]] std::size_t tags() const { return static_cast<std::size_t>(tags_); }
  /// Notes how a request with this many tags has gone.
  void note(std::size_t tags, bool was_contested) {
    const auto used = static_cast<double>(tags);
    if (was_contested) {
      tags_ = std::max(1.0, std::min(tags_, used / 2));
    } else if (tags >= this->tags()) {
      tags_ = std::min(most, tags_ + used * growth);
    }
  }

 private:
  static constexpr double most = limits::transaction_window;  // all locks leave at once
  static constexpr double growth = 1.0 / 32;

  double tags_ = most;
};

using service::Standing;

class Observer;
struct Observers;
class Tracker;

/// A callback that receives a command's reply, encoded in RESP.
using Done = std::move_only_function<void(Bytes answer)>;

/// A value, or the text of an error for the client, such as "ERR syntax error".
template <class T>
using Refusable = std::expected<T, Bytes>;

/// What CLIENT REPLY has set for the next commands.
enum class Replies : std::uint8_t { on, off, skip };

/// The ports `redis.listen`, `redis.sentinel_listen` and `redis.replica_listen`.
enum class PortKind : std::uint8_t { data, sentinel, replica };

/// What CLIENT TRACKING has set for a connection.
struct Tracking {
  enum class Mode : std::uint8_t { off, reads, opt_in, opt_out, broadcast };

  Mode mode = Mode::off;
  bool skips_own_writes = false;  ///< NOLOOP
  bool has_caching = false;       ///< true if CLIENT CACHING applies to the next command
  bool is_redirect_broken = false;
  std::uint64_t redirect = 0;  ///< the Caller::id that gets the messages; 0 for this connection
  std::set<Bytes, std::less<>> prefixes = {};
  std::size_t prefix_bytes = 0;

  [[nodiscard]] bool is_on() const { return mode != Mode::off; }
};

/// The per-connection state that commands can read and modify.
struct Caller {
  ConnectionId connection;  ///< the client's connection; a shard never reuses this id
  std::uint64_t id = 0;     ///< the number that CLIENT ID returns; unique on this node
  Address from;
  Address to;  ///< the local address that the client connected to
  PortKind port = PortKind::data;
  Instant since;
  Version version = Version::resp2;
  std::size_t database = 0;
  /// The number of subscribed channels and patterns. While a RESP2 client has subscriptions, it may
  /// use only a few commands.
  std::size_t subscriptions = 0;
  Bytes name = {};
  Bytes library = {};
  Bytes library_version = {};
  Bytes certificate_user = {};
  Bytes user = "default";
  /// The user's account. Null if accounts are off, or before the login. Do not keep the pointer.
  const accounts::User* account = nullptr;
  const Command* last_command = nullptr;
  Instant last_used = {};
  std::size_t queued = 0;  ///< the number of commands since MULTI
  bool is_monitor = false;
  /// True after a command with which libraries set up a connection, such as HELLO, PING or CLIENT
  /// SETNAME. AUTH does not count.
  bool has_greeted = false;
  bool has_used_data = false;
  bool has_asked_info = false;
  /// True for a client of Sentinel. It may stay connected without a log-in.
  bool uses_sentinel = false;
  Replies replies = Replies::on;
  bool is_muted = false;  ///< true if the running command sends no reply
  Tracking tracking = {};

  [[nodiscard]] bool is_ioredis() const {
    return library.starts_with("ioredis") || library.starts_with("iovalkey");
  }
};

/// The bucket that a Redis database number maps to.
struct Database {
  BucketId bucket;
  bool is_linearizable = true;
  bool is_atomic = false;
  bool is_merging = false;
  /// The user's encoded grants for this database, which limit the commands that scripts may call.
  /// Null if the user may do everything.
  std::shared_ptr<const Bytes> permits = {};
  /// True if one request can work on keys with different tags (Request::may_spread).
  bool may_spread = false;
  bool has_large_changes = false;  ///< see EpochContents::has_large_changes
  /// If the bucket evicts, one request of a pipeline has at most this many bytes of writes.
  std::uint64_t write_bytes_most = UINT64_MAX;
  std::uint64_t tracker = 0;  ///< the number of the connection if it tracks its keys; otherwise 0

  /// Returns the partition key for a Redis key. In an eventually consistent bucket, this is the
  /// whole Redis key, and the sort key is empty.
  [[nodiscard]] Bytes partition_key(BytesView key) const;
  /// Returns true if both keys are in one register.
  [[nodiscard]] bool are_together(BytesView key, BytesView other) const;
};

/// One shard's Redis statistics. Only that shard updates them, but any shard may read them.
struct alignas(64) Counters {
  std::atomic<std::uint64_t> connected = 0;
  std::atomic<std::uint64_t> blocked = 0;
  std::atomic<std::uint64_t> tracking = 0;
  std::atomic<std::uint64_t> accepted = 0;
  /// The number of connections that were closed because they exceeded a limit, such as on memory or
  /// on the time to finish sending a command.
  std::atomic<std::uint64_t> cut_off = 0;
  std::atomic<std::uint64_t> commands = 0;
  std::atomic<std::uint64_t> errors = 0;
  std::atomic<std::uint64_t> hits = 0;
  std::atomic<std::uint64_t> misses = 0;
  std::atomic<std::uint64_t> expired = 0;
  std::atomic<std::uint64_t> evicted = 0;
  std::atomic<std::uint64_t> bytes_in = 0;
  std::atomic<std::uint64_t> bytes_out = 0;
};

/// The state and the services that all commands on one shard use.
struct Context {
  const Clock& clock;
  Timers& timers;
  service::LocalClient& requests;
  const Config& config;
  NodeId self;
  ShardIndex shard;
  std::span<Counters> counters;  ///< the Redis statistics of every shard of the node
  Random random;
  /// Returns this shard's view of the ring. It is valid until the current event has been handled.
  std::function<const RingView&()> view;
  /// Sends unsolicited data, such as a published message, to a client. Never closes a connection.
  std::function<void(ConnectionId, BytesView)> push = {};
  /// Delivers what a command on this bucket has published (Answer::published) to the subscribers.
  /// The last argument is the value of notify-keyspace-events that holds for the command.
  std::function<void(BucketId, BytesView, BytesView)> publish = [](BucketId, BytesView, BytesView) {
  };
  Bytes event_setting = {};                ///< the value of notify-keyspace-events
  accounts::Accounts* accounts = nullptr;  ///< the user accounts; null if they are turned off
  std::shared_ptr<Mailbox> mailbox = {};   ///< lets other threads post tasks to this shard
  /// Returns this node's choice for a bucket whose Redis settings are not in the epoch yet.
  std::function<std::optional<Choice>(BucketId)> interim_choice = [](BucketId) {
    return std::optional<Choice>();
  };
  std::shared_ptr<Observers> observers = {};  ///< may be null if the node has only one shard
  Observer* observer = nullptr;               ///< this shard's observer; the Server sets it
  OrderFlush order_flush = {};
  Tracker* tracker = nullptr;  ///< set by this shard's tracker
  PipelineWidth pipeline_width = {};
  SharedHomes shared_homes = {};
  MemoryPlan memory = {};
  /// Runs the requests that are too large for one round. If it is null, they are refused.
  std::shared_ptr<service::LocalClient::Fallback> large_changes = {};
  /// Until this time, a connection of ioredis may expect a replica, because ioredis has asked a
  /// Sentinel for one.
  std::optional<Instant> replicas_expected_until = {};

  [[nodiscard]] Counters& own_counters() const { return counters[shard.value]; }
  [[nodiscard]] Standing standing() const { return requests.standing(service::Audience::redis); }
  /// Looks up a Redis database by number. If its bucket is missing or unsuitable, the error message
  /// says how to fix that.
  [[nodiscard]] Refusable<Database> database(std::size_t number) const;
  /// Returns true if commands should wait, because this node is still looking for the bucket's
  /// keys, for the settings of another node, or for the epoch that allows transactions.
  [[nodiscard]] bool is_loading(std::size_t number) const;
  /// Returns the bucket's name for each database number. An unused number has an empty name.
  [[nodiscard]] std::vector<std::string> database_names() const;
};

/// Encodes an error in RESP, with the code that Redis clients expect.
[[nodiscard]] Bytes error_reply(const Error& error);
/// Returns the start of an error text: the Redis error code, and for a rate limit also the time to
/// wait. Use it if only a part of the command's work has failed.
[[nodiscard]] Bytes error_prefix(const Error& error);
/// Returns true if a reply has one of the codes which say that the cluster could not serve a
/// command. The reply must not come from a script, which may return any code.
[[nodiscard]] bool is_outage(BytesView reply);
/// Returns the error text for the commands that follow a failed command in a pipeline. `reply` is
/// the reply to the failed command.
[[nodiscard]] Bytes error_behind(BytesView reply);

inline constexpr BytesView ok_reply = "+OK\r\n";
inline constexpr BytesView wrong_user =
    "WRONGPASS invalid username-password pair or user is disabled.";
inline constexpr BytesView cross_slot =
    "CROSSSLOT Keys in request don't hash to the same slot. Until all nodes are upgraded, give the "
    "keys one hash tag, as in {user1}:cart and {user1}:name";

}  // namespace coterie::redis
