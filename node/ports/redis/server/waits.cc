#include "node/ports/redis/server/waits.h"

#include <vector>

#include "node/ports/redis/formats/request.h"

namespace coterie::redis {

void Waits::add(const Register& where, std::uint64_t ticket, std::uint64_t seen,
                std::function<void()> wake) {
  Watch& watch = watches_[where];
  // If a client waits for several keys of this register, keep the revision that it saw first.
  watch.waiters.try_emplace(ticket, Waiter{.seen = seen, .wake = std::move(wake)});
  if (watch.request == 0 || seen < watch.seen) ask(where, watch, seen);
}

void Waits::remove(const Register& where, std::uint64_t ticket) {
  const auto found = watches_.find(where);
  if (found != watches_.end()) found->second.waiters.erase(ticket);
}

void Waits::ask(const Register& where, Watch& watch, std::uint64_t seen) {
  watch.request = ++last_number_;
  watch.seen = seen;
  requests_.apply({.bucket = where.first,
                   .partition_key = where.second,
                   .function = function_name,
                   .arguments = encode(Request{.only_reads = true}),
                   .only_reads = true,
                   .until_revision = seen + 1,
                   .is_exempt = true},
                  [this, where, request = watch.request](const Result<wire::ApplyReply>& reply) {
                    on_answer(where, request, reply);
                  });
}

void Waits::on_answer(const Register& where, std::uint64_t request,
                      const Result<wire::ApplyReply>& reply) {
  const auto found = watches_.find(where);
  if (found == watches_.end() || found->second.request != request) return;
  Watch& watch = found->second;
  std::vector<std::function<void()>> woken;
  std::erase_if(watch.waiters, [&](const auto& entry) {
    if (reply && reply->revision == entry.second.seen) return false;
    woken.push_back(entry.second.wake);
    return true;
  });
  if (watch.waiters.empty()) {
    watches_.erase(found);
  } else {
    ask(where, watch, reply->revision);
  }
  for (const auto& wake : woken) wake();
}

}  // namespace coterie::redis
