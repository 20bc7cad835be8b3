#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string_view>

#include "base/env/mailbox.h"
#include "base/random.h"
#include "base/wire/empty_ranges.h"
#include "node/accounts/accounts.h"
#include "node/common/ring_view.h"
#include "node/config/host_rules.h"
#include "node/coordinator/common/memory_gauge.h"
#include "node/index/finder.h"
#include "node/peers/shard_calls.h"
#include "node/ports/http/connection.h"
#include "node/service/local_client.h"
#include "ring/bucket.h"

namespace coterie::rest {

/// The state that the connections of one shard share.
struct Context {
  http::Loop loop;
  std::shared_ptr<Mailbox> mailbox;
  service::LocalClient& requests;
  ShardCalls& calls;
  index::Finder& finder;
  accounts::Accounts& accounts;
  HostRules hosts;
  Random random;
  NodeId self;
  ShardIndex shard;
  std::function<const RingView&()> view;
  /// Says what this shard has in a field of an index.
  std::function<wire::FieldSample(const Index&, std::size_t)> sample_field;
  std::size_t value_bytes = 0;           ///< the limit of a value
  std::size_t register_value_bytes = 0;  ///< in a linearizable bucket, except in a batch
  std::size_t unread_bytes = 0;  ///< the limit of the answers that clients have not read yet
  MemoryGauge memory = {};
  bool requires_tls = false;  ///< if true, only local programs get plain connections

  std::string_view port = "http";  ///< the name of the port in the audit log

  /// The connections that must log in and have never done so, the oldest first.
  std::map<ConnectionId, http::Connection*> strangers = {};
  /// The connections that may have a large answer to send.
  std::map<ConnectionId, http::Connection*> senders = {};
  std::size_t body_bytes = 0;    ///< of the requests in progress
  std::size_t result_bytes = 0;  ///< of the batches in progress
  std::size_t feeds = 0;

  [[nodiscard]] std::size_t value_bytes_in(const Bucket& bucket) const {
    return bucket.is_linearizable() ? register_value_bytes : value_bytes;
  }
};

}  // namespace coterie::rest
