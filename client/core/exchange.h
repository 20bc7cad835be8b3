#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>

#include "base/bytes.h"
#include "base/error.h"
#include "base/wire/codec.h"
#include "client/core/call.h"

namespace coterie::client {

[[nodiscard]] bool is_goodbye(const Call::Request& request);
/// Returns the name of the bucket that a request is for.
[[nodiscard]] const std::string& bucket_of(const Call::Request& request);
/// Returns the partition that a request is for.
[[nodiscard]] PartitionId partition_of(const Call::Request& request, const Epoch& epoch,
                                       BucketId bucket);
/// Notes under which ring a try is sent, for keeps_coordinator().
void note_ring(Call& call, const Epoch& epoch, BucketId bucket);
/// Returns true if the node that got the last try has coordinated the call's partition ever since,
/// as far as the client knows. Otherwise it might forward a retry to a node that has not seen it.
[[nodiscard]] bool keeps_coordinator(const Call& call, const Epoch& epoch);
/// Returns how much memory a request takes while it is in progress.
[[nodiscard]] std::size_t bytes_of(const Call::Request& request);
/// Runs the checks on a request that do not need a node, such as the size limits for key, value and
/// context.
[[nodiscard]] Result<void> validate(const Call::Request& request);
/// Refuses a change for a bucket that does not merge. A node of an older release would store the
/// encoded change as a value.
[[nodiscard]] Result<void> check_bucket(const Call::Request& request, const Bucket& bucket);
/// Refuses a request that a node with these feature bits does not support. That node would misread
/// the request or close the connection. Error: `unsupported_version`.
[[nodiscard]] Result<void> check_features(const Call& call, const Bucket& bucket,
                                          std::uint64_t features);
/// Notes the order of the bucket in a scan. Refuses a cursor that belongs to another order.
[[nodiscard]] Result<void> bind_scan(Call::Request& request, const Epoch& epoch,
                                     const Bucket& bucket);
/// The fields of wire::Put that differ between its attempts.
struct PutAttempt {
  std::uint64_t not_after_ms = 0;
  std::uint64_t repeats_after_ms = 0;
  bool is_retry = false;  ///< true if an earlier attempt is in doubt
};
[[nodiscard]] Bytes encode(const Call::Request& request, BucketId bucket,
                           const wire::Envelope& envelope, const PutAttempt& attempt = {},
                           BytesView demand = {});
/// Identifies a request to a linearizable bucket. If the client sends a change again, the nodes
/// recognize it by its id and do not execute it twice.
struct ChangeName {
  RequestId id;  ///< the client's id and the change's sequence number; zero for a read
  /// All of this client's changes up to and including this sequence number have finished. The
  /// client will not retry them.
  std::uint64_t answered_through = 0;
  /// The time since the request's first attempt; 0 if no earlier attempt can have been executed.
  std::uint32_t age_ms = 0;
  /// True if the previous attempt went to a node that did not answer. The owner that receives this
  /// retry must then coordinate the request itself, instead of forwarding it to the silent node.
  bool follows_silence = false;
  std::uint64_t not_after_ms = 0;  ///< as in wire::Apply
};
/// Encodes a request for a linearizable bucket. A scan must name a partition key.
[[nodiscard]] Bytes encode_apply(const Call::Request& request, BucketId bucket,
                                 const ChangeName& name, const wire::Envelope& envelope);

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
/// Calls the request's callback with the error.
void fail_with(Call::Request request, Error error);

/// Replaces the siblings of `read` by what the resolver makes of them, and returns the write that
/// stores this. The result expires when the last sibling would have.
[[nodiscard]] Write resolve_siblings(Key key, GetResult& read, const Resolver& resolver);

/// The position at which a scan continues. A client's Cursor encodes it as: u8 version, u32
/// partition, since version 2 the order as u64, and the server's cursor.
struct ScanPlace {
  PartitionId partition;
  Bytes cursor;
  /// Identifies the order of the bucket's partition keys, which a restore changes. It is 0 in the
  /// scan of one partition key, and in cursors of version 1.
  std::uint64_t order = 0;
};
[[nodiscard]] Cursor encode_place(const ScanPlace& place);
/// Decodes a scan cursor into a position. Error: `invalid_argument` if the cursor is not one that a
/// scan returned.
[[nodiscard]] Result<ScanPlace> decode_place(const Cursor& cursor);

/// Returns the call for a transaction. If it has one partition key, the call is a plain batch.
[[nodiscard]] ApplyCall transaction_call(Transaction transaction, const ApplyOptions& options,
                                         Callback<Applied> done);

}  // namespace coterie::client
