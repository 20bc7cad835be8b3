#pragma once

#include "base/session/floors.h"
#include "node/coordinator/writes/puts.h"

/// These functions build the context, the version and the receipt of a put's reply.
namespace coterie::coordinator {

/// Returns the context for the reply to a retried put. `record` is null if this node has lost it.
/// The result is empty if the context in the client's request cannot be decoded.
[[nodiscard]] Bytes context_again(const Puts::Start& start, const Record* record,
                                  const RequestMemory::Entry& first);

/// Returns the field wire::PutReply::version.
[[nodiscard]] Bytes version_of(BytesView key, const Dot& dot, Timestamp timestamp);

/// Returns the receipt for a session's put, as if a majority held it. `minted` is the record that
/// the put has made, or empty for a retry.
[[nodiscard]] session::Receipt receipt_of_put(LocalReplica& local, const Puts::Start& start,
                                              const Dot& dot, BytesView minted, const Now& now);
/// Encodes such a receipt. `is_spread` says whether a majority does hold the put.
[[nodiscard]] Bytes encode_for(session::Receipt receipt, bool is_spread);

}  // namespace coterie::coordinator
