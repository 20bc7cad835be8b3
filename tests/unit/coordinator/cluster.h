#pragma once

#include <cstdint>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/hlc.h"
#include "base/limits.h"
#include "base/wire/batch.h"
#include "node/coordinator/coordinator.h"
#include "node/replica/partition_copy.h"
#include "ring/bucket.h"

/// A few nodes that own one partition. Each has a coordinator and a copy in memory. Their messages
/// wait in a queue until the test delivers, drops or repeats them. There are no threads, and only
/// the test moves the time.
namespace coterie::test {

inline constexpr PartitionId partition{0};
/// Selects every partition. Two nodes share one connection for all partitions, so its loss concerns
/// them all.
inline bool all_partitions(PartitionId /*partition*/) {
  return true;
}

struct WriteMessage {
  wire::ReplicaScope scope;
  Bytes key;
  Bytes record;
  bool is_repair = false;
  NodeId intended;
  std::uint8_t owners = 0;
  bool uses_reserve = false;
};
struct ReadMessage {
  wire::ReplicaScope scope;
  Bytes key;
  bool digest_only = false;
  bool stands_in = false;
};
struct ScanMessage {
  wire::ReplicaScope scope;
  Bytes from;
  Bytes to;
  std::uint32_t limit_records = 0;
};
struct PrepareMessage {
  wire::ReplicaScope scope;
  Bytes key;
  wire::Attempt attempt;
  bool uses_reserve = false;
};
struct WriteAnswer {};
struct PromiseAnswer {
  bool is_granted = false;
  std::uint64_t promised = 0;
  Bytes record;
};
struct ReadAnswer {
  std::uint64_t digest = 0;
  Bytes record;
  Generation generation;
  Generation purged;
};
struct ScanAnswer {
  std::vector<coordinator::LocalScan::Entry> entries;
  bool is_truncated = false;
  Generation generation;
  Generation purged;
};

struct Message {
  std::size_t from = 0;
  std::size_t to = 0;
  coordinator::Tag tag;
  Instant deadline;
  std::variant<WriteMessage, ReadMessage, ScanMessage, PrepareMessage, WriteAnswer, ReadAnswer,
               ScanAnswer, PromiseAnswer, Error>
      body;

  [[nodiscard]] bool is_request() const { return body.index() < 4; }
  template <class T>
  [[nodiscard]] const T* as() const {
    return std::get_if<T>(&body);
  }
};

struct ScanRow {
  Bytes partition_key;
  Bytes sort_key;
  Bytes context;
  std::vector<Bytes> values;
};

/// The answer that a client got.
struct ClientAnswer {
  std::size_t times = 0;  // how often the client was answered; must become 1
  std::optional<Error> error;
  Bytes context;
  std::vector<Bytes> values;
  std::uint16_t siblings = 0;
  bool is_weak = false;
  std::uint16_t stand_ins = 0;
  wire::Evidence evidence;
  std::vector<ScanRow> rows;
  Bytes cursor;
  std::uint64_t revision = 0;
  Bytes result;  // of an apply, or the outcomes of a change
  Bytes receipt;
  Bytes version;

  [[nodiscard]] bool is_ok() const { return times > 0 && !error; }
  [[nodiscard]] std::optional<ErrorCode> code() const {
    return error ? std::optional(error->code) : std::nullopt;
  }
};

class Cluster;

/// The owners of the partition, as one node knows them.
struct Ring {
  ConfigurationNumber configuration{1};
  std::vector<coordinator::Owner> owners;
  transition::Groups groups;
};

/// One node with its copy of the partition. It does in a simple way what a shard does.
class Node final : public coordinator::LocalReplica, public coordinator::Outbox {
 public:
  Node(Cluster& cluster, std::size_t index);

  // The test may set these members.
  bool is_durable_at_once = true;
  bool is_written_at_once = false;     // if set, writes with interval durability count at once
  std::optional<Error> local_error;    // if set, every local request fails with it
  std::optional<Error> accept_error;   // if set, this node accepts no registers
  bool may_crash = true;               // if so, each sync copies all records
  std::optional<Error> replica_error;  // if set, every request of a peer fails with it
  bool is_disk_full = false;           // if set, this node votes only with `uses_reserve`
  std::set<std::size_t> cut_from;      // nodes to which this one cannot send
  Generation heard_of;                 // the latest purge passed to heard_of_purge()
  replica::PartitionCopy copy;
  std::map<Bytes, Bytes> records;

  coordinator::Coordinator& coordinator() { return *coordinator_; }
  /// Makes all written data durable, and sends the votes and answers that waited for that.
  void sync();
  [[nodiscard]] bool waits_for_sync() const { return !waiting_.empty() || !answers_.empty(); }
  /// Drops the answers that wait to be sent to a peer, because the connection to it is lost.
  void forget_answers_to(std::size_t peer);
  /// Restarts the node with a new actor. Requests in progress are lost, and so is all data that was
  /// not durable.
  void crash(ActorId fresh);
  void serve(const Message& message);
  void set_options(const coordinator::Options& options);

  [[nodiscard]] std::optional<BytesView> record(BytesView key) const;
  [[nodiscard]] const std::vector<std::pair<Bytes, std::size_t>>& hints() const { return hints_; }

  Result<coordinator::LocalMinted> mint(const wire::ReplicaScope& scope,
                                        const coordinator::LocalPut& put,
                                        coordinator::Tag tag) override;
  Result<coordinator::LocalMerged> merge(const wire::ReplicaScope& scope, BytesView key,
                                         BytesView record, Resolver resolver,
                                         coordinator::Tag tag) override;
  Result<coordinator::LocalRead> read(const wire::ReplicaScope& scope, BytesView key,
                                      std::optional<Durability> durability,
                                      coordinator::Tag tag) override;
  Result<coordinator::LocalScan> scan(const wire::ReplicaScan& message,
                                      coordinator::Tag tag) override;
  void heard_of_purge(PartitionId of, Generation purged) override;
  Result<Promised> promise(const wire::RegisterPrepare& message, coordinator::Tag tag) override;
  Result<coordinator::LocalMerged> accept(const wire::ReplicaWrite& message,
                                          coordinator::Tag tag) override;

  std::uint32_t send(std::span<const coordinator::Target> targets,
                     const wire::ReplicaWrite& message, Instant deadline) override;
  std::uint32_t send(std::span<const coordinator::Target> targets, const wire::ReplicaRead& message,
                     Instant deadline) override;
  std::uint32_t send(std::span<const coordinator::Target> targets, const wire::ReplicaScan& message,
                     Instant deadline) override;
  std::uint32_t send(std::span<const coordinator::Target> targets,
                     const wire::RegisterPrepare& message, Instant deadline) override;
  void reply(coordinator::ClientHandle client, const wire::ApplyReply& reply) override;
  void reply(coordinator::ClientHandle client, const wire::PutReply& reply) override;
  void reply(coordinator::ClientHandle client, const wire::GetReply& reply) override;
  void reply(coordinator::ClientHandle client, const wire::ScanReply& reply) override;
  void fail(coordinator::ClientHandle client, const Error& error) override;
  void send_rpc(std::uint64_t /*id*/, BucketId /*bucket*/, registers::Rpc /*rpc*/) override {
    std::abort();  // these tests run no transactions
  }
  void leave_hint(PartitionId of, BytesView key, NodeId target, Instant written) override;
  void seek_epoch(NodeId from, EpochNumber epoch) override;
  coordinator::Placement placement(PartitionId of, bool is_sloppy, bool is_put) override;
  bool is_first_choice(PartitionId /*of*/) override { return index_ == 0; }
  transition::Quorums quorums(BucketId bucket) const override;
  /// Gives the node a newer ring. Requests that waited for it continue.
  void learn(const Ring& later);
  [[nodiscard]] const std::vector<std::size_t>& sought() const { return sought_; }

  std::optional<Ring> ring;  // if empty, the node knows the cluster's current ring

 private:
  std::uint32_t send_to(std::span<const coordinator::Target> targets, Instant deadline,
                        const decltype(Message::body)& body);
  [[nodiscard]] Result<void> merge_here(BytesView key, BytesView record, bool is_repair);
  [[nodiscard]] Result<PromiseAnswer> promise_here(const wire::ReplicaScope& scope, BytesView key,
                                                   const wire::Attempt& attempt);
  [[nodiscard]] Result<void> accept_here(const wire::ReplicaScope& scope, BytesView key,
                                         BytesView record);
  [[nodiscard]] Error full_disk() const;
  [[nodiscard]] decltype(Message::body) answer_to(const Message& message);
  /// Returns true if a write with this durability counts at once. Otherwise the next sync() reports
  /// `tag`.
  [[nodiscard]] bool vote(Durability durability, coordinator::Tag tag);

  Cluster& cluster_;
  std::size_t index_;
  HybridClock clock_;
  std::map<Bytes, Bytes> durable_;
  Bytes scratch_;
  std::vector<coordinator::Tag> waiting_;
  std::vector<Message> answers_;  // answers that the next sync() sends
  std::vector<std::pair<Bytes, std::size_t>> hints_;
  std::vector<std::size_t> sought_;  // nodes that were asked for their epoch
  coordinator::Options options_;
  std::unique_ptr<coordinator::Coordinator> coordinator_;
};

struct PutOptions {
  Bytes context;
  bool is_delete = false;
  RequestId id;
  std::uint8_t w = 0;
  wire::Durability durability = wire::Durability::bucket_default;
  std::uint64_t time_to_live_ms = 0;
  bool want_evidence = false;
  Duration deadline = std::chrono::seconds(1);
  bool is_change = false;
  bool is_retry = false;
  BytesView session = {};
  std::uint32_t age_ms = 0;
  wire::Precheck precheck = wire::Precheck::none;
};

struct ApplyOptions {
  RequestId id;
  std::uint64_t answered_through = 0;
  std::uint32_t age_ms = 0;
  std::uint64_t until_revision = 0;
  Duration deadline = std::chrono::seconds(1);
};

struct GetOptions {
  std::uint8_t r = 0;
  bool want_evidence = false;
  Duration deadline = std::chrono::seconds(1);
  BytesView session = {};
  BytesView at_least = {};
};

class Cluster {
 public:
  Cluster(std::size_t owners, std::uint32_t r, std::uint32_t w,
          Resolver resolver = Resolver::siblings);
  /// Adds fallbacks, which may stand in for owners from now on.
  void add_fallbacks(std::size_t count);

  /// Each of these sends a request and returns the client's handle.
  std::uint64_t put(std::size_t at, BytesView key, BytesView value, const PutOptions& options = {});
  std::uint64_t get(std::size_t at, BytesView key, const GetOptions& options = {});
  std::uint64_t scan(std::size_t at, const wire::Scan& scan, const KeyRange& range);
  /// Runs `steps` on the records of one partition key.
  std::uint64_t apply(std::size_t at, BytesView partition_key, const wire::Batch& steps,
                      const ApplyOptions& options = {});

  /// Returns what the client has been answered so far.
  [[nodiscard]] const ClientAnswer& answer(std::uint64_t client) { return answers[client]; }

  /// Delivers all messages in order, including those that are sent meanwhile.
  void deliver_all();
  /// deliver() delivers the oldest message that `which` accepts, and take() removes it from the
  /// queue. Without such a message they return false and nullopt.
  bool deliver(const std::function<bool(const Message&)>& which);
  std::optional<Message> take(const std::function<bool(const Message&)>& which);
  void deliver(const Message& message);
  /// Moves the time forward, and lets each coordinator handle the timers that are due.
  void pass(Duration time);

  /// These send a request, deliver all messages, and return the answer. The test fails if there is
  /// none.
  const ClientAnswer& put_now(std::size_t at, BytesView key, BytesView value,
                              const PutOptions& options = {});
  const ClientAnswer& get_now(std::size_t at, BytesView key, const GetOptions& options = {});

  /// Adds nodes that do not own the partition.
  void add_nodes(std::size_t count);
  /// Returns a ring in which the partition's owners change to `new_owners`. The old owners come
  /// first in its list.
  [[nodiscard]] Ring changing(Stage stage, std::uint64_t configuration,
                              const std::vector<std::size_t>& new_owners) const;
  [[nodiscard]] coordinator::Placement placement(const Node& at) const;

  [[nodiscard]] NodeId id_of(std::size_t index) const { return NodeId{.high = 1, .low = index}; }
  [[nodiscard]] std::size_t index_of(NodeId id) const { return id.low; }
  [[nodiscard]] static Bytes key(BytesView partition_key, BytesView sort_key = {});

  Bucket bucket;
  coordinator::Now now{.time = Instant(std::chrono::seconds(100)),
                       .wall = WallTime(std::chrono::seconds(1'000'000))};
  std::vector<std::unique_ptr<Node>> nodes;
  std::vector<Message> queue;
  std::map<std::uint64_t, ClientAnswer> answers;
  std::vector<coordinator::Owner> owners;
  transition::Groups groups;
  std::vector<NodeId> fallbacks;
  bool are_hints_full = false;
  ConfigurationNumber configuration{1};
  std::function<void(std::size_t node, const Dot&, Timestamp, const wire::Put&)> on_mint;

 private:
  template <class Start>
  std::uint64_t request(std::size_t at, Duration deadline, const Start& start);

  std::uint64_t next_client_ = 0;
};

}  // namespace coterie::test
