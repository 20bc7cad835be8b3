#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/wire/file_index.h"
#include "node/ports/s3/index/conditions.h"
#include "node/ports/s3/index/index.h"

/// What each call does. calls.h has the contracts.
namespace coterie::s3 {

/// Returns the refusal by one setting of the block on public access.
[[nodiscard]] inline std::unexpected<Failure> blocked(const std::string& setting) {
  return refusal(Fault::access_denied,
                 "the bucket's block on public access refuses this (" + setting + ')');
}

// buckets.cc
Outcome<Done> serve(Index& index, const CreateBucket& call);
Outcome<bool> serve(Index& catalog, const CreateFirstBuckets& call);
Outcome<bool> serve(Index& index, const DeleteBucket& call);
Outcome<Catalog> serve(Index& catalog, const ReadCatalog& call);
Outcome<Done> serve(Index& catalog, const ReportSizes& call);
Outcome<Done> serve(Index& index, const Publish& call);

// settings.cc
Outcome<ReplyTo<ReadBucket>> serve(Index& index, const ReadBucket& call);
Outcome<Done> serve(Index& index, const Authorize& call);
Outcome<Done> serve(Index& index, const WriteSetting& call);
Outcome<Done> serve(Index& index, const SetPublic& call);
Outcome<Done> serve(Index& index, const WritePolicy& call);
Outcome<Done> serve(Index& index, const SetAccessBlock& call);
Outcome<Done> serve(Index& index, const SetVersioning& call);
Outcome<Done> serve(Index& index, const SetLocking& call);
/// Takes the bytes behind the file_limit_mark. Errors: not_found.
Result<Bytes> serve_limit(Index& index, BytesView arguments);
/// Stores a policy, or removes it if it has no statements. It checks nothing.
void store_policy(Index& index, const WritePolicy& policy);

// uploads.cc
Outcome<ReplyTo<Open>> serve(Index& index, const Open& call);
Outcome<Done> serve(Index& index, const Renew& call);
Outcome<Done> serve(Index& index, const Abandon& call);
Outcome<Tended> serve(Index& index, const Tend& call);
Outcome<Done> serve(Index& index, const Forget& call);
Outcome<std::vector<UploadId>> serve(Index& index, const FindOrphans& call);
/// Ends an open upload of this size, and keeps its blocks. It changes nothing if it fails.
[[nodiscard]] Outcome<void> keep_upload(Index& index, const UploadId& upload, std::uint64_t bytes);

// objects.cc
Outcome<Stored> serve(Index& index, const Commit& call);
Outcome<Found> serve(Index& index, const Read& call);
Outcome<Stored> serve(Index& index, const Amend& call);
Outcome<std::vector<Deleted>> serve(Index& index, const Delete& call);
/// Fails if the block on public access or the policy denies that the object or bucket gets the ACL
/// public-read, in whatever words the request has asked for it.
[[nodiscard]] Outcome<void> check_public_acl(Index& index, BytesView name);
/// Checks the ACL, the tags and the lock that an upload asks for. Returns the visibility to store.
[[nodiscard]] Outcome<Visibility> admit_attributes(Index& index, BytesView name,
                                                   const Attributes& attributes);
/// Checks that a new object of `bytes` fits the size limit. The size of `former` counts as free if
/// the new object erases it.
[[nodiscard]] Outcome<void> check_room(Index& index, std::uint64_t bytes,
                                       const std::optional<Object>& former);
/// Stores an object with the current time. `former` is the object that has the name now.
[[nodiscard]] Stored replace_object(Index& index, BytesView name,
                                    const std::optional<Object>& former, Object object);

// listings.cc
Outcome<Listing> serve(Index& index, const List& call);

// multiparts.cc
Outcome<UploadId> serve(Index& index, const BeginMultipart& call);
Outcome<Stored> serve(Index& index, const CommitPart& call);
Outcome<Stored> serve(Index& index, const Complete& call);
Outcome<Done> serve(Index& index, const AbortMultipart& call);
Outcome<ReplyTo<ListParts>> serve(Index& index, const ListParts& call);
/// Returns the name of a multipart upload's record.
[[nodiscard]] Bytes multipart_name(BytesView name, const UploadId& multipart);
/// Takes the name of the record, and makes all parts garbage.
void abort_multipart(Index& index, BytesView record_name);

// lifecycle.cc
Outcome<Bytes> serve(Index& index, const Expire& call);
[[nodiscard]] std::optional<Expiry> expiry_of(Index& index, BytesView name, const Object& object);

}  // namespace coterie::s3
