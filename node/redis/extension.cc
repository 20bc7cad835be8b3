#include "node/redis/extension.h"

namespace coterie::redis {

MakeExtensions extensions_of_node() {
  return [](Context&, Shard&, const std::shared_ptr<Mailbox>&) { return Extensions(); };
}

}  // namespace coterie::redis
