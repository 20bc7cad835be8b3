#include "node/redis/tracking/journal_calls.h"

#include <utility>

#include "base/wire/stretched.h"
#include "node/peers/peer_calls.h"
#include "node/redis/server/observer.h"
#include "node/redis/tracking/tracking_limits.h"

namespace coterie::redis {
namespace {

bool ask_own_journal(Context& context, ShardIndex shard, BytesView place,
                     JournalReader::Then then) {
  return context.observer->post(shard, [asked = Bytes(place), home = context.shard,
                                        tell = std::move(then)](Context& there) mutable {
    there.journal->ask(asked, [&there, home, last = std::move(tell)](BytesView page) mutable {
      // If the mailbox is full, the reader gives the request up in time.
      (void)there.observer->post(
          home, [bytes = Bytes(page), take = std::move(last)](Context&) mutable { take(bytes); });
    });
  });
}

}  // namespace

JournalReader::Ask journal_calls(Context& context, PeerCalls& calls) {
  return [&context, &calls](const JournalReader::Source& source, BytesView place,
                            JournalReader::Then then) {
    if (source.node == context.self) {
      return ask_own_journal(context, source.shard, place, std::move(then));
    }
    return calls.ask_shard<wire::BroadcastReply>(
        source.node, PartitionId{source.shard.value},
        wire::Broadcast{.topic = wire::Broadcast::Topic::journal, .words = {place}},
        limits::journal_wait + stretched(limits::tracking_patience),
        [tell = std::move(then)](const Result<wire::BroadcastReply>& reply) mutable {
          tell(reply && reply->counts.size() == 1 ? reply->counts[0].name : BytesView());
        });
  };
}

}  // namespace coterie::redis
