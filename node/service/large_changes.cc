#include "node/service/large_changes.h"

#include <algorithm>
#include <utility>

#include "base/wire/stretched.h"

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
  waiting_.push_back({std::move(call), std::move(then), parts_.clock.now()});
  next_.set(Instant());
}

void LargeChanges::begin_next() {
  if (change_ != nullptr || waiting_.empty()) return;
  Waiting& first = waiting_.front();
  if (parts_.clock.now() - first.since > stretched(limits::large_change_wait)) {
    auto refused = std::move(first.then);
    waiting_.pop_front();
    next_.set(Instant());
    return refused(std::unexpected(too_many_large_changes()));
  }
  if (worker_ == nullptr) worker_ = parts_.make_worker();
  const auto now_ms = static_cast<std::uint64_t>(parts_.clock.wall_now().time_since_epoch().count());
  registers::LargeChange::Options options = parts_.sizes;
  options.function = &parts_.function;
  options.home = first.call.partition_key;
  options.arguments = std::move(first.call.arguments);
  options.only_reads = first.call.only_reads;
  options.first_holder = random_.next();
  options.priority = now_ms - std::min(now_ms, limits::large_change_seniority_ms);
  change_ = std::make_unique<registers::LargeChange>(std::move(options));
  renewal_.set(parts_.clock.now() + limits::large_change_renewal);
  follow();
}

void LargeChanges::follow() {
  for (registers::Errand& errand : change_->take_errands()) {
    if (errand.kind == registers::Errand::Kind::unlock) {
      send(errand, [](const Result<wire::ApplyReply>&) {});
      continue;
    }
    const registers::Errand sent{errand.kind, errand.partition_key, errand.holder};
    send(errand, lifeline_.guard([this, sent](const Result<wire::ApplyReply>& reply) {
      change_->on_errand(sent,
                         reply ? Result<BytesView>(reply->result) : std::unexpected(reply.error()));
      follow();
    }));
  }
  if (change_->result()) return finish();
  if (!change_->wants_run()) return;
  const auto run = std::make_shared<registers::LargeChange::Run>();
  const WallTime now = parts_.clock.wall_now();
  worker_->submit([run, now, &change = *change_] { *run = change.run(now); },
                  [this, run, now] {
                    change_->on_run(std::move(*run), now);
                    follow();
                  });
}

void LargeChanges::send(registers::Errand& errand, LocalClient::Then<wire::ApplyReply> then) {
  const registers::Function& function = registers::function_of(errand.kind);
  parts_.requests.apply({.bucket = waiting_.front().call.bucket,
                         .partition_key = errand.partition_key,
                         .function = function.name,
                         .arguments = std::move(errand.arguments),
                         .only_reads = function.only_reads({})},
                        std::move(then));
}

void LargeChanges::renew() {
  if (change_ == nullptr) return;
  renewal_.set(parts_.clock.now() + limits::large_change_renewal);
  // Renewals that hang must not pile up.
  if (renewals_ > limits::large_changes_waiting) return;
  for (registers::Errand& errand : change_->renewals()) {
    ++renewals_;
    send(errand, lifeline_.guard([this](const Result<wire::ApplyReply>&) { --renewals_; }));
  }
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
