#pragma once

#include <optional>

#include "base/wire/batch.h"
#include "node/index/entry_format.h"
#include "node/service/local_client.h"

/// Linearizable reads of the records that entries name.
namespace coterie::queries {

/// `function` must take a wire::Batch.
[[nodiscard]] inline service::LocalClient::Call read_of(BytesView record, BytesView function) {
  const KeyParts key = index::parts_of_record(record).value();
  return {.bucket = key.bucket,
          .partition_key = Bytes(key.partition_key),
          .function = function,
          .arguments = wire::encode(wire::Batch{{{.sort_key = key.sort_key}}}),
          .only_reads = true,
          .is_plain_read = true,
          .is_admitted = true};
}

/// The result points into `reply`.
[[nodiscard]] inline Result<wire::StepResult> record_in(const Result<wire::ApplyReply>& reply) {
  if (!reply) return std::unexpected(reply.error());
  const auto batch = wire::decode_batch_reply(reply->result);
  if (batch && !batch->results.empty()) return batch->results.front();
  return fail(ErrorCode::unavailable, "the owner of a key sent a malformed answer");
}

}  // namespace coterie::queries
