#include "node/coordinator/reads/get_state.h"

#include <algorithm>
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

void GetState::reset() {
  ReadAttempt::reset();
  result.digest = 0;
  generation = Generation{UINT64_MAX};
  purged = Generation{0};
  reads = {};
  included = 0;
  maybe_bare = 0;
  // The last get used only the first `owners.total` entries, so the rest need no reset.
  std::fill_n(answers.begin(), owners.total, Answer{});
  asked_for_group = 0;
  has_full = false;
}

void GetState::note_generations(std::uint8_t owner, Generation of_copy, Generation of_purge) {
  answers[owner].generation = of_copy;
  generation = std::min(generation, of_copy);
  purged = std::max(purged, of_purge);
}

void GetState::take_digest(std::uint8_t owner, std::uint64_t digest) {
  reads.set(owner, Read::answered);
  answers[owner].digest = digest;
  bool is_included = digest == 0 || digest == result.digest;
  for (const std::uint8_t other : EachPlace(included)) {
    is_included = is_included || answers[other].digest == digest;
  }
  if (is_included) included |= only(owner);
}

void GetState::settle(Parts& parts, std::uint8_t owner, std::uint64_t digest) {
  reads.set(owner, Read::answered);
  answers[owner].digest = digest;
  has_full = true;
  for (const std::uint8_t place : EachPlace(reads.in(Read::answered))) {
    if (answers[place].digest == digest) included |= only(place);
  }
  hold(parts, result.record.size());
}

void GetState::drop(std::uint8_t owner, const Error& error) {
  reads.set(owner, Read::failed);
  const bool may_be_bare = error.code == ErrorCode::unsure || error.code == ErrorCode::corrupt;
  if (may_be_bare) maybe_bare |= only(owner);
  // An owner that is away must not hide an owner that cannot read its record, nor the reverse.
  const bool has_other_cause =
      (reads.in(Read::failed) & (may_be_bare ? ~maybe_bare : maybe_bare)) != 0;
  if (!has_other_cause) last_error.clear();
  last_error += (last_error.empty() ? "" : "; ") + error.message;
}

Places GetState::differing() const {
  Places out = 0;
  for (const std::uint8_t place : EachPlace(settled())) {
    if (answers[place].digest != result.digest) out |= only(place);
  }
  return out;
}

bool GetState::predates_purge() const {
  for (const std::uint8_t owner : EachPlace(settled())) {
    if (answers[owner].generation < purged) return true;
  }
  return false;
}

}  // namespace coterie::coordinator
