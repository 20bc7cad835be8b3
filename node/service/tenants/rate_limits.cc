#include "node/service/tenants/rate_limits.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <string>
#include <utility>

#include "node/service/tenants/limits.h"

namespace coterie::tenants {
namespace {

using RealSeconds = std::chrono::duration<double>;

/// A request needs one token for itself, but none for its bytes. The byte tokens may go below 0,
/// because one value may be larger than the limit for a whole second.
constexpr Rate tokens_needed = {1, 0};
/// A refused client is told to wait until the shard has these tokens. It waits for two requests,
/// because a command may need a second one right after the first.
constexpr Rate tokens_awaited = {2, 1};
constexpr double rate_pause_most_ms = 60'000;

double saved_most(double grant) {
  return std::max(grant * RealSeconds(limits::rate_burst).count(), tokens_awaited[0]);
}

Error over_the_rate(const Bucket& bucket, std::size_t kind, double wait_s) {
  const auto ms =
      static_cast<std::uint32_t>(std::clamp(std::ceil(1000 * wait_s), 1.0, rate_pause_most_ms));
  const std::string limit = kind == 0 ? std::to_string(bucket.max_requests_per_second) + " requests"
                                      : std::to_string(bucket.max_bytes_per_second) + " bytes";
  return {.code = ErrorCode::overloaded,
          .message = "the bucket is above its limit of " + limit + " per second; try again in " +
                     std::to_string(ms) + " ms",
          .retry_after_ms = ms,
          .reason = ErrorReason::rate_limited};
}

}  // namespace

RateLimits::RateLimits(const Clock& clock, Timers& timers, ShardCalls& calls,
                       ShardCalls::Target self)
    : clock_(clock), calls_(calls), self_(self), alarm_(clock, timers, [this] { ask(); }) {
  calls_.serve(ShardCalls::Topic::rates, [this](const auto& message, bool, auto reply) {
    reply({.bytes = answer(*message)});
  });
}

void RateLimits::set_view(std::shared_ptr<const RingView> view) {
  view_ = std::move(view);
  shards_ = 0;
  for (const PeerView& peer : view_->peers) {
    if (view_->epoch->member(peer.node) != nullptr) shards_ += peer.meta.shards;
  }
  shards_ = std::max({shards_, view_->epoch->members().size(), std::size_t{1}});
  std::erase_if(limited_,
                [this](const auto& each) { return view_->epoch->was_deleted(each.first); });
}

void RateLimits::Limited::fill(Instant now) {
  const double passed = RealSeconds(now - std::exchange(filled, now)).count();
  for (std::size_t kind = 0; kind < limit.size(); ++kind) {
    tokens.at(kind) =
        std::min(tokens.at(kind) + passed * grant.at(kind), saved_most(grant.at(kind)));
  }
}

void RateLimits::Limited::take_grant(const Rate& granted, const Rate& demand, Instant now) {
  fill(now);
  grant = granted;
  for (std::size_t kind = 0; kind < limit.size(); ++kind) {
    if (demand.at(kind) >= limit.at(kind)) full_grant.at(kind) = granted.at(kind);
  }
}

/// Returns the grant that a shard assumes until it has asked for one and got an answer.
Rate RateLimits::idle_grant(const Rate& limit) const {
  return {limit[0] / static_cast<double>(shards_), limit[1] / static_cast<double>(shards_)};
}

Result<void> RateLimits::admit(const Bucket& bucket, double requests, std::size_t bytes) {
  const Instant now = clock_.now();
  Limited& limited = limited_[bucket.id];
  if (const Rate limit = max_rate_of(bucket); limit != limited.limit) {
    limited.limit = limit;
    limited.grant = idle_grant(limit);
    limited.full_grant = {};
    limited.tokens = {saved_most(limited.grant[0]), saved_most(limited.grant[1])};
  }
  limited.fill(now);
  if (!std::exchange(limited.is_active, true)) alarm_.set(now);
  for (std::size_t kind = 0; kind < limited.limit.size(); ++kind) {
    if (limited.limit.at(kind) == 0 || limited.tokens.at(kind) >= tokens_needed.at(kind)) continue;
    limited.is_short.at(kind) = 1;
    ++limited.refused;
    limited.held_until = now + limits::held_back_memory;
    return std::unexpected(over_the_rate(bucket, kind, wait_for(limited, kind, now)));
  }
  charge(bucket.id, requests, bytes);
  return {};
}

double RateLimits::wait_for(const Limited& limited, std::size_t kind, Instant now) const {
  const double lacking = tokens_awaited.at(kind) - limited.tokens.at(kind);
  // The next report asks for the whole limit. The shard gets it, unless others need a part.
  const double known = limited.full_grant.at(kind);
  const double later = known != 0 ? known : limited.limit.at(kind);
  const double until_report = RealSeconds(std::max(asked_ + period() - now, Duration())).count();
  const double before = until_report * limited.grant.at(kind);
  return lacking <= before ? lacking / limited.grant.at(kind)
                           : until_report + (lacking - before) / later;
}

void RateLimits::charge(BucketId bucket, double requests, std::size_t bytes) {
  const auto found = limited_.find(bucket);
  if (found == limited_.end()) return;
  const Rate taken = {requests, static_cast<double>(bytes)};
  for (std::size_t kind = 0; kind < taken.size(); ++kind) {
    found->second.tokens.at(kind) -= taken.at(kind);
    found->second.used.at(kind) += taken.at(kind);
  }
}

bool RateLimits::is_in_debt(BucketId bucket) {
  const auto found = limited_.find(bucket);
  if (found == limited_.end()) return false;
  Limited& limited = found->second;
  limited.fill(clock_.now());
  return (limited.limit[0] != 0 && limited.tokens[0] < 0) ||
         (limited.limit[1] != 0 && limited.tokens[1] < 0);
}

Duration RateLimits::period() const {
  return limits::rate_period *
         static_cast<std::int64_t>(1 + shards_ / limits::rate_reports_per_period);
}

void RateLimits::ask() {
  const Instant now = clock_.now();
  const double passed = RealSeconds(std::min(now - std::exchange(asked_, now), period())).count();
  Rates demands;
  for (auto& [id, limited] : limited_) {
    if (!limited.is_active) continue;
    limited.fill(now);
    for (std::size_t kind = 0; kind < limited.limit.size(); ++kind) {
      // A shard that lacks tokens cannot know its real demand, so it asks for the whole limit.
      const bool is_short = limited.is_short.at(kind) != 0 || limited.tokens.at(kind) < 0;
      if (limited.limit.at(kind) == 0 || (!is_short && limited.used.at(kind) == 0)) continue;
      demands[id].at(kind) =
          is_short ? limited.limit.at(kind) : limited.used.at(kind) / std::max(passed, 1e-3);
    }
    limited.used = limited.is_short = {};
    limited.is_active = demands.contains(id);
    if (limited.is_active) continue;
    limited.grant = idle_grant(limited.limit);
    limited.full_grant = {};
  }
  if (demands.empty()) return;
  alarm_.set(now + period());
  const auto keeper = std::ranges::find_if(view_->peers, [this](const PeerView& peer) {
    const Member* member = view_->epoch->member(peer.node);
    return member != nullptr && !member->is_witness && peer.liveness == wire::Liveness::alive &&
           !calls_.is_silent({peer.node, ShardIndex{0}});
  });
  const NodeId node = keeper == view_->peers.end() ? self_.node : keeper->node;
  const Bytes name = to_hex(self_.node) + "/" + std::to_string(self_.shard.value);
  const Bytes encoded = encode_rates(demands);
  // If no answer comes, the shard keeps its last grants.
  (void)calls_.ask(
      {node, ShardIndex{0}}, {.topic = ShardCalls::Topic::rates, .words = {name, encoded}},
      4 * period(), [this, demands](const Result<BytesView>& reply) {
        for (const auto& [id, grant] : decode_rates(reply.value_or("")).value_or(Rates())) {
          const auto found = limited_.find(id);
          if (found == limited_.end() || !found->second.is_active) continue;
          const auto asked = demands.find(id);
          found->second.take_grant(grant, asked == demands.end() ? Rate() : asked->second,
                                   clock_.now());
        }
      });
}

Bytes RateLimits::answer(const ShardCalls::Message& message) {
  auto demands = message.words.size() >= 2 ? decode_rates(message.words[1]) : std::nullopt;
  if (!demands) return {};
  const Instant now = clock_.now();
  return encode_rates(grants_.grant(message.words[0], {*std::move(demands), now + period() * 3 / 2},
                                    *view_->epoch, now));
}

void RateLimits::report(std::map<BucketId, HeldBack>& all) const {
  for (const auto& [bucket, limited] : limited_) {
    if (limited.refused == 0) continue;
    HeldBack& out = all[bucket];
    out.bucket = bucket;
    out.rate_limited = limited.refused;
    out.is_over_rate = clock_.now() < limited.held_until;
  }
}

}  // namespace coterie::tenants
