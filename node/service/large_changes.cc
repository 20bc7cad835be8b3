#include "node/service/large_changes.h"

#include <algorithm>
#include <utility>

#include "base/limits/transaction_limits.h"
#include "base/wire/stretched.h"
#include "node/service/local_client_limits.h"
#include "node/service/request.h"

namespace coterie::service {
namespace {

Error too_many_large_changes() {
  return {.code = ErrorCode::overloaded,
          .message = "too many large requests wait at this node; try again later"};
}

}  // namespace

LargeChanges::LargeChanges(Parts parts)
    : parts_(std::move(parts)),
      random_(parts_.seed),
      next_(parts_.clock, parts_.timers, [this] { begin_next(); }),
      renewal_(parts_.clock, parts_.timers, [this] { renew(); }) {}

void LargeChanges::apply(LocalClient::Call call, LocalClient::Then<wire::ApplyReply> then) {
  if (waiting_.size() > limits::large_changes_waiting) {
    parts_.timers.start({}, lifeline_.guard([refused = std::move(then)]() mutable {
      refused(std::unexpected(too_many_large_changes()));
    }));
    return;
  }
  notice_pause();
  waiting_.push_back(
      {std::move(call), std::move(then), awake_at_ + stretched(limits::large_change_wait)});
  next_.set(Instant());
}

/// If this node was frozen, its clients may have given their requests up long ago.
void LargeChanges::notice_pause() {
  const Instant now = parts_.clock.now();
  const Instant before = std::exchange(awake_at_, now);
  if (waiting_.empty() || now - before < stretched(limits::local_try_time)) return;
  if (change_ != nullptr) change_->expire();
  for (Waiting& each : waiting_) each.until = before;
}

void LargeChanges::begin_next() {
  if (change_ != nullptr || waiting_.empty()) return;
  notice_pause();
  Waiting& first = waiting_.front();
  if (awake_at_ > first.until) {
    auto refused = std::move(first.then);
    waiting_.pop_front();
    next_.set(Instant());
    return refused(std::unexpected(too_many_large_changes()));
  }
  if (worker_ == nullptr) worker_ = parts_.make_worker();
  const auto now_ms = ms_since_1970(parts_.clock.wall_now());
  registers::LargeChange::Options options = parts_.sizes;
  options.function = &parts_.function;
  options.home = first.call.partition_key;
  options.arguments = std::move(first.call.arguments);
  options.only_reads = first.call.only_reads;
  options.first_holder = random_.next();
  options.priority = now_ms - std::min(now_ms, limits::large_change_seniority_ms);
  change_ = std::make_unique<registers::LargeChange>(parts_.roles, std::move(options));
  renewal_.set(parts_.clock.now() + limits::large_change_renewal);
  follow();
}

void LargeChanges::follow() {
  for (registers::Rpc& rpc : change_->take_rpcs()) {
    if (rpc.kind == registers::Rpc::Kind::unlock) {
      chores_.push_back(call_of(rpc));
      continue;
    }
    const registers::Rpc sent{rpc.kind, rpc.partition_key, rpc.holder};
    parts_.requests.apply(
        call_of(rpc), lifeline_.guard([this, sent](const Result<wire::ApplyReply>& reply) {
          notice_pause();
          change_->on_rpc(
              sent, reply ? Result<BytesView>(reply->result) : std::unexpected(reply.error()));
          follow();
        }));
  }
  send_chores();
  if (change_->result()) return finish();
  if (!change_->wants_run()) return;
  const auto run = std::make_shared<registers::LargeChange::Run>();
  const WallTime now = parts_.clock.wall_now();
  worker_->submit([run, now, &change = *change_] { *run = change.run(now); },
                  [this, run, now] {
                    notice_pause();
                    change_->on_run(std::move(*run), now);
                    follow();
                  });
}

LocalClient::Call LargeChanges::call_of(registers::Rpc& rpc) const {
  const registers::Function& function = registers::function_of(rpc.kind);
  return {.bucket = waiting_.front().call.bucket,
          .partition_key = rpc.partition_key,
          .function = function.name,
          .arguments = std::move(rpc.arguments),
          .only_reads = function.only_reads({})};
}

void LargeChanges::send_chores() {
  for (; !chores_.empty() && chores_in_flight_ < limits::transaction_window; chores_.pop_front()) {
    ++chores_in_flight_;
    parts_.requests.apply(std::move(chores_.front()),
                          lifeline_.guard([this](const Result<wire::ApplyReply>&) {
                            --chores_in_flight_;
                            send_chores();
                          }));
  }
}

void LargeChanges::renew() {
  if (change_ == nullptr) return;
  notice_pause();
  renewal_.set(awake_at_ + limits::large_change_renewal);
  if (!chores_.empty()) return;
  for (registers::Rpc& rpc : change_->renewals()) chores_.push_back(call_of(rpc));
  send_chores();
}

void LargeChanges::finish() {
  auto then = std::move(waiting_.front().then);
  waiting_.pop_front();
  auto ended = std::move(change_);
  next_.set(Instant());
  const Result<Bytes>& result = *ended->result();
  result ? then(wire::ApplyReply{.revision = ended->revision(), .result = *result})
         : then(std::unexpected(result.error()));
  // Freeing a million records takes too long for the event loop.
  worker_->submit([freed = std::move(ended)]() mutable { freed.reset(); }, [] {});
}

}  // namespace coterie::service
