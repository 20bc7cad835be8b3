#include "node/shard/quorum_reads/quorum_reads.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <tuple>
#include <utility>

#include "base/limits.h"
#include "base/wire/feature_bits.h"
#include "base/wire/stretched.h"
#include "node/shard/quorum_reads/limits.h"
#include "ring/flush/steps.h"
#include "storage/records/key.h"

namespace coterie::quorum_reads {
namespace {

using coordinator::ClientHandle;
using State = registers::QuorumRead::State;
using transition::Places;

Error dismissal() {
  return {.code = ErrorCode::not_owner, .message = "the first owner must serve this read"};
}

}  // namespace

QuorumReads::QuorumReads(Parts parts)
    : parts_(std::move(parts)),
      questions_(parts_.questions, {.on_vote = std::bind_front(&QuorumReads::on_vote, this),
                                    .after_votes = [this] { end_decided(); }}),
      begin_due_(parts_.clock, parts_.timers, [this] { begin_all(); }),
      late_due_(parts_.clock, parts_.timers, [this] { look_at_late(); }) {}

void QuorumReads::set_view(std::shared_ptr<const RingView> view) {
  if (view_ != nullptr && view_->epoch != view->epoch) questions_.forget_positions();
  view_ = std::move(view);
  older_.clear();
  for (const PeerView& peer : view_->peers) {
    const bool is_older = (peer.meta.features & wire::glances_feature) == 0;
    if (is_older && peer.node != parts_.questions.self) older_.push_back(peer.node);
  }
}

void QuorumReads::add(service::FollowerRead read) {
  added_.push_back(std::move(read));
  begin_due_.set(Instant());
}

/// All quorum reads of this event share one start time, because no reply arrives meanwhile.
void QuorumReads::begin_all() {
  const ClampedClock::Hold hold(parts_.clock);
  form_groups();
  const bool is_race = partners_.is_race();
  for (const std::uint64_t id : std::exchange(due_, {})) {
    Group& group = *groups_.find(id);
    group.is_race = is_race || group.is_second;
    if (!begin(id, group)) dismiss(id);
  }
  questions_.send();
  end_decided();
  parts_.service.settle();
}

void QuorumReads::form_groups() {
  std::vector<service::FollowerRead*> reads;
  reads.reserve(added_.size());
  for (service::FollowerRead& read : added_) reads.push_back(&read);
  std::ranges::sort(reads, {}, [](const service::FollowerRead* read) {
    return std::tie(read->has_others, read->key, read->call.request);
  });
  Group* group = nullptr;
  for (service::FollowerRead* read : reads) {
    registers::Queued queued{.call = std::move(read->call)};
    if (group == nullptr || read->has_others || read->key != group->first.key) {
      // The service admits fewer requests than this.
      due_.push_back(groups_.take(limits::in_flight_requests_a_shard).value());
      group = groups_.find(due_.back());
      group->first = std::move(*read);
      group->is_second = false;
      group->waits = {.since = parts_.clock.now()};
    }
    group->calls.push_back(std::move(queued));
  }
  added_.clear();
}

/// Returns false if the reads cannot share a quorum read.
bool QuorumReads::begin(std::uint64_t id, Group& group) {
  const service::FollowerRead& read = group.first;
  const KeyParts home = decode_key(read.key).value_or(KeyParts{});
  const Bucket* bucket = view_->epoch->bucket(home.bucket);
  // The service has fetched only the first register into memory.
  const bool is_cold = read.has_others && !parts_.questions.store.is_at_hand(Space::records, {});
  if (bucket == nullptr || bucket->is_flushing() || is_cold ||
      subjects_ >= limits::quorum_read_registers_a_shard ||
      held_bytes_ >= limits::quorum_read_bytes_a_shard || parts_.memory.is_short()) {
    return false;
  }
  const WallTime now = parts_.clock.wall_now();
  registers::Needs others;
  if (read.has_others)
    others = registers_named_by(parts_.roles, group.calls.front(), home.partition_key, now);
  if (others.size() >= limits::quorum_read_registers) return false;
  std::vector<Subject> subjects;
  subjects.reserve(1 + others.size());
  if (!add_subject(group, Bytes(home.partition_key), read.key, subjects)) return false;
  while (!others.empty()) {
    Bytes partition_key = std::move(others.extract(others.begin()).key());
    auto key = encode_key({.token = view_->epoch->token(*bucket, partition_key),
                           .bucket = bucket->id,
                           .partition_key = partition_key});
    if (!key || !add_subject(group, std::move(partition_key), *std::move(key), subjects)) {
      return false;
    }
  }
  group.subjects = subjects.size();
  group.is_decided = false;
  group.awaited = 0;
  for (const Subject& each : subjects)
    group.awaited += static_cast<std::size_t>(std::popcount(each.asked));
  subjects_ += group.subjects;
  group.quorum_read = {std::move(subjects), now, flush_state_of(*bucket, parts_.questions.self)};
  group.began = parts_.clock.now();
  const Duration patience =
      group.is_second ? Duration(stretched(limits::register_patience)) : partners_.patience();
  group.late_at = std::min(group.began + patience, read.deadline);
  late_due_.set(group.late_at);
  for (std::size_t i = 0; i < group.subjects && !group.is_decided; ++i) {
    ask(id, group, i, bucket->flush_step);
  }
  return true;
}

/// Chooses the owners to ask about a register. Returns false if no majority is within reach.
bool QuorumReads::add_subject(const Group& group, Bytes partition_key, Bytes key,
                              std::vector<Subject>& subjects) {
  if (partition_key.size() > limits::register_key_bytes) return false;
  const auto placement = parts_.placements.of({.partition = partition_of(key)});
  const coordinator::Owners owners = owners_of(placement, parts_.questions.self);
  Places able = 0;
  Places unlikely = 0;
  for (std::size_t place = 0; place < owners.count; ++place) {
    const coordinator::Reach reach = placement.owners[place].reach;
    const bool is_able = reach <= coordinator::Reach::doubtful &&
                         !std::ranges::binary_search(older_, owners.nodes[place]);
    if (is_able) able |= 1U << place;
    if (!is_able || reach != coordinator::Reach::good) unlikely |= 1U << place;
  }
  const auto quorum = transition::PlaceQuorum::of_register(owners.groups);
  const Places spared = group.is_race ? 0 : partners_.spare(owners, unlikely, quorum);
  subjects.push_back({.partition_key = std::move(partition_key),
                      .key = std::move(key),
                      .configuration = placement.configuration,
                      .quorum = quorum,
                      .asked = able & ~spared});
  return quorum.is_reached(able & ~spared);
}

PartitionId QuorumReads::partition_of(BytesView key) const {
  return view_->epoch->partition(Token{ByteReader(key).u64_sorted()});
}

void QuorumReads::ask(std::uint64_t id, Group& group, std::size_t subject,
                      std::uint64_t flush_step) {
  const Subject& about = group.quorum_read.subject(subject);
  const PartitionId partition = partition_of(about.key);
  const auto owners = view_->epoch->holders(partition);
  const NodeId self = parts_.questions.self;
  const ShardIndex own_shard{static_cast<std::uint16_t>(partition.value % parts_.shards)};
  const bool is_owner = std::ranges::count(owners, self) != 0;
  const Places asked = about.asked;
  // One owner sends the record, this node if it can. But in a race, that owner might be the last to
  // answer, and before a second try it may have refused.
  const bool is_here = is_owner && own_shard == parts_.questions.shard;
  const bool all_send = group.is_second || (group.is_race && !is_here);
  bool has_sender = is_owner;
  for (std::size_t place = 0; place < owners.size(); ++place) {
    if ((asked >> place & 1) == 0) continue;
    const NodeId node = owners[place];
    questions_.ask(node == self ? PeerLinks::Target{self, own_shard}
                                : parts_.links.shard_of(node, partition).value(),
                   {.quorum_read = id, .subject = subject, .place = place, .node = node},
                   {.scope = {.partition = partition, .configuration = about.configuration},
                    .key = about.key,
                    .digest_only = node != self && !all_send && std::exchange(has_sender, true),
                    .flush_step = flush_step});
  }
}

void QuorumReads::on_vote(const Questions::Ticket& ticket,
                          const registers::QuorumRead::Vote* vote) {
  Group* group = groups_.find(ticket.quorum_read);
  if (group == nullptr || group->is_decided) return;
  registers::QuorumRead& quorum_read = group->quorum_read;
  const Places asked = quorum_read.subject(ticket.subject).asked;
  vote != nullptr ? quorum_read.on_vote(ticket.subject, ticket.place, *vote)
                  : quorum_read.on_refused(ticket.subject, ticket.place);
  --group->awaited;
  held_bytes_ +=
      quorum_read.held_bytes() - std::exchange(group->held_bytes, quorum_read.held_bytes());
  const Instant now = parts_.clock.now();
  if (group->is_second && quorum_read.subject(ticket.subject).asked != asked) {
    // The quorum read may now depend on an owner that has stopped answering.
    group->late_at = std::min(group->late_at, now + partners_.patience());
    late_due_.set(group->late_at);
  }
  // The second try needs the positions that the other replies bring.
  const bool awaits_positions =
      quorum_read.state() == State::spoiled && !group->is_second && group->awaited > 0;
  if (quorum_read.state() == State::open || awaits_positions) return;
  group->is_decided = true;
  group->waits.end(ticket.node, ticket.node == parts_.questions.self, now);
  decided_.push_back(ticket.quorum_read);
  if (quorum_read.state() == State::confirmed) note_success(*group, ticket.subject);
}

void QuorumReads::note_success(const Group& group, std::size_t last_subject) {
  partners_.note_time(parts_.clock.now() - group.began);
  if (!group.is_race) return;
  const Subject& last = group.quorum_read.subject(last_subject);
  const auto placement = parts_.placements.of({.partition = partition_of(last.key)});
  if (placement.configuration != last.configuration) return;
  partners_.note_race(owners_of(placement, parts_.questions.self),
                      group.quorum_read.awaited(last_subject));
}

void QuorumReads::end_decided() {
  const ClampedClock::Hold hold(parts_.clock);
  for (const std::uint64_t id : std::exchange(decided_, {})) {
    const State state = groups_.find(id)->quorum_read.state();
    if (state == State::confirmed) answer(id);
    if (state == State::spoiled) repeat(id);
    if (state == State::dismissed) dismiss(id);
  }
}

void QuorumReads::look_at_late() {
  const ClampedClock::Hold hold(parts_.clock);
  Instant next = Instant::max();
  groups_.for_each([&](std::uint64_t id) {
    const Group& group = *groups_.find(id);
    if (group.late_at > parts_.clock.now()) {
      next = std::min(next, group.late_at);
      return;
    }
    if (!group.is_second) ++hedges_;
    repeat(id);
  });
  // The loop above visits all groups, so it pauses between its runs.
  if (next != Instant::max()) {
    late_due_.set(std::max(next, parts_.clock.now() + limits::register_hedge_least));
  }
}

/// The second try has an id of its own, so that the votes of the first do not count for it.
void QuorumReads::repeat(std::uint64_t id) {
  Group& first = *groups_.find(id);
  if (first.is_second || first.first.deadline <= parts_.clock.now()) return dismiss(id);
  Group second{.calls = std::move(first.calls),
               .first = std::move(first.first),
               .is_second = true,
               .waits = first.waits};
  release(id);
  due_.push_back(groups_.take(limits::in_flight_requests_a_shard).value());
  *groups_.find(due_.back()) = std::move(second);
  begin_due_.set(Instant());
}

void QuorumReads::answer(std::uint64_t id) {
  Group& group = *groups_.find(id);
  const auto stored_page = [this](BytesView key) {
    return parts_.questions.replicas.stored_page(key);
  };
  group.quorum_read.run(
      parts_.roles, group.calls, stored_page, [&](auto request, const auto& answer) {
        const ClientHandle client{request};
        if (!answer) return parts_.service.fail(client, dismissal());
        if (!answer->result) return parts_.service.fail(client, answer->result.error());
        parts_.service.answer(
            client, wire::ApplyReply{.revision = answer->revision, .result = *answer->result},
            &group.waits);
      });
  release(id);
}

void QuorumReads::dismiss(std::uint64_t id) {
  for (const registers::Queued& each : groups_.find(id)->calls) {
    parts_.service.fail(ClientHandle{each.call.request}, dismissal());
  }
  release(id);
}

void QuorumReads::release(std::uint64_t id) {
  Group& group = *groups_.find(id);
  subjects_ -= std::exchange(group.subjects, 0);
  held_bytes_ -= std::exchange(group.held_bytes, 0);
  group.late_at = Instant::max();
  group.quorum_read = {};
  group.calls.clear();
  groups_.release(id);
}

}  // namespace coterie::quorum_reads
