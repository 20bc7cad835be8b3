#include "node/replica/partition_copy.h"

#include <algorithm>
#include <chrono>

#include "base/check.h"
#include "base/limits.h"
#include "base/planted.h"
#include "ring/transition/configuration.h"

namespace coterie::replica {

PartitionCopy::PartitionCopy(PartitionId partition, ActorId actor,
                             ConfigurationNumber configuration, Generation generation,
                             CopyState state)
    : partition_(partition),
      actor_(actor),
      configuration_(configuration),
      generation_(generation),
      state_(state) {}

void PartitionCopy::redraw(ActorId fresh) {
  check(fresh != actor_, "a redrawn actor is another one");
  actor_ = fresh;
  last_sequence_ = 0;
}

void PartitionCopy::raise_configuration(ConfigurationNumber configuration) {
  check(configuration >= configuration_, "a fence never falls");
  configuration_ = configuration;
}

Timestamp PartitionCopy::forgotten(Instant now, WallTime wall) const {
  if (generation_.value == 0) return {};
  // The write's sender may have a clock that is ahead, and this node one that is behind.
  const auto held = std::chrono::floor<std::chrono::milliseconds>(now - held_since_);
  const auto unknown_ms = (wall - held + 2 * limits::max_clock_skew).time_since_epoch().count();
  const Timestamp unknown{static_cast<std::uint64_t>(std::max<std::int64_t>(unknown_ms, 0)) << 16};
  return std::max(forgotten_, unknown);
}

void PartitionCopy::raise_generation(Generation generation) {
  check(generation >= generation_, "a generation never falls");
  generation_ = generation;
}

void PartitionCopy::raise_purged(Generation generation) {
  check(generation >= purged_, "a generation never falls");
  purged_ = generation;
  generation_ = std::max(generation_, generation);
}

namespace {

Result<void> check_but_state(const PartitionCopy* copy, const wire::ReplicaScope& scope, Use use) {
  if (copy == nullptr) {
    return fail(ErrorCode::not_owner, "this node does not own partition " +
                                          std::to_string(scope.partition.value) +
                                          "; fetch the ring again");
  }
  check(copy->partition() == scope.partition, "the copy is of the scope's partition");
  if (!transition::passes_fence(copy->configuration(), scope.configuration) &&
      !is_planted("unfenced replica")) {
    return fail(ErrorCode::stale_configuration,
                "configuration " + std::to_string(scope.configuration.value) +
                    " of the partition was replaced by " +
                    std::to_string(copy->configuration().value) + "; fetch the ring again");
  }
  if (scope.configuration > copy->configuration()) {
    return fail(ErrorCode::unsure, "this node does not know the partition's configuration " +
                                       std::to_string(scope.configuration.value) + " yet");
  }
  if (use == Use::write && scope.generation < copy->purged() && !is_planted("purge ungenerated")) {
    return std::unexpected(
        Error{.code = ErrorCode::stale_configuration,
              .message = "the record was read before a purge; read it again and send that",
              .generation = copy->purged().value});
  }
  return {};
}

}  // namespace

Result<void> check_scope(const PartitionCopy* copy, const wire::ReplicaScope& scope, Use use,
                         Durability of) {
  if (const Result<void> allowed = check_but_state(copy, scope, use); !allowed) return allowed;
  if (copy->state() == CopyState::unsure) {
    return fail(ErrorCode::unsure,
                "this copy of the partition may lack data and is being repaired");
  }
  if (copy->state() == CopyState::filling && use != Use::write) {
    return fail(ErrorCode::unsure, "this copy of the partition is still receiving its records");
  }
  if (use == Use::read && of == Durability::interval && copy->is_in_doubt()) {
    return fail(ErrorCode::unsure,
                "after a power loss, this copy may lack the last writes to interval buckets; it "
                "answers reads again after it has been compared with the other owners");
  }
  return {};
}

Result<void> check_listed(const PartitionCopy& copy, ActorId listed) {
  if (copy.actor() != listed && !is_planted("purge unlisted")) {
    return fail(ErrorCode::unsure, "this copy was emptied after its records were listed");
  }
  return {};
}

bool may_keep(const PartitionCopy& copy, const wire::ReplicaScope& scope) {
  return check_but_state(&copy, scope, Use::write).has_value();
}

}  // namespace coterie::replica
