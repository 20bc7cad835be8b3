#pragma once

#include <cstdint>

#include "base/instant.h"
#include "base/random.h"
#include "node/ports/redis/commands/command.h"
#include "node/registers/draft.h"
#include "redis_formats/record_roles.h"

namespace coterie::redis {

/// A keyspace that begins empty and is never stored.
class Scratch {
 public:
  explicit Scratch(WallTime now, std::uint64_t seed = 0)
      : draft_({}, {.roles = record_roles, .now = now, .key = "scratch"}), random_(seed) {}

  [[nodiscard]] Keyspace& data() { return data_; }
  [[nodiscard]] Invocation call(Words words, Reply& reply) {
    return {.data = data_, .words = words, .reply = reply, .random = random_, .effects = &effects_};
  }

 private:
  registers::Draft draft_;
  Keyspace data_{draft_};
  Random random_;
  Effects effects_;
};

}  // namespace coterie::redis
