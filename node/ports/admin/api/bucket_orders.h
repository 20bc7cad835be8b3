#pragma once

#include "base/error.h"
#include "node/control/orders/topology.h"
#include "node/ports/admin/api/orders.h"
#include "node/ports/admin/api/source.h"

namespace coterie::admin {

/// Reads the orders "create_bucket" and "set_bucket". Both have the field "name".
/// - "create_bucket" takes the settings of a [[bucket]] in a configuration file. "r" and "w"
///   default to a majority of the copies.
/// - "set_bucket" can change only "r", "w", "time_to_live_s", "compression", "feed_s",
///   "max_bytes", "evict", "max_requests_per_second", "max_bytes_per_second", "redis_database" and
///   "redis_layout". Errors: invalid_argument.
[[nodiscard]] Result<topology::Order> bucket_order(const Order& order, std::uint32_t replicas);

/// Runs a "set_bucket" order for an S3 bucket. Returns false, and does nothing, for other orders.
/// An order is for an S3 bucket if it has the field "s3", or if no other bucket has that name.
[[nodiscard]] Result<bool> set_s3_bucket(const NodeStatus& status, Order order,
                                         const Source& source);

/// Parses the orders "delete_bucket" and "empty_bucket". Their fields are "name" and "confirmed";
/// the latter must be true. "empty_bucket" may also have "id".
[[nodiscard]] Result<topology::Order> deletion_order(const Order& order);

/// Parses the order "stage_bucket", which creates a staging bucket. It has the same fields as
/// "create_bucket", plus "revision_base". The bucket's name is `staging_prefix` followed by the
/// field "name". The optional field "indexes" is a text with the JSON list that /v1/ring shows.
[[nodiscard]] Result<topology::Order> staging_order(Order order, std::uint32_t replicas);

/// Parses the order "finish_restore". Its fields are "prefix" and "names", a space-separated list.
[[nodiscard]] topology::Order restore_order(const Order& order);

/// Parses the order "force_lineage". The field "lost" is a comma-separated list of the full ids of
/// the lost nodes. The field "confirmed" is true or false. Errors: invalid_argument.
[[nodiscard]] Result<topology::Order> lineage_order(const Order& order);

}  // namespace coterie::admin
