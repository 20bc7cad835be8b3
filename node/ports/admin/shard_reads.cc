#include "node/ports/admin/shard_reads.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/wire/batch.h"
#include "base/wire/file_index.h"
#include "node/ports/admin/api/merging_values.h"
#include "node/ports/admin/api/reading_limits.h"
#include "node/shard/shard.h"
#include "ring/file_store.h"

namespace coterie::admin {
namespace {

/// Keeps a client for as long as its shard lives.
struct ReaderTask final : ShardTask {
  explicit ReaderTask(const Parts& parts)
      : requests(parts.shard.make_local_client("", parts.seed)) {}

  std::unique_ptr<service::LocalClient> requests;
};

Result<RecordPage> page_of_range(const Result<wire::ApplyReply>& reply) {
  if (!reply) return std::unexpected(reply.error());
  const auto range = wire::decode_range_reply(reply->result);
  if (!range) return std::unexpected(range.error());
  RecordPage out;
  for (const auto& [sort_key, record] : range->records) {
    out.records.push_back({.sort_key = Bytes(sort_key), .value = Bytes(record.value)});
  }
  if (range->has_more && !out.records.empty()) out.next = out.records.back().sort_key + '\0';
  return out;
}

Bytes newest_value(const wire::SiblingViews& siblings) {
  const auto newest = std::ranges::max_element(siblings, {}, &wire::SiblingView::timestamp);
  if (newest == siblings.end()) return {};
  return newest->type == wire::ValueType::text ? Bytes(newest->value) : value_in_words(*newest);
}

Result<RecordPage> page_of_scan(const Result<wire::ScanReply>& reply) {
  if (!reply) return std::unexpected(reply.error());
  RecordPage out{.next = Bytes(reply->cursor)};
  for (const wire::ScanEntry& entry : reply->entries) {
    out.records.push_back({.partition_key = Bytes(entry.partition_key),
                           .sort_key = Bytes(entry.sort_key),
                           .value = newest_value(entry.siblings)});
  }
  return out;
}

}  // namespace

std::unique_ptr<ShardTask> make_reader(const ShardTask::Parts& parts) {
  return std::make_unique<ReaderTask>(parts);
}

void read_on_shard(Shard& shard, std::size_t reader, const PageRead& read,
                   std::function<void(Result<RecordPage>)> done) {
  const Bucket* bucket = shard.view().epoch->bucket(read.bucket);
  if (bucket == nullptr) return done(fail(ErrorCode::unknown_bucket, "the bucket does not exist"));
  service::LocalClient& requests = *static_cast<ReaderTask&>(shard.task(reader)).requests;
  if (bucket->is_linearizable() && !read.partition_key.empty()) {
    const wire::RangeRead range{.from = read.cursor.empty() ? read.from : read.cursor,
                                .to = read.to,
                                .records = read.records};
    return requests.apply({.bucket = read.bucket,
                           .partition_key = read.partition_key,
                           .function = "range",
                           .arguments = wire::encode(range),
                           .only_reads = true},
                          [then = std::move(done)](const Result<wire::ApplyReply>& reply) {
                            then(page_of_range(reply));
                          });
  }
  requests.scan({.bucket = read.bucket,
                 .partition = read.partition,
                 .partition_key = read.partition_key,
                 .sort_key_from = read.from,
                 .sort_key_to = read.to,
                 .cursor = read.cursor,
                 .limit_records = read.records},
                [then = std::move(done)](const Result<wire::ScanReply>& reply) {
                  then(page_of_scan(reply));
                });
}

void limit_files_on_shard(Shard& shard, std::size_t reader, const std::string& bucket,
                          std::uint64_t bytes, std::function<void(Result<void>)> done) {
  const auto store = file_store_in(*shard.view().epoch);
  if (!store) return done(fail(ErrorCode::not_found, "the S3 bucket does not exist"));
  Bytes arguments(1, file_limit_mark);
  ByteWriter(arguments).varint(bytes);
  static_cast<ReaderTask&>(shard.task(reader))
      .requests->apply({.bucket = store->index,
                        .partition_key = bucket,
                        .function = "s3",
                        .arguments = std::move(arguments)},
                       [then = std::move(done)](const Result<wire::ApplyReply>& reply) {
                         then(reply ? Result<void>() : std::unexpected(reply.error()));
                       });
}

void unread_on_shard(Shard& shard, std::vector<wire::Notes> asked,
                     std::function<void(std::vector<Unread>)> done) {
  ParkedFrames::Request cold{.whose = ParkedFrames::Whose::background};
  for (const wire::Notes& each : asked) {
    if (each.skips_all || shard.notes().is_at_end(each)) continue;
    cold.wanted.push_back(shard.notes().wanted_by(each));
    cold.wanted.back().records = limits::admin_unread_notes;
  }
  const auto answer = [&shard, all = std::move(asked), then = std::move(done)](bool /*unused*/) {
    std::vector<Unread> out;
    out.reserve(all.size());
    for (const wire::Notes& each : all) out.push_back(shard.notes().unread(each));
    then(std::move(out));
  };
  if (cold.wanted.empty() || !shard.parked().park(std::move(cold), answer)) answer(false);
}

}  // namespace coterie::admin
