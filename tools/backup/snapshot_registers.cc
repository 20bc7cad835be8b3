#include "tools/backup/snapshot_registers.h"

#include "base/planted.h"
#include "tools/backup/snapshot.h"

namespace coterie::backup {
namespace {

std::unexpected<Error> view_has_changed() {
  return lost_snapshot("a node failed, and the other copies differ in a change that was under way");
}

}  // namespace

Result<Bytes> SnapshotRegisters::read(BytesView key, wire::ChangesRead changes) {
  const bool is_first = current_.key != key;
  if (is_first) current_ = {.key = Bytes(key)};
  // Each request repeats the writes of the lock. If they are large, ask for more records at once.
  changes.bytes += current_.writes.size();
  const Bytes arguments = wire::encode(changes);
  const auto body = ask_({.part = wire::SnapshotPart::records,
                          .key = key,
                          .arguments = arguments,
                          .lock = current_.lock,
                          .writes = current_.writes});
  const auto reply = read_reply_in(body);
  if (!reply) return std::unexpected(reply.error());
  if (!is_first && (reply->digest != current_.digest || !reply->home.empty()))
    return view_has_changed();
  current_.digest = reply->digest;
  for (ByteReader locks(reply->decisions); locks.left() >= sizeof(std::uint64_t);)
    decided_.insert(locks.u64());
  if (reply->home.empty()) return Bytes(reply->result);
  if (auto done = settle(reply->home, reply->lock); !done) return std::unexpected(done.error());
  return read(key, changes);
}

Result<void> SnapshotRegisters::settle(BytesView home, std::uint64_t lock) {
  const auto body = ask_({.part = wire::SnapshotPart::decision, .key = home, .lock = lock});
  const auto reply = read_reply_in(body);
  if (!reply) return std::unexpected(reply.error());
  current_.lock = lock;
  current_.writes = reply->result;
  settled_[lock] = !reply->decisions.empty();
  return {};
}

Result<void> SnapshotRegisters::check_whole() const {
  if (is_planted("snapshot of two views")) return {};
  for (const auto& [lock, has_writes] : settled_) {
    if (decided_.contains(lock) != has_writes) return view_has_changed();
  }
  return {};
}

}  // namespace coterie::backup
