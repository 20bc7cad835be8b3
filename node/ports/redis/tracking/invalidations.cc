#include "node/ports/redis/tracking/invalidations.h"

#include <map>
#include <vector>

#include "node/ports/redis/server/observer.h"
#include "node/ports/redis/tracking/tracker.h"
#include "node/ports/redis/tracking/tracking_commands.h"

namespace coterie::redis {
namespace {

/// The keys of each message. A message without keys stands for all keys.
using KeyLists = std::vector<std::vector<Bytes>>;

std::size_t memory_of_invalidation(BytesView key) {
  return 96 + key.size();
}

void push_invalidations(const Context& context, const Caller& target, const KeyLists& lists) {
  Reply reply(target.version);
  for (const auto& keys : lists) {
    if (target.version == Version::resp3) {
      reply.push(2);
      reply.bulk("invalidate");
    } else {
      reply.push(3);
      reply.bulk("message");
      reply.bulk("__redis__:invalidate");
    }
    keys.empty() ? reply.null() : reply.array(keys.size());
    for (const Bytes& key : keys) reply.bulk(key);
  }
  context.push(target.connection, reply.bytes());
}

/// Returns false if the target's shard is too busy.
bool redirect_invalidations(Context& context, const Caller& caller, KeyLists lists) {
  const std::uint64_t id = caller.tracking.redirect;
  const ShardIndex shard{static_cast<std::uint16_t>(id % context.counters.size())};
  return context.observer->post(
      shard, [id, home = context.shard, sender = caller.connection, user = caller.user,
              sent = std::move(lists)](Context& there) {
        const Caller* target = there.observer->clients().find(id);
        if (target == nullptr || target->user != user) {
          (void)there.observer->post(
              home, [id, sender](Context& back) { back.tracker->on_broken_redirect(sender, id); });
        } else if (target->version == Version::resp3 || target->subscriptions > 0) {
          push_invalidations(there, *target, sent);
        }
      });
}

}  // namespace

void Invalidations::add(BytesView key, std::uint64_t revision) {
  if (!has_all_ && keys_.emplace(key, revision).second) bytes_ += memory_of_invalidation(key);
}

void Invalidations::remove(BytesView key, std::uint64_t revision) {
  if (keys_.erase({Bytes(key), revision}) > 0) bytes_ -= memory_of_invalidation(key);
}

void Invalidations::add_all() {
  *this = {};
  has_all_ = true;
}

void Invalidations::send(Context& context, const Caller& caller) {
  // As in Redis, BCAST sends one message for each prefix, and the other modes one for each key.
  std::map<BytesView, std::vector<Bytes>> groups;
  if (has_all_) groups.try_emplace("");
  for (const auto& [key, revision] : keys_) {
    std::vector<Bytes>& group = groups[prefix_of(caller.tracking, key).value_or(key)];
    if (group.empty() || group.back() != key) group.push_back(key);
  }
  KeyLists lists;
  lists.reserve(groups.size());
  for (auto& [prefix, keys] : groups) lists.push_back(std::move(keys));
  *this = {};
  if (caller.tracking.redirect != 0) {
    has_all_ = !redirect_invalidations(context, caller, std::move(lists));
  } else if (caller.version == Version::resp3) {
    push_invalidations(context, caller, lists);
  }
}

}  // namespace coterie::redis
