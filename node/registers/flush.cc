#include "node/registers/flush.h"

#include <algorithm>
#include <vector>

#include "base/planted.h"
#include "redis_formats/records.h"

namespace coterie::registers {
namespace {

/// How many records of a large register are read to find out whether they are heads. Each may have
/// 4 MiB, and all must fit into limits::register_work_bytes.
constexpr std::size_t heads_looked_at = 8;

bool is_redis_head(const RegisterEntry& entry) {
  return redis::head_in(entry.sort_key, entry.value).has_value();
}

/// Returns the bounds of the sort keys of all elements. Their second byte is a length up to 8.
Bytes elements_begin() {
  return {redis::element_mark, '\0'};
}
Bytes elements_end() {
  return {redis::element_mark, '\x09'};
}

}  // namespace

// A node that has missed a flush may have proposed a call that began after that flush. The call's
// writes then vanish with the flushed keys, so its remembered answer must not be given. Nobody can
// tell it from a call that was chosen before the flush, except a coordinator that had the call when
// it confirmed the flush.
void catch_up_with_flushes(Draft& draft, std::span<Queued> calls) {
  const FlushState& flush = draft.flush_state();
  for (Queued& each : calls) {
    if (!each.came_under) each.came_under = flush.flushes;
  }
  const std::uint64_t stamp = draft.flush_stamp();
  if (stamp < flush.missed_by_any && !is_planted("answers outlast a flush")) {
    std::vector<RequestId> earlier;
    for (const Queued& each : calls) {
      const bool has_confirmed = flush.missed_here <= stamp || is_planted("missed flush trusted");
      if (has_confirmed && each.came_under <= stamp) earlier.push_back(each.call.id);
    }
    draft.outcomes().doubt_all_but(earlier);
  }
  draft.apply_flush();
}

void remove_redis_keys(Draft& draft) {
  const Bytes heads_begin(1, redis::key_mark);
  const Bytes heads_end(1, redis::key_mark + 1);
  const std::size_t first = draft.position(heads_begin);
  const std::size_t count = std::max(draft.position(heads_end), first) - first;
  const bool is_small = draft.pages().root().height == 0;
  const std::size_t looks = is_small ? count : std::min(count, heads_looked_at);
  std::vector<Bytes> heads;
  for (std::size_t i = 0; i < looks && (looks == count || heads.empty()); ++i) {
    const RegisterEntry entry = draft.at(first + i * count / looks);
    if (is_redis_head(entry)) heads.emplace_back(entry.sort_key);
  }
  if (heads.empty()) return;
  const bool takes_range = looks < count || heads.size() == count;
  const std::size_t elements = draft.position(elements_end()) - draft.position(elements_begin());
  if (takes_range && count + elements == draft.size()) return draft.clear();
  if (takes_range) {
    draft.remove_range(heads_begin, heads_end);
  } else {
    for (const Bytes& head : heads) draft.remove_range(head, head + '\0');
  }
  draft.remove_range(elements_begin(), elements_end());
}

void hide_flushed_keys(Register& contents, std::uint64_t flushes) {
  if (contents.flushes >= flushes || std::erase_if(contents.entries, is_redis_head) == 0) return;
  std::erase_if(contents.entries,
                [from = elements_begin(), to = elements_end()](const RegisterEntry& entry) {
                  return entry.sort_key >= from && entry.sort_key < to;
                });
}

}  // namespace coterie::registers
