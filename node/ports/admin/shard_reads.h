#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "node/common/port.h"
#include "node/ports/admin/api/source.h"

/// Reads records and notes for the admin port, on the thread of a shard.
namespace coterie::admin {

/// Makes the task that gives a shard the client which read_on_shard() uses.
[[nodiscard]] std::unique_ptr<ShardTask> make_reader(const ShardTask::Parts& parts);

/// Reads one page from its owners, and calls `done` on the shard's thread. `reader` is the index of
/// that task.
void read_on_shard(Shard& shard, std::size_t reader, const PageRead& read,
                   std::function<void(Result<RecordPage>)> done);

/// Sets the size limit of an S3 bucket, through the same client.
void limit_files_on_shard(Shard& shard, std::size_t reader, const std::string& bucket,
                          std::uint64_t bytes, std::function<void(Result<void>)> done);

/// Calls `done` on the shard's thread, with an answer for each request. Other threads fetch the
/// notes that are not in memory.
void unread_on_shard(Shard& shard, std::vector<wire::Notes> asked,
                     std::function<void(std::vector<Unread>)> done);

}  // namespace coterie::admin
