#pragma once

#include "base/error.h"
#include "node/admin/orders.h"
#include "node/control/topology.h"

namespace coterie::admin {

/// Reads the orders "create_bucket" and "set_bucket". Both have the field "name".
/// - "create_bucket" takes the settings of a [[bucket]] in a configuration file. "r" and "w"
///   default to a majority of the copies.
/// - "set_bucket" can change only "r", "w" and "time_to_live_s".
/// Errors: invalid_argument.
[[nodiscard]] Result<topology::Order> bucket_order(const Order& order, std::uint32_t replicas);

/// Reads the order "delete_bucket". It has the fields "name" and "confirmed", which must be true.
[[nodiscard]] Result<topology::Order> deletion_order(const Order& order);

/// Reads the order "stage_bucket", which creates a staging bucket. It has the fields of
/// "create_bucket", and "revision_base". The bucket's name is `staging_prefix` and then "name".
[[nodiscard]] Result<topology::Order> staging_order(Order order, std::uint32_t replicas);

/// Reads the order "finish_restore". It has the fields "prefix" and "names", separated by spaces.
[[nodiscard]] topology::Order restore_order(const Order& order);

/// Reads the order "force_lineage". The field "lost" has the full ids of the lost nodes, separated
/// by commas. The field "confirmed" is true or false. Errors: invalid_argument.
[[nodiscard]] Result<topology::Order> lineage_order(const Order& order);

}  // namespace coterie::admin
