#include "node/shard/restore_requests.h"

#include <chrono>
#include <utility>

#include "base/limits/backup_limits.h"
#include "base/wire/backup.h"
#include "node/service/put_checks.h"

namespace coterie {

void RestoreRequests::on_frame(ConnectionId connection, const wire::FrameHeader& header,
                               BytesView body) {
  const wire::Envelope envelope{.request_id = header.request_id};
  const auto refuse = [this, connection, envelope](const Error& why) {
    parts_.connections.send(connection, wire::encode(wire::to_reply(why), envelope));
  };
  if (waiting_bytes_ > limits::restore_waiting_bytes) {
    return refuse({.code = ErrorCode::overloaded,
                   .message = "too many batches of a restore wait; nothing was executed",
                   .retry_after_ms = 100});
  }
  waiting_bytes_ += body.size();
  const Instant until = header.deadline_ms == 0
                            ? Instant::max()
                            : parts_.clock.now() + std::chrono::milliseconds(header.deadline_ms);
  parts_.budget.serve([this, connection, envelope, refuse, until, body = Bytes(body)] {
    waiting_bytes_ -= body.size();
    if (parts_.connections.find(connection) == nullptr || parts_.clock.now() > until) return;
    const auto records = store(body);
    if (!records) return refuse(records.error());
    parts_.gate.answer(parts_.store.last(), Durability::commit, connection,
                       wire::encode(wire::RestoreBatchReply{.records = *records}, envelope));
  });
}

Result<std::uint32_t> RestoreRequests::store(BytesView body) {
  const auto batch = wire::decode<wire::RestoreBatch>(body);
  if (!batch) return std::unexpected(batch.error());
  const Epoch& epoch = parts_.replicas.held().epoch();
  if (batch->epoch != epoch.number() || !epoch.changes().empty()) {
    return fail(ErrorCode::refused, "the ring has changed, or is changing; nothing was executed");
  }
  // Clients' writes are refused from here on, so a restore must not take their room.
  if (parts_.store.backlog() >= Backlog::clients_wait) {
    return fail(ErrorCode::overloaded, "the disk of this node is behind; nothing was executed");
  }
  for (const wire::RestoredRecord& record : batch->records) {
    if (auto stored = store(record); !stored) return std::unexpected(std::move(stored).error());
  }
  return static_cast<std::uint32_t>(batch->records.size());
}

Result<void> RestoreRequests::store(const wire::RestoredRecord& record) {
  const Epoch& epoch = parts_.replicas.held().epoch();
  const Bucket* bucket = epoch.bucket(record.bucket);
  if (bucket == nullptr || !bucket->is_staging() || bucket->is_linearizable()) {
    return fail(ErrorCode::refused, "a batch of a restore needs an eventual staging bucket");
  }
  const auto siblings = wire::decode_siblings(record.siblings);
  if (!siblings) return std::unexpected(siblings.error());
  for (const wire::SiblingView& sibling : *siblings) {
    wire::Put put;
    put.value = sibling.value;
    if (auto fits = service::check_put(put, *bucket, parts_.value_bytes); !fits) return fits;
  }
  const Token token = epoch.token(*bucket, record.partition_key);
  const auto key = encode_key({.token = token,
                               .bucket = record.bucket,
                               .partition_key = record.partition_key,
                               .sort_key = record.sort_key});
  if (!key) return std::unexpected(key.error());
  return parts_.replicas.copies().restore(epoch.partition(token), *bucket, *key, *siblings);
}

}  // namespace coterie
