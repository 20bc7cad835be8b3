#include "node/ports/redis/server/observer.h"

#include <utility>

#include "base/env/mailbox.h"
#include "base/limits/redis_limits.h"

namespace coterie::redis {

/// A task that travels from shard to shard. Only one thread uses it at a time.
struct Observer::Round {
  struct Stop {
    std::shared_ptr<Mailbox> mailbox;
    std::weak_ptr<Observer> observer;
  };
  std::uint64_t id = 0;
  std::function<void(Observer&)> visit;
  std::vector<Stop> stops;  // the next stop is last, and the shard that asked is first
};

Observer::Observer(Context& context, Clients clients)
    : context_(context),
      shared_(context.observers != nullptr ? context.observers : std::make_shared<Observers>()),
      clients_(std::move(clients)) {}

Observer::~Observer() {
  for (const auto& [id, waiting] : rounds_) context_.timers.cancel(waiting.timer);
  shared_->monitors -= monitors_.size();
  const std::scoped_lock lock(shared_->mutex);
  shared_->shards.erase(context_.shard);
}

void Observer::join() {
  const std::scoped_lock lock(shared_->mutex);
  shared_->shards[context_.shard] = {.mailbox = context_.mailbox, .observer = weak_from_this()};
}

void Observer::visit_shards(std::function<void(Observer&)> visit, std::function<Bytes()> reply,
                            Done done) {
  visit(*this);
  const std::uint64_t id = ++last_round_;
  const auto round = std::make_shared<Round>(
      Round{.id = id, .visit = std::move(visit), .stops = {{context_.mailbox, weak_from_this()}}});
  {
    const std::scoped_lock lock(shared_->mutex);
    for (const auto& [shard, entry] : shared_->shards) {
      if (shard != context_.shard) round->stops.push_back({entry.mailbox, entry.observer});
    }
  }
  if (round->stops.size() == 1) return done(reply());
  rounds_[id] = {.reply = std::move(reply),
                 .done = std::move(done),
                 .timer = context_.timers.start(limits::redis_shards_patience,
                                                [this, id] { end_round(id, false); })};
  pass_on(round);
}

void Observer::pass_on(const std::shared_ptr<Round>& round) {
  const Round::Stop stop = std::move(round->stops.back());
  round->stops.pop_back();
  // If the mailbox is full, the round ends by its timer.
  (void)stop.mailbox->post([round, weak = stop.observer] {
    const auto there = weak.lock();
    if (there == nullptr) return;
    if (round->stops.empty()) return there->end_round(round->id, true);
    round->visit(*there);
    pass_on(round);
  });
}

void Observer::end_round(std::uint64_t id, bool is_complete) {
  auto found = rounds_.extract(id);
  if (found.empty()) return;
  Waiting& waiting = found.mapped();
  context_.timers.cancel(waiting.timer);
  waiting.done(is_complete ? waiting.reply()
                           : error_reply("ERR a shard of this node is too busy to answer"));
}

bool Observer::post(ShardIndex shard, std::move_only_function<void(Context&)> task) {
  if (shard == context_.shard) {
    task(context_);
    return true;
  }
  const std::scoped_lock lock(shared_->mutex);
  const auto found = shared_->shards.find(shard);
  if (found == shared_->shards.end()) return false;
  return found->second.mailbox->post(
      [weak = found->second.observer, run = std::move(task)]() mutable {
        if (const auto there = weak.lock()) run(there->context_);
      });
}

void Observer::add_slow(SlowCommand command) {
  const std::scoped_lock lock(shared_->mutex);
  command.id = shared_->slow_total++;
  shared_->slow.push_front(std::move(command));
  if (shared_->slow.size() > limits::redis_slow_commands) shared_->slow.pop_back();
}

std::vector<SlowCommand> Observer::slow_commands() const {
  const std::scoped_lock lock(shared_->mutex);
  return {shared_->slow.begin(), shared_->slow.end()};
}

void Observer::forget_slow_commands() {
  const std::scoped_lock lock(shared_->mutex);
  shared_->slow.clear();
}

void Observer::set_monitor(Caller& caller, bool is_monitor) {
  if (std::exchange(caller.is_monitor, is_monitor) == is_monitor) return;
  if (is_monitor) {
    monitors_.insert(caller.connection);
    ++shared_->monitors;
  } else {
    monitors_.erase(caller.connection);
    --shared_->monitors;
  }
  const std::scoped_lock lock(shared_->mutex);
  shared_->shards.at(context_.shard).has_monitors = !monitors_.empty();
}

void Observer::show(BytesView line) {
  for (const ConnectionId monitor : monitors_) context_.push(monitor, line);
  const std::scoped_lock lock(shared_->mutex);
  for (auto& [shard, entry] : shared_->shards) {
    if (shard == context_.shard || !entry.has_monitors) continue;
    if (entry.lines.size() + line.size() > limits::redis_monitor_bytes) entry.has_lost_lines = true;
    if (!entry.has_lost_lines) entry.lines += line;
    // One task carries many lines, so that monitoring cannot fill the mailbox.
    if (entry.is_told) continue;
    entry.is_told = entry.mailbox->post([weak = entry.observer] {
      if (const auto there = weak.lock()) there->send_waiting_lines();
    });
  }
}

void Observer::send_waiting_lines() {
  Bytes lines;
  bool has_lost_lines = false;
  {
    const std::scoped_lock lock(shared_->mutex);
    Observers::Entry& own = shared_->shards.at(context_.shard);
    lines.swap(own.lines);
    has_lost_lines = std::exchange(own.has_lost_lines, false);
    own.is_told = false;
  }
  for (const ConnectionId monitor : std::vector(monitors_.begin(), monitors_.end())) {
    has_lost_lines ? clients_.close(monitor) : context_.push(monitor, lines);
  }
}

}  // namespace coterie::redis
