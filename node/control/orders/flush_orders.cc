#include "node/control/orders/flush_orders.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "base/planted.h"
#include "base/wire/stretched.h"
#include "node/control/epochs/change_driver.h"
#include "node/control/orders/flush_limits.h"
#include "ring/flush/steps.h"

namespace coterie {
namespace {

/// Returns the first bucket of the prepared flush, or null if there is none.
const Bucket* first_flushing(std::span<const Bucket> buckets) {
  const auto found = std::ranges::find_if(buckets, &Bucket::is_flushing);
  return found == buckets.end() ? nullptr : &*found;
}

Error not_flushed(const std::string& why) {
  return {.code = ErrorCode::unavailable, .message = why + "; nothing was flushed"};
}

}  // namespace

void FlushOrders::flush(std::vector<BucketId> buckets, Done done) {
  const Instant until = seams_.clock.now() + scaled(limits::flush_turn);
  waiting_.push_back({std::move(buckets), std::move(done), until});
  alarm_.set(Instant());
}

void FlushOrders::look() {
  if (phase_ == Phase::confirming) return await_confirmations();
  if (phase_ == Phase::announcing && !awaits_live_member()) return end({});
  if (phase_ != Phase::idle) return;
  const Instant now = seams_.clock.now();
  const Result<void> reach = waiting_.empty() ? Result<void>() : check_reach();
  for (Request& request : std::exchange(waiting_, {})) {
    if (!reach) {
      request.done(reach);
    } else if (now >= request.until) {
      request.done(std::unexpected(not_flushed("another flush has not ended in time")));
    } else {
      waiting_.push_back(std::move(request));
    }
  }
  const Bucket* flushing = first_flushing(seams_.members.epoch()->buckets());
  if (flushing != nullptr) return watch_prepared(*flushing);
  if (!waiting_.empty()) prepare();
}

/// Requests wait while a flush is prepared, so do not prepare one that cannot be committed.
Result<void> FlushOrders::check_reach() const {
  const Epoch& epoch = *seams_.members.epoch();
  const std::vector<NodeId> reachable = seams_.pushes.reachable();
  const auto voters = std::ranges::count_if(
      epoch.voters(), [&](NodeId voter) { return std::ranges::binary_search(reachable, voter); });
  const bool has_voters = 2 * voters > std::ssize(epoch.voters());
  const bool has_owners = are_majorities(epoch, reachable);
  if (has_voters && has_owners) return {};
  return fail(ErrorCode::unavailable, std::string("this node reaches too few ") +
                                          (has_owners ? "voters" : "owners of some keys") +
                                          " for a flush; see: cluster-admin status");
}

void FlushOrders::prepare() {
  phase_ = Phase::deciding;
  running_ = std::exchange(waiting_, {});
  std::set<BucketId> all;
  for (const Request& request : running_)
    all.insert(request.buckets.begin(), request.buckets.end());
  const auto make = [this, buckets = std::vector(all.begin(), all.end())](EpochContents& next) {
    base_ = seams_.members.epoch();
    return prepare_flush(next, buckets, seams_.members.self());
  };
  seams_.queue.propose(make, [this](const Result<void>& decided) {
    if (decided) return push(Phase::confirming);
    const Error& error = decided.error();
    const bool is_overtaken =
        error.code == ErrorCode::unknown_outcome && seams_.members.epoch() != base_;
    if (error.code == ErrorCode::refused || is_overtaken) return try_again();
    // The epoch may still be decided, but only this attempt could have committed it.
    end(std::unexpected(error.code == ErrorCode::unknown_bucket ? error
                                                                : not_flushed(error.message)));
  });
}

void FlushOrders::push(Phase phase) {
  phase_ = phase;
  const std::vector<NodeId> nodes = seams_.pushes.reachable();
  // A member that has not confirmed the first epoch would only delay the answer once more.
  const auto awaited = phase == Phase::announcing ? replies_->confirmed : nodes;
  replies_ = std::make_shared<Replies>(
      Replies{.since = seams_.clock.now(), .awaited = {awaited.begin(), awaited.end()}});
  seams_.pushes.push(nodes, lifeline_.guard([this, replies = replies_](NodeId node, bool uses_it) {
    replies->awaited.erase(node);
    if (uses_it) replies->confirmed.push_back(node);
    alarm_.set(Instant());
  }));
  alarm_.set(Instant());
}

/// Returns true if the flush should still wait for a reply, and then sets the alarm.
bool FlushOrders::awaits_live_member() {
  const Instant until = replies_->since + scaled(limits::flush_grace);
  if (seams_.clock.now() >= until) return false;
  const auto is_worth_waiting = [this](NodeId node) {
    const Member* member = base_->member(node);
    return member != nullptr && !member->is_witness && replies_->awaited.contains(node);
  };
  if (std::ranges::none_of(seams_.members.alive(), is_worth_waiting)) return false;
  alarm_.set(until);
  return true;
}

void FlushOrders::await_confirmations() {
  if (is_planted("flush without confirmations")) return commit();
  if (awaits_live_member()) return;
  if (are_majorities(*base_, replies_->confirmed)) return commit();
  const Instant until = replies_->since + scaled(limits::flush_confirmation);
  if (!replies_->awaited.empty() && seams_.clock.now() < until) return alarm_.set(until);
  give_up(not_flushed("too few owners have confirmed the flush in time"));
}

void FlushOrders::commit() {
  phase_ = Phase::deciding;
  std::vector<NodeId> missed;
  for (const Member& member : base_->members()) {
    if (member.is_witness || std::ranges::count(replies_->confirmed, member.id) != 0) continue;
    missed.push_back(member.id);
  }
  const auto make = [this, missed](EpochContents& next) -> Result<void> {
    const Bucket* flushing = first_flushing(next.buckets);
    if (flushing == nullptr || flushing->flusher != seams_.members.self()) {
      return fail(ErrorCode::refused, "another node has given up the flush");
    }
    commit_flush(next, missed);
    return {};
  };
  seams_.queue.propose(make, [this](const Result<void>& decided) {
    if (decided) return push(Phase::announcing);
    if (decided.error().code == ErrorCode::refused) return try_again();
    end(decided);
  });
}

void FlushOrders::give_up(const Error& why) {
  phase_ = Phase::deciding;
  const Bucket* seen = first_flushing(seams_.members.epoch()->buckets());
  if (seen == nullptr || (!running_.empty() && seen->flusher != seams_.members.self())) {
    return end(std::unexpected(why));
  }
  const auto make = [id = seen->id, step = seen->flush_step](EpochContents& next) -> Result<void> {
    const Bucket* flushing = first_flushing(next.buckets);
    if (flushing == nullptr || flushing->id != id || flushing->flush_step != step) {
      return fail(ErrorCode::refused, "the flush has ended");
    }
    give_up_flush(next);
    return {};
  };
  seams_.queue.propose(make, [this, why](const Result<void>& decided) {
    if (decided) {
      seams_.log.warn("epochs", "a flush was given up: " + why.message);
      seams_.pushes.push(seams_.pushes.reachable(), [](NodeId, bool) {});
    } else {
      next_give_up_ = seams_.clock.now() + limits::flush_grace;
    }
    end(std::unexpected(why));
  });
}

void FlushOrders::watch_prepared(const Bucket& flushing) {
  const Instant now = seams_.clock.now();
  const std::pair seen(flushing.id, flushing.flush_step);
  if (std::exchange(watched_, seen) != seen) watched_since_ = now;
  const NodeId self = seams_.members.self();
  Instant due = watched_since_;
  if (flushing.flusher != self) {
    const auto rank = driving_rank(*seams_.members.epoch(), self, seams_.members.alive());
    due += scaled(limits::flush_grace) * static_cast<Duration::rep>(rank);
    if (!seams_.members.is_away(flushing.flusher)) due += scaled(limits::flush_take_over);
  }
  if (now < std::max(due, next_give_up_) || !seams_.members.is_member()) {
    return alarm_.set(now + limits::flush_grace);
  }
  give_up(not_flushed("node " + short_name(flushing.flusher) + " has not finished it"));
}

void FlushOrders::end(const Result<void>& result) {
  phase_ = Phase::idle;
  alarm_.set(Instant());
  const auto is_gone = [this](BucketId bucket) { return base_->bucket(bucket) == nullptr; };
  for (Request& request : std::exchange(running_, {})) {
    const bool has_missed = result && std::ranges::any_of(request.buckets, is_gone);
    request.done(has_missed ? fail(ErrorCode::unknown_bucket,
                                   "a bucket was deleted, or replaced by a restore")
                            : result);
  }
}

void FlushOrders::try_again() {
  std::ranges::move(std::exchange(running_, {}), std::back_inserter(waiting_));
  end({});
}

Duration FlushOrders::scaled(Duration time) const {
  return stretched(seams_.members.epoch()->sites().size() > 1 ? 2 * time : time);
}

}  // namespace coterie
