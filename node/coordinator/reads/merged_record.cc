#include "node/coordinator/reads/merged_record.h"

#include <utility>

#include "base/planted.h"
#include "storage/records/versions.h"

namespace coterie::coordinator {

Result<std::uint64_t> MergedRecord::add(BytesView key, BytesView theirs, Resolver resolver) {
  const Result<Record> other = decode_record(key, theirs);
  if (!other) return std::unexpected(other.error());
  const std::uint64_t their_digest = digest_of_encoded(theirs);
  if (their_digest == digest) return their_digest;
  if (record.empty()) {
    record = theirs;
    digest = their_digest;
    return their_digest;
  }
  const Result<Record> ours = decode_record(key, record);
  if (!ours) return std::unexpected(ours.error());
  if (descends(*ours, *other)) return their_digest;
  if (descends(*other, *ours)) {
    record = theirs;
    digest = their_digest;
    return their_digest;
  }
  if (is_planted("no merge")) return their_digest;
  if (auto admitted = admits_sync(*ours, *other); !admitted) {
    return std::unexpected(admitted.error());
  }
  const Record both = sync(*ours, *other, resolver);
  // The merged record `both` points into the buffer `record`, so encode it before that buffer is
  // replaced.
  Bytes bytes = encode_record(key, both);
  digest = digest_of_encoded(bytes);
  record = std::move(bytes);
  return their_digest;
}

Record MergedRecord::decoded() const {
  return record.empty() ? Record() : decode_checked_record(record).value_or(Record());
}

}  // namespace coterie::coordinator
