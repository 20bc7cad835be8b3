#include "tools/coterie/moving/key_revisions.h"

#include <algorithm>
#include <cstddef>
#include <set>

#include "base/env/posix/system.h"
#include "base/limits.h"
#include "redis_formats/partition_key.h"
#include "redis_formats/records.h"
#include "tools/coterie/moving/limits.h"

namespace coterie::tool {
namespace {

/// After reads that have failed, note() pauses this many times as long as they took.
constexpr int pause_per_failed_read = 20;

/// Starts a read of one record, and of the revision of its register. `take` runs only on success.
template <class Take>
void read_revisions(client::Client& client, const client::Key& key, Take take) {
  if (client.pending() >= limits::import_reads) client.run_until_idle();
  client.apply({.bucket = key.bucket,
                .partition_key = key.partition_key,
                .steps = {client::Change::read(key.sort_key)}},
               {}, [take](const Result<client::Applied>& read) {
                 if (read) take(read->revision, read->records.front().revision);
               });
}

}  // namespace

/// The epoch of an older release does not name the layout, so either register may hold the key.
std::vector<Bytes> KeyRevisions::registers_of(BytesView key) const {
  std::vector<Bytes> out;
  if (layout_ != KeyLayout::tags) out.emplace_back(redis::atomic_partition_key);
  if (layout_ != KeyLayout::atomic) out.push_back(redis::partition_key_of(key));
  return out;
}

void KeyRevisions::note(std::span<const redis::Saved> keys) {
  before_.clear();
  noted_ = SystemClock().now();
  if (noted_ < next_try_) return;
  std::set<Bytes> names;
  for (const redis::Saved& saved : keys) {
    for (Bytes& name : registers_of(saved.key)) names.insert(std::move(name));
  }
  for (const Bytes& name : names) {
    read_revisions(client_, {bucket_, name},
                   [this, &name](std::uint64_t now, std::uint64_t) { before_[name] = now; });
  }
  client_.run_until_idle();
  // Behind a firewall or NAT, only the Redis ports may be open. Not every batch must wait then.
  has_read_all_ |= before_.size() == names.size();
  const Instant ended = SystemClock().now();
  if (!has_read_all_) next_try_ = ended + pause_per_failed_read * (ended - noted_);
}

/// The head record of a key stores the revision of the key's last write. If only this batch has
/// changed a register, each new revision is in the head of one of `keys`. Any other new revision
/// may have been a DEL, so no key of that register is reported as unwritten. A revision that the
/// register has skipped, for example after a purge, looks the same and has the same result.
std::vector<bool> KeyRevisions::unwritten(std::span<const redis::Saved> keys) {
  struct Since {
    std::uint64_t changes = 0;
    std::set<std::uint64_t> explained;
  };
  std::map<Bytes, Since> registers;
  std::vector<std::size_t> old_heads(keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    for (const Bytes& name : registers_of(keys[i].key)) {
      const auto known = before_.find(name);
      if (known == before_.end()) continue;
      const auto take = [&since = registers[name], &old = old_heads[i], before = known->second](
                            std::uint64_t now, std::uint64_t head) {
        since.changes = std::max(since.changes, now - std::min(now, before));
        if (head > before) since.explained.insert(head);
        if (head <= before) ++old;
      };
      read_revisions(client_, {bucket_, name, redis::head_key(keys[i].key)}, take);
    }
  }
  client_.run_until_idle();
  // No purge erases an empty register, and so its revision, this soon after a change.
  const bool is_recent = SystemClock().now() - noted_ < limits::register_outcome_kept;
  const auto is_explained = [&registers](const Bytes& name) {
    return registers[name].changes == registers[name].explained.size();
  };
  std::vector<bool> out;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const std::vector<Bytes> names = registers_of(keys[i].key);
    out.push_back(is_recent && old_heads[i] == names.size() &&
                  std::ranges::all_of(names, is_explained));
  }
  return out;
}

}  // namespace coterie::tool
