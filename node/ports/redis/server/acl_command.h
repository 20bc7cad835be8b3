#pragma once

#include "node/accounts/visitor.h"
#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// Executes the Redis ACL command. `done` may be called before or after this function returns.
/// `visitor` tells which user is logged in on the connection; it is null if the node has no
/// accounts.
void run_acl(const Context& context, const Caller& caller, const accounts::Visitor* visitor,
             Words words, Done done);

}  // namespace coterie::redis
