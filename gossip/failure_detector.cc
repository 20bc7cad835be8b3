#include "gossip/failure_detector.h"

#include <algorithm>
#include <vector>

#include "base/host.h"

namespace coterie::gossip {

namespace {

constexpr std::size_t indirect_probes_most = 256;
// the maximum number of suspected nodes to ping per gossip interval
constexpr std::size_t suspects_asked_most = 32;
// the maximum number of newly discovered members to ping at a time
constexpr std::size_t newcomers_asked_most = 8;

}  // namespace

FailureDetector::FailureDetector(Instant now, Core& core, Claims& claims, Sender& sender)
    : core_(core),
      claims_(claims),
      sender_(sender),
      next_sequence_(static_cast<std::uint32_t>(core.random.next())) {
  start_over(now);
}

void FailureDetector::start_over(Instant now) {
  probe_.reset();
  indirect_probes_.clear();
  // A random delay keeps members that start or wake up together from probing at the same moments.
  const auto interval = static_cast<std::uint64_t>(core_.settings.probe_interval.count());
  next_probe_ = now + Duration(core_.random.below(std::max<std::uint64_t>(interval, 1)));
}

Instant FailureDetector::next_due() const {
  Instant due = next_probe_;
  if (probe_ && !probe_->acked && !probe_->indirect) due = std::min(due, probe_->indirect_at);
  for (const auto& [sequence, indirect] : indirect_probes_) {
    due = std::min(due, indirect.nacked ? indirect.end : indirect.nack_at);
  }
  return due;
}

void FailureDetector::on_timer(Instant now, Outbox& out) {
  send_nacks(now, out);
  if (probe_ && !probe_->acked && !probe_->indirect && probe_->indirect_at <= now)
    ask_others(now, out);
  if (next_probe_ > now) return;
  conclude(now, out);
  begin(now, out);
}

void FailureDetector::begin(Instant now, Outbox& out) {
  const std::uint32_t multiplier = core_.health.multiplier();
  next_probe_ = now + core_.settings.probe_interval * multiplier;
  if (core_.leaving) return;
  const Member* target = core_.round.next(core_.table, core_.self_id, core_.random);
  if (target == nullptr) return;
  probe_ = Probe{.target = target->id,
                 .sequence = next_sequence_++,
                 .indirect_at = now + core_.settings.probe_timeout * multiplier};
  ++core_.counters.probes;
  ping(now, *target, probe_->sequence, out);
}

void FailureDetector::ask_others(Instant now, Outbox& out) {
  probe_->indirect = true;
  ++core_.counters.probes_indirect;
  const Member* target = core_.table.find(probe_->target);
  if (target == nullptr) return;
  // Pings the target once more, because a lost packet is more common than a dead member.
  ping(now, *target, probe_->sequence, out);
  const auto may_help = [&](const Member& member) {
    return member.state == MemberState::alive && member.id != core_.self_id &&
           member.id != probe_->target;
  };
  auto helpers = core_.table.pick(core_.random, core_.settings.indirect_probes, may_help);
  Member* last = core_.settings.keeps_helper ? core_.table.find(last_helper_) : nullptr;
  if (last != nullptr && may_help(*last) && std::ranges::count(helpers, last) == 0)
    helpers.push_back(last);
  for (const Member* helper : helpers) {
    sender_.send(
        helper->address, helper->id,
        {PingRequest{
            .sequence = probe_->sequence, .target = target->id, .address = target->address}},
        out);
  }
  probe_->helpers = static_cast<std::uint32_t>(helpers.size());
}

void FailureDetector::conclude(Instant now, Outbox& out) {
  if (!probe_) return;
  const Probe probe = *probe_;
  probe_.reset();
  if (probe.acked) {
    core_.health.add(-1);
    return;
  }
  ++core_.counters.probes_failed;
  // A helper (a member asked to ping the target for this node) sends a nack if it cannot reach the
  // target. If a helper does not reply at all, the fault probably lies with this node, not the
  // target.
  const std::int64_t silent = std::int64_t{probe.helpers} - std::int64_t{probe.nacks};
  core_.health.add(probe.helpers > 0 ? std::max<std::int64_t>(silent, 0) : 1);
  claims_.accuse(now, probe.target, out);
}

void FailureDetector::on_ack(Instant now, const NodeId& from, const Ack& ack, Outbox& out) {
  if (probe_ && probe_->sequence == ack.sequence && probe_->target == ack.subject) {
    if (!probe_->acked && from != ack.subject) last_helper_ = from;
    probe_->acked = true;
  }
  if (dead_sequence_ == ack.sequence && dead_asked_ == ack.subject && !dead_asked_.is_zero()) {
    dead_asked_ = {};
    const Member* member = core_.table.find(ack.subject);
    if (member != nullptr) {
      ++core_.counters.exchanges_out;
      out.exchanges.push_back(
          {.to = member->address, .request = sender_.table(now, EnvelopeKind::exchange_request)});
    }
  }
  const auto indirect = indirect_probes_.find(ack.sequence);
  if (indirect == indirect_probes_.end() || indirect->second.target != ack.subject) return;
  sender_.send(indirect->second.asker_address, indirect->second.asker,
               {Ack{.sequence = indirect->second.asker_sequence, .subject = ack.subject}}, out);
  indirect_probes_.erase(indirect);
}

void FailureDetector::on_nack(const Nack& nack) {
  if (!probe_ || probe_->sequence != nack.sequence || probe_->target != nack.subject) return;
  ++probe_->nacks;
}

/// Returns true if the target's address in the request is numeric, or matches the address that this
/// node already has for the target. Without this check, other nodes could make this node look up
/// arbitrary names in DNS.
bool FailureDetector::may_resolve(const PingRequest& request) const {
  if (is_numeric_host(request.address.host)) return true;
  const Member* target = core_.table.find(request.target);
  return target != nullptr && target->address == request.address;
}

void FailureDetector::on_ping_request(Instant now, const Address& from, const NodeId& asker,
                                      const PingRequest& request, Outbox& out) {
  if (indirect_probes_.size() >= indirect_probes_most || !may_resolve(request)) return;
  const Duration timeout = core_.settings.probe_timeout;
  const std::uint32_t sequence = next_sequence_++;
  indirect_probes_[sequence] = {.asker_address = from,
                                .asker = asker,
                                .asker_sequence = request.sequence,
                                .target = request.target,
                                // The node that asked for this probe must get the nack ("no answer
                                // yet") before its own probe times out.
                                .nack_at = now + timeout * 4 / 5,
                                .end = now + 2 * timeout};
  sender_.send(request.address, request.target,
               {Ping{.sequence = sequence, .target = request.target}}, out);
}

void FailureDetector::send_nacks(Instant now, Outbox& out) {
  for (auto at = indirect_probes_.begin(); at != indirect_probes_.end();) {
    IndirectProbe& indirect = at->second;
    if (!indirect.nacked && indirect.nack_at <= now) {
      indirect.nacked = true;
      sender_.send(indirect.asker_address, indirect.asker,
                   {Nack{.sequence = indirect.asker_sequence, .subject = indirect.target}}, out);
    }
    at = indirect.end <= now ? indirect_probes_.erase(at) : std::next(at);
  }
}

void FailureDetector::ask_suspects(Instant now, Outbox& out) {
  std::vector<std::pair<Instant, NodeId>> urgent;
  for (const auto& [id, suspicion] : core_.suspicions) {
    const Instant deadline = suspicion.deadline();
    const bool soon = deadline - now <= core_.settings.last_words;
    if (soon || suspicion.accused_by(core_.self_id)) urgent.emplace_back(deadline, id);
  }
  std::sort(urgent.begin(), urgent.end());
  if (urgent.size() > suspects_asked_most) urgent.resize(suspects_asked_most);
  for (const auto& [deadline, id] : urgent) {
    // The ack to this ping is ignored. If the suspected node is alive, it sends a higher
    // incarnation along with the ack, and only that clears the suspicion.
    ping(now, *core_.table.find(id), next_sequence_++, out);
  }
}

void FailureDetector::ask_a_dead(Instant now, Outbox& out) {
  const auto dead = core_.table.pick(
      core_.random, 1, [](const Member& member) { return member.state == MemberState::dead; });
  if (dead.empty() || core_.leaving) return;
  dead_asked_ = dead.front()->id;
  dead_sequence_ = next_sequence_++;
  ping(now, *dead.front(), dead_sequence_, out);
}

void FailureDetector::ask_newcomers(Instant now, Outbox& out) {
  if (core_.newcomers.size() > newcomers_asked_most) core_.newcomers.resize(newcomers_asked_most);
  for (const NodeId& id : core_.newcomers) {
    const Member* member = core_.table.find(id);
    if (member != nullptr && !core_.leaving) ping(now, *member, next_sequence_++, out);
  }
  core_.newcomers.clear();
}

void FailureDetector::ping(Instant now, const Member& member, std::uint32_t sequence, Outbox& out) {
  core_.clocks.asked(now, sequence, member.id);
  sender_.send(member.address, member.id, {Ping{.sequence = sequence, .target = member.id}}, out);
}

}  // namespace coterie::gossip
