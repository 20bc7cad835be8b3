#include "node/ports/redis/server/extension.h"

#include "base/wire/stretched.h"
#include "node/ports/redis/keyless/catalog_copy.h"
#include "node/ports/redis/keyless/channels.h"
#include "node/ports/redis/keyless/facts.h"
#include "node/ports/redis/keyless/flush.h"
#include "node/ports/redis/keyless/info.h"
#include "node/ports/redis/keyless/key_count.h"
#include "node/ports/redis/keyless/key_events.h"
#include "node/ports/redis/keyless/known_scripts.h"
#include "node/ports/redis/keyless/random_key.h"
#include "node/ports/redis/keyless/whole_database.h"
#include "node/ports/redis/sentinel/sentinel.h"
#include "node/ports/redis/tracking/tracker.h"
#include "node/ports/redis/tracking/tracking_limits.h"
#include "node/shard/shard.h"

namespace coterie::redis {
namespace {

JournalReader::Ask journal_calls(ShardCalls& calls) {
  return [&calls](const JournalReader::Source& source, BytesView place, JournalReader::Then then) {
    return calls.ask({source.node, source.shard},
                     {.topic = ShardCalls::Topic::journal, .words = {place}},
                     limits::journal_wait + stretched(limits::tracking_patience),
                     [tell = std::move(then)](const Result<BytesView>& page) mutable {
                       tell(page.value_or(BytesView()));
                     });
  };
}

}  // namespace

Extensions make_extensions(Context& context, Shard& shard,
                           const std::shared_ptr<service::ChangeNumbers>& numbers,
                           CpuClock cpu_clock) {
  const auto broadcasts = std::make_shared<Broadcasts>(context, shard.shard_calls());
  Extensions out;
  const std::shared_ptr requests = shard.make_background_client(context.random.next(), numbers);
  auto channels = std::make_unique<Channels>(context, broadcasts);
  auto catalog = std::make_unique<CatalogCopy>(context, requests, broadcasts, cpu_clock);
  auto events = std::make_unique<KeyEvents>(context, requests, broadcasts, *channels);
  if (auto* evictions = shard.evictions()) {
    evictions->listen(std::bind_front(&KeyEvents::on_evicted, events.get()));
  }
  out.push_back(std::move(events));
  out.push_back(std::make_unique<KnownScripts>(broadcasts, *catalog));
  out.push_back(std::make_unique<Sentinel>(context, *channels, broadcasts));
  out.push_back(std::move(channels));
  out.push_back(std::move(catalog));
  out.push_back(std::make_unique<KeyCount>(context, shard.sizes().surveys()));
  auto walks = std::make_unique<WholeDatabase>(context, &shard.sizes().surveys());
  out.push_back(std::make_unique<Flush>(context, *walks));
  out.push_back(std::move(walks));
  out.push_back(std::make_unique<RandomKey>(context, shard.sizes().surveys()));
  out.push_back(std::make_unique<Facts>(context));
  out.push_back(
      std::make_unique<Info>(context, shard.sizes().surveys(), shard.counters().expired_records));
  out.push_back(std::make_unique<Tracker>(context, journal_calls(shard.shard_calls())));
  return out;
}

}  // namespace coterie::redis
