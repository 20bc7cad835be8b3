#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "base/bytes.h"
#include "base/error.h"
#include "base/wire/codec.h"
#include "client/core/call.h"
#include "client/core/change_numbers.h"

namespace coterie::client {

/// Refuses a request that a node with these feature bits does not support. That node would misread
/// the request or close the connection. Error: `unsupported_version`.
[[nodiscard]] Result<void> check_features(const Call& call, const Bucket& bucket,
                                          std::uint64_t features);
/// Notes the order of the bucket in a scan. Refuses a cursor that belongs to another order.
[[nodiscard]] Result<void> bind_scan(Call::Request& request, const Epoch& epoch,
                                     const Bucket& bucket);

/// Encodes the attempt `call.current`, which is being sent at the time `call.sent`. The first
/// attempt of a write to a linearizable bucket also takes its number from `changes`.
[[nodiscard]] Bytes frame_of(Call& call, const Bucket& bucket, const Ring& ring, const Links& links,
                             ChangeNumbers& changes);

using Reply = std::variant<GetResult, PutResult, ScanPage, Applied, Bytes, RemovedRange>;
/// Decodes the body of a reply. Errors: `corrupt` if the body is damaged or does not fit the
/// request; `condition_failed` if a write in a linearizable bucket had an outdated context;
/// `unsupported_version` if an older node has ignored the direction or the shape of a scan, a
/// session, or GetOptions::at_least.
[[nodiscard]] Result<Reply> read_reply(const Call::Request& request, wire::Kind kind,
                                       BytesView body, std::uint32_t partitions,
                                       const SessionUse& session);

/// Sets the field `other_site` of the result, if this kind of result has that field.
void note_other_site(Reply& reply, const std::string& site);

/// Calls the request's callback with the reply.
void succeed(Call::Request request, Reply reply);

}  // namespace coterie::client
