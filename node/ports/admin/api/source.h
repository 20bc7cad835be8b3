#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/wire/messages_feed.h"
#include "node/control/orders/topology.h"
#include "node/ports/admin/api/record_pages.h"
#include "node/process/node.h"
#include "node/shard/inspections.h"
#include "node/shard/sizes/survey_sheet.h"

namespace coterie::admin {

/// A task that runs on a shard's thread. It returns how many things it has changed or started.
using ShardOrder = std::function<Result<std::uint64_t>(Shard&)>;

using feed::Unread;

/// The admin door calls these functions to get its answers from the node. Each call waits for the
/// node's threads for a limited time, and never blocks them. May be called from any thread. Errors:
/// unavailable if there is no answer in time or the node is stopping.
struct Source {
  std::function<Result<NodeStatus>()> status;
  /// Returns what each owner of a partition holds for a key.
  std::function<Result<std::vector<Inspection>>(PartitionId partition, Bytes key)> inspect;
  /// Runs a task on each shard of this node and returns the results in shard order. Returns an
  /// error if any shard cannot be reached; the task may still have run on the others.
  std::function<Result<std::vector<Result<std::uint64_t>>>(ShardOrder)> on_all_shards;
  /// Carries out an operator's order on the ring or its buckets, such as staging a join
  /// (Control::order()). Returns the resulting state of the ring.
  std::function<Result<topology::Answer>(const topology::Order&)> order;
  /// Carries out an operator's order to list or rotate the gossip keys (Control::order_keys()).
  std::function<Result<KeyReport>(const KeyOrder&)> order_keys;
  /// Starts a clean shutdown of this node, like Node::stop(), and returns without waiting.
  std::function<void()> stop;
  /// Fetches the activity reports of all nodes.
  std::function<Result<activity::NodeReports>()> activity;
  /// Reads pages of records at the same time, and returns a result for each. It checks no grants.
  std::function<std::vector<Result<RecordPage>>(const std::vector<PageRead>&, Deadline)> read;
  /// Says for each request of a reader what this shard would still send.
  std::function<Result<std::vector<Unread>>(ShardIndex, std::vector<wire::Notes>, Deadline)> unread;
  /// Asks all nodes, and returns what the autopilot would do now (Control::advise()).
  std::function<Result<Autopilot::Advice>()> advise = {};
  /// Asks all nodes for the keys and bytes of each bucket.
  std::function<Result<std::vector<sizes::BucketCount>>()> count_buckets = {};
  /// Sets the size limit of an S3 bucket; 0 removes it. Errors: not_found.
  std::function<Result<void>(const std::string& bucket, std::uint64_t bytes)> limit_files = {};
  /// The settings with which the node has started. Unlike `status`, they need no answer of a loop.
  Config config = {};
};

}  // namespace coterie::admin
