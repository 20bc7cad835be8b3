#include "node/redis/server/extension.h"

#include "node/redis/keyless/channels.h"
#include "node/redis/keyless/facts.h"
#include "node/redis/keyless/known_scripts.h"
#include "node/redis/keyless/whole_database.h"
#include "node/shard/shard.h"

namespace coterie::redis {

MakeExtensions extensions_of_node() {
  return [shards = std::make_shared<Broadcasts::Shards>()](
             Context& context, Shard& shard, const std::shared_ptr<Mailbox>& mailbox) {
    const auto broadcasts = std::make_shared<Broadcasts>(context, shard.calls(), shards);
    broadcasts->join(mailbox);
    shard.set_broadcast_handler(std::bind_front(&Broadcasts::on_frame, broadcasts.get()));
    Extensions out;
    out.push_back(std::make_unique<Channels>(context, broadcasts));
    out.push_back(std::make_unique<KnownScripts>(broadcasts));
    out.push_back(std::make_unique<WholeDatabase>(context));
    out.push_back(std::make_unique<Facts>(context));
    return out;
  };
}

}  // namespace coterie::redis
