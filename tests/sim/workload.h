#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/nodes/cluster.h"
#include "tests/sim/oracles/history.h"

namespace coterie::sim {

/// Sends random requests of clients to the cluster, and records all that clients see in the
/// History.
class Workload {
 public:
  struct Settings {
    std::size_t sessions = 4;
    std::size_t keys = 12;
    Duration think_most = 60ms;
    Duration deadline_least = 300ms;
    Duration deadline_most = 4s;
    /// How often a put with an unknown outcome is sent at most. The first time counts, too.
    std::uint32_t tries_most = 3;
    std::size_t value_bytes_most = 300;
    /// The probability of a put and of a remove. All other operations are reads.
    double put = 0.5;
    double remove = 0.05;
    /// The probability that a put has no context, and that it has an old one.
    double blind = 0.2;
    double stale = 0.15;
    /// The probability that an operation does not use the bucket's R or W, and that it does not use
    /// the bucket's durability.
    double own_quorum = 0.15;
    double own_durability = 0.05;
    /// The probability that a put is sent twice at the same time, with one request id.
    double doubled = 0.05;
    /// The probability that a read is a scan.
    double scan = 0.05;
    /// The probability that a put has a value that expires.
    double expiring = 0;
    /// How many keys share one partition key.
    std::size_t sort_keys = 1;
    bool uses_lww = true;
    bool uses_interval = true;
    /// Other clients write to the same buckets. Their keys do not begin with "key-".
    bool shares_buckets = false;
  };

  /// The records that a scan covers. These are all records with the key's partition key, or all
  /// records of the key's bucket in the partition.
  struct Range {
    bool is_whole = false;
    std::string from;
    std::string to;
    std::uint32_t limit_records = 0;
    Bytes cursor;
    bool descends = false;
  };
  /// An operation, and the client and node that take part. The defaults stand for the bucket's
  /// settings.
  struct Request {
    OperationKind kind = OperationKind::get;
    KeyIndex key = 0;
    std::size_t client = 0;
    std::size_t node = 0;
    std::uint32_t quorum = 0;  // R or W; 0 means the bucket's
    wire::Durability durability = wire::Durability::bucket_default;
    /// The earlier operation whose context is sent.
    std::optional<OperationIndex> context_of;
    Range range;
    Duration time_to_live{};
    Duration deadline = 5s;
    bool is_doubled = false;
    std::uint32_t tries_most = 1;
  };
  using Done = std::function<void(OperationIndex)>;

  Workload(Cluster& cluster, History& history, const Settings& settings);
  Workload(const Workload&) = delete;
  Workload& operator=(const Workload&) = delete;

  /// Starts the clients' sessions. Each session sends one operation after the other until stop() is
  /// called.
  void start();
  void stop() { is_stopped_ = true; }
  /// Whether all requests have been answered.
  [[nodiscard]] bool is_idle() const { return running_ == 0; }
  /// Sends one operation. Calls `done` when its outcome is known.
  OperationIndex issue(const Request& request, Done done);

  /// Returns the request for the next page, or nullopt if this page was the last.
  [[nodiscard]] std::optional<Request> next_page(OperationIndex scan, Request request) const;

  /// Returns the requests that were not answered by their deadline, although no fault disturbed the
  /// node.
  [[nodiscard]] const std::vector<OperationIndex>& unanswered() const { return unanswered_; }
  [[nodiscard]] const History& history() const { return history_; }

  /// Returns the put that has written this value.
  [[nodiscard]] std::optional<OperationIndex> put_of(BytesView value) const {
    for (const auto& [index, written] : values_) {
      if (written == value) return index;
    }
    return std::nullopt;
  }

 private:
  /// One try of an operation. All tries of an operation share its request id.
  struct Try {
    OperationIndex index = 0;
    Request request;
    RequestId id;
    SimClient::Door door;
  };

  void session_step(std::size_t session);
  void ask(std::size_t session, const Request& request);
  [[nodiscard]] Request draw_request(std::size_t session);
  [[nodiscard]] std::optional<OperationIndex> draw_context(std::size_t session, KeyIndex key);
  void send(const Try& attempt);
  [[nodiscard]] Bytes frame_of(const Try& attempt, const wire::Envelope& envelope) const;
  void on_answer(const Try& attempt, const Result<SimClient::Reply>& reply);
  void take_get(OperationIndex index, BytesView body);
  void take_values(Operation& operation, const wire::SiblingViews& siblings) const;
  void take_scan(const Try& attempt, BytesView body);
  /// Records what a page of a scan shows of a key. `entry` is null if the key is within the page's
  /// range, but not on the page.
  void take_entry(OperationIndex scan, KeyIndex key, const wire::ScanEntry* entry);
  void note_context(KeyIndex key, OperationIndex index);
  [[nodiscard]] wire::Scan scan_of(const Request& request) const;
  void draw_scan(Request& request);
  [[nodiscard]] std::optional<KeyIndex> find_key(BucketId bucket, BytesView partition_key,
                                                 BytesView sort_key) const;
  [[nodiscard]] bool is_in_range(KeyIndex key, const Request& request) const;
  void take_put(OperationIndex index, BytesView body);
  void take_error(const Try& attempt, const Error& error);
  [[nodiscard]] bool is_owner(const Request& request) const;
  void look_for_emptyings();
  void conclude(OperationIndex index, Outcome outcome);
  [[nodiscard]] bool seen_nothing_new(OperationIndex index, BytesView context) const;

  Cluster& cluster_;
  History& history_;
  Settings settings_;
  Random random_;
  bool is_stopped_ = false;
  std::size_t running_ = 0;
  std::map<OperationIndex, Bytes> contexts_;
  std::map<OperationIndex, Bytes> cursors_;  // cursors of scans that have another page
  std::map<OperationIndex, Bytes> values_;
  /// For each key, the last operations that returned a context, in their order. `own_` has only the
  /// last one for each session and key.
  std::map<KeyIndex, std::deque<OperationIndex>> recent_;
  std::map<std::pair<std::size_t, KeyIndex>, OperationIndex> own_;
  std::map<OperationIndex, Done> waiting_;
  std::map<OperationIndex, std::uint32_t> open_tries_;
  std::vector<OperationIndex> unanswered_;
  // For each node, how many copies it had emptied at the last look.
  std::vector<std::uint64_t> destroyed_copies_;
};

}  // namespace coterie::sim
