#include "node/shard/snapshots/register_read.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/planted.h"
#include "base/wire/backup.h"
#include "node/coordinator/reads/backup_page.h"
#include "node/registers/backup.h"
#include "storage/records/key.h"
#include "storage/records/record.h"

namespace coterie::snapshots {
namespace {

/// Returns a number that a lock and the decision on it share. A late duplicate of the lock has
/// another revision, and must not get the writes again.
std::uint64_t lock_name(BytesView partition_key, std::uint64_t holder, std::uint64_t revision) {
  Bytes name(partition_key);
  ByteWriter writer(name);
  writer.u64(holder);
  if (!is_planted("snapshot of unnamed locks")) writer.u64(revision);
  return std::max<std::uint64_t>(hash64(name), 1);
}

/// Returns true if all later states of the register build on this one.
bool is_chosen(const coordinator::NewestRegister& newest, const RegisterRead& read) {
  const transition::Configuration at = read.epoch.at(read.request.partition);
  if (at.is_changing()) return false;
  std::size_t copies = newest.copies;
  for (const BytesView record : read.further_copies) {
    if (peek_digest(read.request.key, record) == newest.digest) ++copies;
  }
  const bool is_current = newest.contents.accepted.configuration == at.number;
  return copies >= (is_current ? at.old_owners.size() / 2 + 1 : at.old_owners.size());
}

/// Clears the page version in a reply, so that the next backup reads all pages. Use this if the
/// contents may not be chosen: the cluster may later give the same versions to other pages.
Bytes without_page_version(BytesView changes) {
  wire::ChangesReply reply = *wire::decode_changes_reply(changes);
  if (!is_planted("snapshot trusts page versions")) reply.head.page_version = 0;
  return wire::encode(reply);
}

}  // namespace

bool wants_further_copies(const RegisterRead& read) {
  // A backup stores only the head that comes with the first records.
  const auto changes = wire::decode_changes_read(read.request.arguments);
  if (read.request.part != wire::SnapshotPart::records || !changes || !changes->from.empty())
    return false;
  const auto newest = coordinator::newest_register(read.request.key, read.copies);
  return newest && newest->contents.height > 0 && !is_chosen(*newest, read);
}

Result<RegisterAnswer> read_register(const RegisterRead& read) {
  const wire::SnapshotRead& request = read.request;
  const KeyParts key = *decode_key(request.key);
  const auto newest = coordinator::newest_register(request.key, read.copies);
  if (!newest) return std::unexpected(newest.error());
  const TransactionMarks& marks = newest->contents.marks;
  wire::SnapshotReadReply reply{.digest = newest->digest};
  const auto answer = [&] { return RegisterAnswer{.frame = wire::encode(reply, {})}; };

  const bool asks_home = request.part == wire::SnapshotPart::decision;
  Bytes decisions;
  for (const RegisterDecision& decision : marks.decisions) {
    const auto name = lock_name(decision.partition_key, decision.holder, decision.revision);
    if (asks_home && name != request.lock) continue;
    ByteWriter(decisions).u64(name);
    if (asks_home) reply.result = decision.writes;
  }
  reply.decisions = decisions;
  if (asks_home) return answer();

  const auto& lock = marks.lock;
  if (lock) reply.lock = lock_name(key.partition_key, lock->holder, lock->revision);
  if (lock && reply.lock != request.lock) {
    const auto home =
        encode_key({read.epoch.token(key.bucket, lock->home), key.bucket, lock->home, {}});
    if (!home) return std::unexpected(home.error());
    reply.home = *home;
    return answer();
  }

  // Give the draft the time 0, so that it removes no expired records. Otherwise a page would get
  // other contents than those that its version stands for.
  const Bucket* bucket = read.epoch.bucket(key.bucket);
  registers::Draft draft(newest->contents,
                         {.roles = read.roles,
                          .now = {},
                          .key = request.key,
                          .source = read.pages,
                          .flush = {.flushes = bucket == nullptr ? 0 : bucket->flushes}});
  if (lock && !is_planted("snapshot without decisions"))
    draft.replay(request.writes, lock->revision);
  if (lock && draft.flush_stamp() < draft.flushes()) draft.change_marks().lock.reset();
  draft.apply_flush(limits::register_work_bytes / 2);
  if (draft.is_flushing() && !draft.is_stuck()) {
    return fail(ErrorCode::too_large,
                "a recent FLUSHDB has yet to go through a large partition key; try again in a "
                "minute");
  }
  auto changes = registers::run_backup(draft, request.arguments);
  if (!changes) return std::unexpected(changes.error());
  if (draft.pages().error()) return std::unexpected(*draft.pages().error());
  if (draft.is_stuck()) return RegisterAnswer{.missing = draft.pages().missing()};
  // The pages that a large change has stored have old versions by the time that it links them.
  const bool is_staging = lock && lock->staged_after;
  if (draft.is_changed() || is_staging || !is_chosen(*newest, read)) {
    changes = without_page_version(*changes);
  }
  reply.result = *changes;
  return answer();
}

}  // namespace coterie::snapshots
