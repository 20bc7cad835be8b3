#include "node/redis/keyless/census.h"

#include <algorithm>
#include <utility>

#include "base/redis_limits.h"
#include "base/wire/stretched.h"

namespace coterie::redis {

Census::State Census::state() const {
  const std::scoped_lock lock(shared_->mutex);
  return shared_->state;
}

Duration Census::refresh(bool is_urgent) {
  const Instant now = context_.clock.now();
  Duration patience = limits::redis_census_short_patience;
  {
    const std::scoped_lock lock(shared_->mutex);
    State& state = shared_->state;
    const bool is_quick = state.took < limits::redis_census_quick;
    if (is_urgent) patience = stretched(limits::redis_census_patience);
    if (!is_quick) patience = {};
    if (state.is_running) return is_urgent ? patience : Duration();
    if (now < state.rests_until && !(is_urgent && is_quick)) return {};
    state.is_running = true;
  }
  began_ = now;
  for (std::size_t number = context_.database_names().size(); number-- > 0;) {
    const auto database = context_.database(number);
    if (!database) continue;
    tasks_.push_back({.purpose = PartitionWalk::Purpose::count,
                      .database = *database,
                      .search = {.count = limits::redis_census_records},
                      .is_sample = true});
  }
  start_walks();
  return patience;
}

void Census::start_walks() {
  if (tasks_.empty()) return finish(true);
  const PartitionWalk::Task& task = tasks_.back();
  const std::uint32_t partitions =
      task.database.is_atomic ? 1 : context_.view().epoch->partitions();
  walking_ = std::min<std::size_t>(limits::redis_walks, partitions - partition_);
  const auto ended = [this] {
    if (--walking_ == 0) on_walks_ended();
  };
  while (walks_.size() < walking_) {
    walks_.push_back(
        std::make_shared<PartitionWalk>(context_, task, PartitionId{partition_++}, ended));
    walks_.back()->start();
  }
  if (partition_ == partitions) partition_ = 0;
}

void Census::on_walks_ended() {
  for (const auto& walk : std::exchange(walks_, {})) {
    if (!walk->outcome().failure.empty()) return finish(false);
    sum_.keys += walk->outcome().seen;
    sum_.expiring += walk->outcome().expiring;
  }
  if (partition_ == 0) {
    const std::scoped_lock lock(shared_->mutex);
    shared_->state.counts[tasks_.back().database.bucket] = std::exchange(sum_, {});
    tasks_.pop_back();
  }
  start_walks();
}

void Census::finish(bool is_complete) {
  tasks_.clear();
  partition_ = 0;
  sum_ = {};
  const Instant now = context_.clock.now();
  const Epoch& epoch = *context_.view().epoch;
  const std::scoped_lock lock(shared_->mutex);
  State& state = shared_->state;
  std::erase_if(state.counts, [&epoch](const auto& each) { return epoch.was_deleted(each.first); });
  state.is_running = false;
  state.took = now - began_;
  // A count that has failed has spent its time waiting for owners, not working.
  state.rests_until = now + state.took * (is_complete ? limits::redis_census_rest : 1);
  if (is_complete) state.counted_at = began_;
}

}  // namespace coterie::redis
