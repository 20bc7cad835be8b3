#include "node/coordinator/writes/replication.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "base/session/limits.h"
#include "base/spare_buffers.h"
#include "node/coordinator/common/asked_quorum.h"
#include "node/coordinator/common/move_on.h"
#include "node/coordinator/sessions/floors.h"
#include "storage/records/aliases.h"
#include "storage/records/versions.h"

namespace coterie::coordinator {
namespace {

/// Returns the field wire::PutReply::version.
Bytes version_of(const RunningPut& put) {
  ClientContext named{.seen = {}, .greatest = put.timestamp};
  name_write(named.seen, put.dot);
  return encode_context(put.key, named);
}

/// `is_spread` says whether a majority in this node's site holds the put.
Bytes encode_receipt(const RunningPut& put, bool is_spread) {
  session::Receipt receipt = *put.receipt;
  if (!is_spread) receipt.floor.holders = session::Holders::some_owner();
  if (is_spread || (put.yes & only(put.owners.self)) == 0) receipt.floor.excused.clear();
  return encode(receipt);
}

/// Returns true if a session's put will probably soon have a majority. Its floor then lets the
/// session go on without any one owner.
bool awaits_majority(const RunningPut& put) {
  if (put.awaited == 0) return false;
  const transition::PlaceQuorum majority = site_majority(put.owners.groups);
  return !majority.is_reached(put.yes) &&
         majority.is_reached(put.yes | (put.hoped_for(false) & put.awaited));
}

/// Records how many nodes acknowledged a finished put, in case the client retries it. If the
/// attempts asked for different durabilities, only the count for the stronger one is kept.
void remember(RequestMemory::Entry& entry, const RunningPut& put) {
  // During a resize, the old and the new owners may each have their own W. `entry` has room for
  // only one count of acknowledgements, so store nothing.
  if (put.owners.is_resizing()) return;
  if (entry.replicas != put.owners.replicas) entry.votes = 0;
  entry.replicas = put.owners.replicas;
  const auto votes = static_cast<std::uint8_t>(put.quorum.held(put.yes));
  if (entry.durability == put.durability) {
    if (votes >= entry.votes) entry.stand_ins = put.stand_ins();
    entry.votes = std::max(entry.votes, votes);
  } else if (put.durability == Durability::commit) {
    entry.durability = put.durability;
    entry.votes = votes;
    entry.stand_ins = put.stand_ins();
  }
}

}  // namespace

void RunningPut::reset() {
  PutVotes::reset();
  clients.clear();
  recycle(outcomes);
  sent_again.fill(0);
  stale = 0;
  awaited = 0;
  relayed = 0;
  hinted = 0;
  keepers = 0;
  stand_ins_known = 0;
  siblings = 0;
  hints = 0;
  is_answered = false;
  last_error.clear();
  full_disk.clear();
}

void RunningPut::note_silence(Instant now) {
  owners.waited_in_vain([this](std::size_t at) { return votes[at] == Vote::waiting; }, waits, now);
}

Error unknown_outcome(std::string_view why) {
  return {.code = ErrorCode::unknown_outcome,
          .message = "the write may or may not have been executed: " + std::string(why) +
                     "; try again with the same request id, or read the key"};
}

void Replication::replicate(RunningPut& put, const Message& message, const Now& now) {
  put.sent = now.time;
  put.until = std::max<Instant>(put.deadline, now.time + limits::owner_patience);
  const Owners& owners = put.owners;
  std::array<Target, places_most> targets;
  std::array<std::uint8_t, places_most> places;
  std::size_t count = 0;
  for (std::uint8_t place = 0; place < owners.count; ++place) {
    if (place == owners.self) continue;
    places[count] = place;
    targets[count++] = {.node = owners.nodes[place],
                        .tag = make_tag(put.tag(Purpose::request, place))};
    parts_.load.sent(owners.nodes[place]);
  }
  const wire::ReplicaWrite write{.scope = {.partition = put.partition,
                                           .configuration = put.configuration,
                                           .generation = message.generation},
                                 .key = put.key,
                                 .record = message.record,
                                 .durability = on_wire(put.durability)};
  put.relayed = owners.groups.far();
  std::uint32_t refused = 0;
  if (put.relayed != 0) {
    const bool may_wait = put.w.sites == SiteQuorum::local && put.quorum.is_reached(~put.relayed);
    refused = parts_.outbox.send_by_site({targets.data(), count}, write, put.until, may_wait);
  } else if (count > 0) {
    refused = parts_.outbox.send({targets.data(), count}, write, put.until);
  }
  for (std::size_t i = 0; i < count; ++i) {
    if ((refused >> i & 1) == 0) continue;
    put.last_error = "an owner cannot be reached";
    vote(put, places[i], Vote::no);
  }
  if (message.is_durable) vote(put, owners.self, Vote::yes);
  const bool may_end = !put.is_waiting() && owners.total == owners.count;
  if (!may_end) {
    parts_.watch(make_tag(put.tag(Purpose::deadline)), put.deadline, now.time);
    add_late_timer(put, now);
  }
  settle(put);
}

/// Sends an owner the put's record again, as it is stored now, without minting a new dot. Call this
/// if the owner refused the record because the record was read before that owner's last purge.
/// Returns false if the record cannot be sent or the retry limit is reached.
bool Replication::send_current(const TagParts& tag, RunningPut& put, Generation purged) {
  if (put.sent_again[tag.owner] >= limits::resends_a_put) return false;
  ++put.sent_again[tag.owner];
  ++parts_.counters.resends;
  return send_record(tag, put, purged);
}

/// Sends the put's record, as this node stores it now, to the node that `tag` names. Returns false
/// if the local copy's generation is below `least`, if that copy has lost the write, or if the
/// record cannot be sent.
bool Replication::send_record(const TagParts& tag, RunningPut& put, Generation least) {
  const Owners& owners = put.owners;
  wire::ReplicaScope scope{.partition = put.partition, .configuration = put.configuration};
  // Tag this local read with Purpose::full, so that its completion is not taken for this node's
  // acknowledgement of the put. This node counts towards W only when the record that it minted is
  // durable.
  const Result<LocalRead> local =
      parts_.local.read(scope, put.key, put.durability, make_tag(put.tag(Purpose::full)));
  if (!local) return false;
  if (local->generation < least) {
    parts_.local.heard_of_purge(put.partition, least);
    return false;
  }
  const Result<Record> record = decode_record(put.key, local->record);
  if (!record || !record->context.covers(put.dot)) return false;
  scope.generation = local->generation;
  wire::ReplicaWrite message{.scope = scope,
                             .key = put.key,
                             .record = local->record,
                             .durability = on_wire(put.durability)};
  if (owners.is_fallback(tag.owner)) {
    message.intended = owners.nodes[put.stands_for[tag.owner]];
    message.owners = put.owners_needed;
  }
  const Target target{.node = owners.nodes[tag.owner], .tag = make_tag(tag)};
  return parts_.outbox.send_to(target, message, put.until);
}

void Replication::on_vote(const TagParts& tag, NodeId from, const Now& now) {
  if (tag.purpose != Purpose::request) return;
  RunningPut* put = find_asker(puts_, tag, from);
  if (put == nullptr || put->votes[tag.owner] != Vote::waiting) return;
  if (!put->is_answered) put->owners.waited_for(tag.owner, put->waits, now.time);
  // After a change of owners, this vote may be the first of a node that owns the key.
  if (put->receipt) put->receipt->floor.time_ms = floor_time(now);
  parts_.owner_times.note(&OwnerTimes::Owner::writes, from, now.time - put->sent);
  vote(*put, tag.owner, Vote::yes);
  settle(*put);
}

void Replication::on_refusal(const TagParts& tag, NodeId from, const Error& error, const Now& now) {
  RunningPut* put = find_asker(puts_, tag, from);
  if (put == nullptr || put->votes[tag.owner] != Vote::waiting) return;
  put->owners.waited_for(tag.owner, put->waits, now.time);
  if (error.code == ErrorCode::stale_configuration && error.generation != 0 &&
      send_current(tag, *put, Generation{error.generation})) {
    return;
  }
  if (wait_for_ring(tag, *put, error, now)) return;
  put->last_error = error.message;
  if (error.code == ErrorCode::read_only) put->full_disk = error.message;
  vote(*put, tag.owner, Vote::no);
  settle(*put);
}

void Replication::on_hinted(const TagParts& tag, Hinted hinted, const Now& now) {
  RunningPut* put = tag.kind == Kind::put ? puts_.find(tag.operation) : nullptr;
  if (put == nullptr || tag.owner >= put->owners.total) return;
  if (put->votes[tag.owner] != Vote::waiting) return;
  const Places owner = only(tag.owner);
  if ((put->relayed & owner) == 0) return;  // the answer to a direct write is still due
  // This node may reach the owner, although the relay does not.
  if (!put->is_answered) {
    put->relayed &= ~owner;
    if (send_record(tag, *put, {})) return;
  }
  put->hinted |= owner;
  put->keepers |= only(put->owners.place_of(hinted.relay));
  on_refusal(tag, hinted.owner,
             {.code = ErrorCode::unavailable, .message = "an owner cannot be reached"}, now);
}

void Replication::bypass(NodeId peer, const Carried& carried) {
  puts_.for_each([&](std::uint64_t id) {
    RunningPut& put = *puts_.find(id);
    if (put.is_answered || put.relayed == 0 || !carried(put.partition)) return;
    const Owners& owners = put.owners;
    const std::size_t at = owners.place_of(peer);
    if (at >= owners.count) return;
    const Places site = owners.groups.beside(at) & put.relayed & ~only(at);
    put.relayed &= ~site;
    for (const std::uint8_t place : EachPlace(site & put.waiting() & owners.without_fallbacks())) {
      if (send_record(put.tag(Purpose::request, place), put, {})) continue;
      put.last_error = "an owner cannot be reached";
      vote(put, place, Vote::no);
    }
    settle(put);
  });
}

Instant Replication::oldest_unconfirmed() const {
  Instant out = Instant::max();
  puts_.look_at_each([&out](const RunningPut& put) {
    const Places far = put.owners.groups.far();
    if (put.is_answered && far != 0 && (put.yes & far) == 0) out = std::min(out, put.sent);
  });
  return out;
}

void Replication::on_peer_lost(NodeId peer, const Carried& carried, const Now& now) {
  bypass(peer, carried);
  puts_.for_each([&](std::uint64_t id) {
    const RunningPut& put = *puts_.find(id);
    const std::size_t place = put.owners.place_of(peer);
    if (!carried(put.partition) || place >= put.owners.total || place == put.owners.self) return;
    // This owner has already answered: it refused the put because it has a newer configuration.
    if ((put.stale & only(place)) != 0) return;
    on_refusal(put.tag(Purpose::request, static_cast<std::uint8_t>(place)), peer,
               {.code = ErrorCode::closed, .message = "the connection to a replica was lost"}, now);
  });
}

void Replication::on_deadline(std::uint64_t id, const Now& now) {
  RunningPut* put = puts_.find(id);
  if (put == nullptr) return;
  const bool is_over = now.time >= put->deadline;
  const bool is_unknown = is_over && !put->is_answered;
  if (is_unknown) {
    put->note_silence(now.time);
    give_up(*put, "the deadline passed");
  }
  // The put keeps waiting for slow owners even after the client's deadline. This is cheaper than
  // storing a hint and sending the record later.
  const Instant end = is_over ? put->until : put->deadline;
  if (now.time < end) {
    parts_.watch(make_tag(put->tag(Purpose::deadline)), end, now.time);
    if (is_unknown) bound_waiting(id);
    return;
  }
  stop_waiting(*put);
}

void Replication::vote(RunningPut& put, std::size_t owner, Vote vote) {
  put.set(owner, vote);
  if (is_planted("vote twice") && vote == Vote::yes) put.yes |= ~put.yes & (put.yes + 1);
  if (owner == put.owners.self) return;
  parts_.load.settled(put.owners.nodes[owner]);
  // This node stores hints only for owners, not for fallbacks. If it has no copy of the partition,
  // it stores no hints, because it would have no record to send later.
  if (put.owners.is_fallback(owner) || put.owners.self >= put.owners.count) return;
  if (vote == Vote::yes) return;
  if ((put.hinted & only(owner)) == 0) leave_hint(put, owner);
  ++put.hints;
}

void Replication::leave_hint(const RunningPut& put, std::size_t owner) {
  parts_.outbox.leave_hint(put.partition, put.key, put.owners.nodes[owner], put.sent);
  ++parts_.counters.hints;
}

/// Call this after each owner's answer. Replies to the clients as soon as W is reached or can no
/// longer be reached, and ends the put once all owners have answered.
void Replication::settle(RunningPut& put) {
  const bool was_answered = put.is_answered;
  if (!was_answered && put.quorum.is_reached(put.yes) && !awaits_majority(put)) answer(put);
  if (!put.is_answered && !can_reach_w(put)) give_up(put, put.last_error);
  if (!put.is_waiting()) {
    finish(put);
  } else if (put.is_answered && !was_answered) {
    bound_waiting(put.id);
  }
}

void Replication::answer(RunningPut& put) {
  for (const ClientHandle client : put.clients) answer(put, client, put.is_weak);
  put.is_answered = true;
}

void Replication::answer(const RunningPut& put, ClientHandle client, bool is_weak) {
  wire::PutReply reply{
      .context = put.context, .siblings = put.siblings, .weak = is_weak, .outcomes = put.outcomes};
  if (is_weak) ++parts_.counters.weak;
  if (put.has_stamp) reply.timestamp = put.timestamp.value;
  reply.stand_ins = std::max(put.stand_ins(), put.stand_ins_known);
  if (put.wants_evidence) {
    for (const std::uint8_t place : EachPlace(put.votes.in(Vote::yes)&put.owners.all())) {
      reply.evidence.answered.push_back(put.owners.nodes[place]);
    }
    reply.evidence.agreed = put.votes.in(Vote::no) == 0;
    reply.evidence.hints = static_cast<std::uint16_t>(put.hints + reply.stand_ins);
  }
  const bool is_spread = put.receipt && site_majority(put.owners.groups).is_reached(put.yes);
  if (is_spread && put.digest != 0) parts_.spread.add(put.key, put.digest);
  const Bytes receipt = put.receipt ? encode_receipt(put, is_spread) : Bytes();
  reply.receipt = receipt;
  Bytes version = put.outcomes.empty() ? Bytes() : version_of(put);
  reply.version = version;
  const Answering answering(parts_, put.waits);
  parts_.outbox.reply(client, reply);
  give_back(std::move(version));
}

void Replication::give_up(RunningPut& put, std::string_view why) {
  const bool is_disk_full = !put.full_disk.empty();
  Error error = unknown_outcome(is_disk_full ? put.full_disk : why);
  if (is_disk_full) error.retry_after_ms = full_disk_retry_ms;
  const Answering answering(parts_, put.waits);
  for (const ClientHandle client : put.clients) refuse(client, error);
  put.is_answered = true;
}

/// Sends the write to as many fallbacks as are needed to make up for nodes that have failed or are
/// late. Returns true if the write can still get W acknowledgements.
bool Replication::can_reach_w(RunningPut& put) {
  while (!put.quorum.is_reached(put.hoped_for(false))) {
    if (!stand_in(put)) return put.quorum.is_reached(put.hoped_for(true));
  }
  return true;
}

/// Asks the next fallback to keep the write for an owner that lacks it. Returns false if there is
/// no fallback left.
bool Replication::stand_in(RunningPut& put) {
  const Owners& owners = put.owners;
  const std::uint8_t lacking = put.lacking();
  for (std::uint8_t place = owners.count; place < owners.total; ++place) {
    if (put.votes[place] != Vote::idle) continue;
    put.ask_stand_in(place, lacking);
    ++parts_.counters.stood_in;
    parts_.load.sent(owners.nodes[place]);
    if (send_record(put.tag(Purpose::request, place), put, {})) return true;
    put.last_error = "a fallback cannot be reached";
    vote(put, place, Vote::no);
  }
  return false;
}

/// The timer starts the fallbacks, and ends a session's wait for a majority.
void Replication::add_late_timer(RunningPut& put, const Now& now) {
  const Owners& owners = put.owners;
  const bool has_fallbacks = owners.total != owners.count;
  const bool may_wait =
      put.receipt && put.late == 0 &&
      (has_fallbacks || put.w.is_below(owners.groups.needed_for(SiteQuorum::local)));
  if (!has_fallbacks && !may_wait) return;
  const Instant when =
      now.time + (has_fallbacks ? Duration(limits::stand_in_patience)
                                : std::min<Duration>(limits::session_spread_timeout,
                                                     (put.deadline - now.time) / 4));
  if (when >= put.deadline) return;
  parts_.timers.add(when, make_tag(put.tag(Purpose::hedge)));
  if (!may_wait) return;
  put.awaited = only(owners.self);
  const Placement placement = parts_.outbox.placement(put.partition, false, true);
  for (const Owner& owner : placement.owners) {
    const std::size_t place = owners.place_of(owner.node);
    if (place < owners.count && owner.reach < Reach::silent) put.awaited |= only(place);
  }
}

void Replication::on_late(std::uint64_t id, const Now& now) {
  RunningPut* put = puts_.find(id);
  if (put == nullptr || put->is_answered) return;
  put->note_late();
  put->note_silence(now.time);
  add_late_timer(*put, now);
  settle(*put);
}

/// Handles an owner's refusal of a put whose configuration is out of date. The put continues under
/// the newer configuration as soon as this node learns of it. Returns false if the refusal has
/// another cause, or if the client has already been answered.
bool Replication::wait_for_ring(const TagParts& tag, RunningPut& put, const Error& error,
                                const Now& now) {
  const bool is_stale = error.code == ErrorCode::stale_configuration && error.generation == 0;
  if (!is_stale || put.is_answered) return false;
  put.stale |= only(tag.owner);
  if (!move_on(put, now)) parts_.outbox.seek_epoch(put.owners.nodes[tag.owner], error.epoch);
  return true;
}

void Replication::on_ring(const Now& now) {
  puts_.for_each([&](std::uint64_t id) {
    RunningPut& put = *puts_.find(id);
    if (put.is_answered) return;
    // If this node no longer owns the partition, its copy will soon be erased. Continue the put
    // now, while its record can still be read from that copy.
    if (put.stale != 0 || has_left(put)) (void)move_on(put, now);
  });
}

/// Returns true if this node was an owner when the put began, and is not an owner any more.
bool Replication::has_left(const RunningPut& put) const {
  if (put.owners.self >= put.owners.count) return false;
  const Placement placement = parts_.outbox.placement(put.partition, false, true);
  return std::ranges::find(placement.owners, parts_.self, &Owner::node) == placement.owners.end();
}

/// Continues the put as a new operation under a later configuration. Sends the record as it is
/// stored now, without minting a new dot. Returns false if this node does not know a later
/// configuration yet.
bool Replication::move_on(RunningPut& put, const Now& now) {
  const auto end = [&] {
    give_up(put, "the owners of the partition changed during the write");
    drop(put);
  };
  const auto go_on = [&](std::uint64_t next, RunningPut& again, const Later& later) {
    Owners owners = later.owners;
    const bool was_fallback = put.owners.is_self_fallback();
    const bool has_left = owners.self >= owners.count && !was_fallback;
    if (!has_left && !owners.has_self()) {
      puts_.release(next);
      return end();
    }
    if (has_left) {
      // This node is no longer an owner, and must not count towards W even as a fallback. A
      // fallback answers reads from its hints, so it would miss this write, which is only in the
      // node's old copy.
      owners.total = owners.count;
      owners.self = owners.total;
    }
    again.id = next;
    again.context = std::move(put.context);
    again.outcomes = std::move(put.outcomes);
    again.clients = std::move(put.clients);
    again.configuration = later.placement.configuration;
    renew_w(again, owners);
    again.place(owners, again.w);
    if (is_planted("carried votes")) again.yes = put.yes;
    if (RequestMemory::Entry* entry = memory_.with_serial(again.remembered);
        entry != nullptr && entry->operation == put.id) {
      entry->operation = next;
    }
    drop(put);
    send_moved(again, has_left, now);
  };
  return coordinator::move_on(parts_, puts_, put, Kind::put, go_on, end);
}

/// Recomputes W for a put that continues under a later configuration. The bucket's W and the number
/// of copies may have changed, so reads could miss the put if it kept its old W. Unless the put was
/// weak from the start, it gets at least the bucket's new W.
void Replication::renew_w(RunningPut& put, const Owners& owners) const {
  const Needed of_bucket = w_of(parts_.outbox.quorums(put.bucket), owners);
  put.w = resolve(put.asked_w, of_bucket, owners);
  if (!put.is_weak) put.w = put.w.and_also(of_bucket);
}

/// Resends a put's stored record to the owners of a later configuration. `has_left` says that this
/// node does not own the partition any more.
void Replication::send_moved(RunningPut& put, bool has_left, const Now& now) {
  const Result<LocalRead> local =
      has_left ? parts_.local.read_left(put.partition, put.key)
               : parts_.local.read({.partition = put.partition, .configuration = put.configuration},
                                   put.key, put.durability, put.own_vote_tag());
  const Result<Record> record =
      local ? decode_record(put.key, local->record) : std::unexpected(local.error());
  if (!record || !record->context.covers(put.dot)) {
    give_up(put, record ? "this node has no record of it any more" : record.error().message);
    return finish(put);
  }
  replicate(put, Message::of(*local), now);
}

/// Discards a put without replying to the client or leaving hints. Late answers from owners are
/// ignored.
void Replication::drop(RunningPut& put) {
  for (const std::uint8_t place : EachPlace(put.waiting() & ~only(put.owners.self))) {
    parts_.load.settled(put.owners.nodes[place]);
  }
  recycle(put.context);
  recycle(put.outcomes);
  discard(put);
}

void Replication::refuse(ClientHandle client, const Error& error) {
  if (error.code == ErrorCode::unknown_outcome) ++parts_.counters.unknown;
  parts_.refuse(client, error);
}

/// Ends a put. The nodes that have not answered count as having refused it.
void Replication::stop_waiting(RunningPut& put) {
  for (const std::uint8_t place : EachPlace(put.waiting())) vote(put, place, Vote::no);
  finish(put);
}

void Replication::finish(RunningPut& put) {
  // A relay's hint is of no use if the relay has not stored the write.
  for (const std::uint8_t place : EachPlace(put.hinted)) {
    if ((put.yes & put.keepers & put.owners.groups.beside(place)) == 0) leave_hint(put, place);
  }
  if (RequestMemory::Entry* entry = memory_.with_serial(put.remembered)) {
    remember(*entry, put);
    if (entry->operation == put.id) entry->operation = 0;
  }
  recycle(put.context);
  recycle(put.outcomes);
  discard(put);
}

/// Limits the number of puts that have answered the client but are still waiting for slow owners.
/// Otherwise they would pile up in memory until their deadlines.
void Replication::bound_waiting(std::uint64_t id) {
  waiting_.push_back(id);
  while (waiting_.size() > parts_.options.waiting_puts) {
    RunningPut* oldest = puts_.find(waiting_.front());
    waiting_.pop_front();
    if (oldest != nullptr) stop_waiting(*oldest);
  }
}

}  // namespace coterie::coordinator
