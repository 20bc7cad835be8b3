#pragma once

#include <cstddef>
#include <functional>

#include "node/admin/api/source.h"
#include "node/common/port.h"

/// Reads records and notes for the admin port, on the thread of a shard.
namespace coterie::admin {

/// Returns a port without an address. It gives each shard the client that read_on_shard() uses.
[[nodiscard]] Port make_reading_port();

/// Reads one page from its owners, and calls `done` on the shard's thread. `port` is the index of
/// the reading port among the node's ports.
void read_on_shard(Shard& shard, std::size_t port, const PageRead& read,
                   std::function<void(Result<RecordPage>)> done);

[[nodiscard]] Unread unread_on_shard(const Shard& shard, const wire::Notes& asked);

}  // namespace coterie::admin
