#include "node/coordinator/linearizable/applies.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/transaction_limits.h"
#include "node/coordinator/linearizable/apply_calls.h"
#include "node/replica/register_votes.h"
#include "storage/records/key.h"

namespace coterie::coordinator {
namespace {

using registers::Answer;
using Ask = registers::Orders::Ask;

constexpr auto patience = std::chrono::duration_cast<Duration>(limits::register_patience);

/// Returns how long to wait after a failed ballot. Each coordinator waits for a different time.
/// Otherwise, two of them could keep interrupting each other with higher ballots.
Duration pause_after(unsigned rounds_lost, RunId self, BytesView key) {
  const auto most =
      std::min<Duration>(std::chrono::milliseconds(1) * (1U << std::min(rounds_lost, 10U)),
                         limits::register_rest_most);
  const std::uint64_t random = hash64(key, self.value + rounds_lost);
  return Duration(1 + random % static_cast<std::uint64_t>(most.count()));
}

/// Returns how many ballots a coordinator skips after lost rounds. Its rival uses up one ballot
/// with each change, also during the pause. Without a lead, a busy rival would always be ahead.
std::uint64_t lead_after(unsigned rounds_lost) {
  return rounds_lost == 0 ? 0 : limits::register_lead << std::min(rounds_lost - 1, 2U);
}

wire::RegisterPrepare prepare_of(const wire::ReplicaScope& scope, BytesView key,
                                 const registers::Orders& orders, const FullOwners& full) {
  return {.scope = scope,
          .key = key,
          .attempt = {orders.ballot.counter, orders.ballot.coordinator},
          .uses_reserve = full.uses_reserve()};
}

wire::ReplicaWrite write_of(const wire::ReplicaScope& scope, BytesView key,
                            const registers::Orders& orders, std::size_t page,
                            const FullOwners& full) {
  return {.scope = scope,
          .key = key,
          .record = orders.pages.empty() ? orders.record : orders.pages[page].record,
          .uses_reserve = full.uses_reserve()};
}

}  // namespace

void Applies::start(const Start& start, const Now& now) {
  ++parts_.counters.applies;
  if (start.deadline <= now.time) {
    return refuse(start.client, {.code = ErrorCode::expired, .message = "the deadline has passed"});
  }
  const auto function = function_of(start, parts_.options);
  if (!function) return refuse(start.client, function.error());
  const bool only_reads = (*function)->only_reads(start.apply.arguments);
  if (start.apply.until_revision != 0 && (!only_reads || watches_.is_full())) {
    return refuse(start.client,
                  only_reads ? Error{.code = ErrorCode::overloaded,
                                     .message = "too many clients wait for changes at this node",
                                     .retry_after_ms = 1000}
                             : Error{.code = ErrorCode::invalid_argument,
                                     .message = "only a call that reads can wait for a revision"});
  }
  add(start.partition, start.key,
      {.client = start.client,
       .deadline = start.deadline,
       .until_revision = start.apply.until_revision,
       .function = *function,
       .arguments = start.apply.until_revision == 0 ? Bytes() : Bytes(start.apply.arguments),
       .is_guest = start.is_guest},
      call_of(start, **function, only_reads, now), now);
}

void Applies::rehearse(const Start& start, const registers::StoredRecord& stored,
                       const Now& now) const {
  const auto function = function_of(start, parts_.options);
  if (!function) return;
  const bool only_reads = (*function)->only_reads(start.apply.arguments);
  registers::rehearse(start.key, start.apply.key.partition_key,
                      call_of(start, **function, only_reads, now), now.wall, stored);
}

/// Queues a request for a register, and starts a Paxos round if none is running for it.
void Applies::add(PartitionId partition, BytesView key, Waiting waiting, registers::Call call,
                  const Now& now) {
  const std::uint64_t id = activate(partition, key, waiting.is_guest);
  ++(waiting.client ? calls_ : repairs_);
  if (id == 0) {
    return end(waiting, {.code = ErrorCode::overloaded,
                         .message = "too many partition keys are in use at once",
                         .retry_after_ms = 10});
  }
  Active& active = *actives_.find(id);
  waiting.request = call.request = next_request_++;
  parts_.timers.add(waiting.deadline,
                    make_tag({.operation = id, .kind = Kind::apply, .purpose = Purpose::deadline}));
  waiting.waits.since = now.time;
  active.calls.push_back(std::move(waiting));
  active.proposer.add(std::move(call));
  if (active.asked == Ask::nothing) begin(id, active, now);
}

void Applies::look_at_watches(const Now& now) {
  for (auto& due : watches_.take(now.time)) {
    for (auto& watch : due.watches) {
      registers::Call call{.function = watch.function, .arguments = watch.arguments};
      call.only_reads = true;
      add(watch.partition, due.key,
          {.client = watch.client,
           .deadline = watch.deadline,
           .until_revision = watch.until_revision,
           .function = watch.function,
           .arguments = std::move(watch.arguments)},
          std::move(call), now);
    }
  }
}

void Applies::repair(PartitionId partition, BytesView key, const Now& now) {
  // Limit the number of concurrent repairs. If a register is skipped here, anti-entropy or the next
  // purge will find it again.
  if (repairs_ >= limits::scan_page_records) return;
  add(partition, key, {.deadline = now.time + limits::request_deadline_default},
      {.only_reads = true, .repairs = true}, now);
}

/// Finds or creates the state that this coordinator keeps while it works on the register `key`.
/// Returns the id of that state, or 0 if too many registers are in use.
std::uint64_t Applies::activate(PartitionId partition, BytesView key, bool is_guest) {
  auto& by_key = is_guest ? guests_by_key_ : by_key_;
  const auto [known, is_new] = by_key.try_emplace(Bytes(key));
  if (!is_new) return known->second;
  const auto id = actives_.take(parts_.options.operations);
  if (!id) {
    by_key.erase(known);
    return 0;
  }
  Active& active = *actives_.find(*id);
  active.key = Bytes(key);
  active.partition = partition;
  active.is_guest = is_guest;
  const RunId run = parts_.options.run;
  const auto parts = decode_key(key);
  active.proposer = registers::Proposer(
      active.key,
      {Bytes(parts ? parts->partition_key : BytesView()), hash64(key, run.value + next_request_)});
  known->second = *id;
  return *id;
}

/// Starts a Paxos round for the requests that are queued for this register.
void Applies::begin(std::uint64_t id, Active& active, const Now& now) {
  const Placement placement = parts_.outbox.placement(active.partition, false, true);
  active.owners = owners_of(placement, parts_.self);
  active.configuration = placement.configuration;
  active.silent = active.unlikely = active.slow = 0;
  active.round_end = next_request_;
  for (std::size_t place = 0; place < placement.owners.size(); ++place) {
    if (placement.owners[place].reach >= Reach::silent) active.silent |= 1U << place;
    if (placement.owners[place].reach != Reach::good) active.unlikely |= 1U << place;
    if (placement.owners[place].is_slow) active.slow |= 1U << place;
  }
  if (!active.owners.has_self()) {
    for (const Waiting& call : std::exchange(active.calls, {})) {
      const bool may_have_run = active.proposer.drop(call.request);
      end(call, {.code = may_have_run ? ErrorCode::unknown_outcome : ErrorCode::not_owner,
                 .message = "this node does not own the key any more"});
    }
    return release(id, active);
  }
  if (active.rounds_lost > 0 || active.yields_since) {
    pass_on_calls(active, now);
    // A quicker owner settles the locks that a slow one leaves, as if it had died.
    if (active.calls.empty() && active.is_self_slow()) return release(id, active);
  }
  auto local = parts_.local.read(
      {.partition = active.partition, .configuration = active.configuration, .generation = {}},
      active.key, Durability::commit, Tag{});
  if (!local && local.error().code == ErrorCode::unknown_bucket) {
    for (const Waiting& call : std::exchange(active.calls, {})) end(call, local.error());
    return release(id, active);
  }
  if (!local && active.is_guest) return dismiss(id, active);
  active.generation = local ? local->generation : std::max(active.generation, active.heard);
  active.copy = Active::Copy::unreadable;
  if (local) {
    active.copy = local->is_durable ? Active::Copy::durable : Active::Copy::unsynced;
    active.own_digest = local->digest;
  }
  retire_name_in_doubt(active);
  follow(id,
         active.proposer.begin(
             {.configuration = active.configuration,
              .groups = active.owners.groups,
              .floor = replica::register_floor(active.generation),
              .now = now.wall,
              .local = local ? std::move(local->record) : Bytes(),
              .name = names_.of(active.key),
              .may_skip_promises = now.time >= wary_until_ && !active.is_guest,
              .is_clock_steady = clock_jumps_.is_steady(now),
              .stored_page = [this](BytesView key) { return parts_.local.stored_page(key); },
              .lead = lead_after(active.rounds_lost),
              .no_room = active.full.no_room()}),
         now);
}

/// Does what the register's Proposer asks for, until it must wait for an answer or is done.
void Applies::follow(std::uint64_t id, Orders orders, const Now& now) {
  Active& active = *actives_.find(id);
  while (true) {
    if (!active.is_guest) {
      give_back_losers(active, now);
      send_errands(id, active);
    }
    parts_.counters.expired_records += orders.expired;
    for (auto& each : orders.answers) answer(active, std::move(each), now);
    if (orders.ask == Ask::nothing && active.is_refused) orders = ask_spared(id, active);
    if (orders.ask == Ask::nothing) orders = pass_over_silent(active);
    if (orders.ask == Ask::nothing) break;
    if (active.is_guest && orders.ask != Ask::read) return dismiss(id, active);
    if (orders.ask == Ask::rest) return rest(id, active, now);
    if (orders.ask == Ask::prepare && yield(id, active, now)) return;
    orders = carry_out(id, active, orders, now);
  }
  if (!active.proposer.is_idle()) return;
  if (active.asked == Ask::read) {
    partners_.note(active.owners, active.awaited, active.spared == 0, now.time - active.asked_at);
  }
  active.rounds_lost = 0;
  active.yields_since.reset();
  active.full.use_reserve(false);
  forget_orders(active);
  active.asked = Ask::nothing;
  go_on(id, active, now);
}

/// Begins the next round if there is work for one and none is running.
void Applies::go_on(std::uint64_t id, Active& active, const Now& now) {
  if (active.is_guest) {
    if (active.asked != Ask::nothing) return;
    // A call that its round has not answered waits for a lock or for other registers.
    const bool are_new = !active.calls.empty() && active.calls.front().request >= active.round_end;
    return are_new ? begin(id, active, now) : dismiss(id, active);
  }
  send_errands(id, active);
  if (active.asked != Ask::nothing) return;
  if (active.proposer.has_work()) return begin(id, active, now);
  if (active.proposer.calls().is_finished()) return release(id, active);
  if (active.calls.empty() || std::exchange(active.has_look_timer, true)) return;
  parts_.timers.add(now.time + limits::transaction_look_pause,
                    make_tag({.operation = id, .kind = Kind::apply, .purpose = Purpose::overdue}));
}

/// Gives up the transactions that have lost their locks, if another owner should coordinate now.
/// Their retries go there. Other nodes ask that owner about locks. It does not know this node's
/// loans, so it ends them as if this node were dead.
void Applies::give_back_losers(Active& active, const Now& now) {
  const auto losers = active.proposer.calls().losers();
  if (losers.empty() || parts_.outbox.is_first_choice(active.partition)) return;
  for (const registers::RequestNumber request : losers) {
    const auto at = std::ranges::find(active.calls, request, &Waiting::request);
    check(at != active.calls.end(), "a client waits for each call");
    const Waiting call = std::move(*at);
    active.calls.erase(at);
    if (pass_on(active, call, now)) continue;
    const bool may_have_run = active.proposer.drop(request);
    if (may_have_run) ++parts_.counters.unknown;
    end(call, {.code = may_have_run ? ErrorCode::unknown_outcome : ErrorCode::unavailable,
               .message = "another owner coordinates the transactions of this key now"});
  }
}

/// Gives a call to the preferred coordinator. Returns false if that is this node, or if it fails.
bool Applies::pass_on(Active& active, const Waiting& waiting, const Now& now) {
  const registers::Call* call = active.proposer.calls().find(waiting.request);
  if (!waiting.client || call == nullptr) return false;
  wire::Apply retry = retry_of(*call, active.key, now);
  retry.until_revision = waiting.until_revision;
  if (!parts_.outbox.pass_on(*waiting.client, active.partition, retry, waiting.deadline))
    return false;
  active.proposer.drop(waiting.request);
  --calls_;
  return true;
}

void Applies::pass_on_calls(Active& active, const Now& now) {
  std::erase_if(active.calls, [&](const Waiting& call) { return pass_on(active, call, now); });
}

void Applies::send_errands(std::uint64_t id, Active& active) {
  borrowed_bytes_ -= std::exchange(active.borrowed_bytes, active.proposer.calls().borrowed_bytes());
  borrowed_bytes_ += active.borrowed_bytes;
  for (registers::Errand& errand : active.proposer.calls().take_errands()) {
    parts_.outbox.send_errand(id, decode_key(active.key).value_or(KeyParts{}).bucket,
                              std::move(errand));
  }
}

void Applies::on_errand(std::uint64_t id, const registers::Errand& errand,
                        const Result<BytesView>& answer, const Now& now) {
  Active* active = actives_.find(id);
  if (active == nullptr) return;
  if (!answer) active->last_error = answer.error().message;
  using Errand = registers::Errand::Kind;
  const bool has_no_room = errand.kind != Errand::unlock && errand.kind != Errand::settle &&
                           borrowed_bytes_ > limits::transaction_bytes_a_shard &&
                           active->borrowed_bytes > limits::register_round_bytes;
  active->proposer.calls().on_errand(
      errand,
      has_no_room ? fail(ErrorCode::overloaded, "transactions hold too much memory") : answer,
      milliseconds_of(now.wall));
  go_on(id, *active, now);
}

void Applies::on_look(std::uint64_t id, const Now& now) {
  Active* active = actives_.find(id);
  if (active == nullptr) return;
  active->has_look_timer = false;
  if (active->is_self_slow()) pass_on_calls(*active, now);
  active->proposer.calls().look_again();
  go_on(id, *active, now);
}

/// Counts the silent owners as refusing, once another owner has refused. That refusal may come from
/// a rival's ballot, and then a new round is quicker than waiting for an owner that may never
/// answer.
Applies::Orders Applies::pass_over_silent(Active& active) {
  if (!active.is_refused) return {};
  for (std::uint8_t place = 0; place < active.owners.count; ++place) {
    if (((active.silent & active.awaited) >> place & 1) == 0) continue;
    active.awaited &= ~(1U << place);
    active.full.on_absent(1U << place);
    if (auto next = active.proposer.on_refused(place); next.ask != Ask::nothing) return next;
  }
  return {};
}

/// Sends the Proposer's request to all owners. Returns what the Proposer wants done next, which is
/// nothing if it must wait for answers.
Applies::Orders Applies::carry_out(std::uint64_t id, Active& active, const Orders& orders,
                                   const Now& now) {
  forget_orders(active);
  active.asked = orders.ask;
  active.is_refused = false;
  active.full.on_asked();
  active.asked_at = now.time;
  active.late_at = now.time + patience;
  active.hedge_at = std::min(now.time + partners_.patience(), active.late_at);
  const bool may_spare = orders.ask == Ask::read && active.copy != Active::Copy::unreadable;
  active.spared = may_spare ? partners_.spare(active.owners, active.unlikely, active.proposer) : 0;
  wake_at(id, active.spared == 0 ? active.late_at : active.hedge_at);
  for (std::size_t page = 0; page < std::max<std::size_t>(orders.pages.size(), 1); ++page) {
    const auto order = orders_.take(parts_.options.operations);
    if (!order) return active.proposer.give_up();
    *orders_.find(*order) = {.active = id, .page = page};
    active.orders.push_back(*order);
    if (orders.ask == Ask::accept) parts_.owner_times.on_proposed(*order, now.time);
    active.awaited = 0;
    const transition::Places others =
        ((1U << active.owners.count) - 1) & ~(1U << active.owners.self);
    auto next = ask_others(active, orders, page, others & ~active.spared);
    if (next.ask != Ask::nothing) return next;
    // A read that could not be sent goes to the spared owners at once.
    if (active.spared != 0 && (active.awaited | active.spared) != others) {
      next = ask_spared(id, active);
    }
    if (next.ask == Ask::nothing) next = ask_self(active, orders, page);
    if (next.ask != Ask::nothing || active.proposer.is_idle()) return next;
  }
  return {};
}

/// Sends the current read to the owners that it has spared so far.
Applies::Orders Applies::ask_spared(std::uint64_t id, Active& active) {
  if (active.spared == 0 || active.proposer.is_idle()) return {};
  wake_at(id, active.late_at);
  return ask_others(active, {.ask = Ask::read}, 0, std::exchange(active.spared, 0));
}

/// Sends one message to `owners`. An owner to which nothing can be sent counts as refusing.
Applies::Orders Applies::ask_others(Active& active, const Orders& orders, std::size_t page,
                                    transition::Places owners) {
  const transition::Places not_asked = send(active, orders, page, owners);
  active.full.on_absent(not_asked);
  active.awaited |= owners & ~not_asked;
  for (std::uint8_t place = 0; place < active.owners.count; ++place) {
    if ((not_asked >> place & 1) == 0) continue;
    if (auto next = active.proposer.on_refused(place); next.ask != Ask::nothing) return next;
  }
  return {};
}

/// Returns the owners to which the message could not be sent.
transition::Places Applies::send(Active& active, const Orders& orders, std::size_t page,
                                 transition::Places owners) {
  std::array<Target, places_most> all;
  std::size_t count = 0;
  for (std::uint8_t place = 0; place < active.owners.count; ++place) {
    if ((owners >> place & 1) == 0) continue;
    all[count++] = {
        .node = active.owners.nodes[place],
        .tag = make_tag({.operation = active.orders[page], .kind = Kind::apply, .owner = place})};
  }
  if (count == 0) return 0;
  const std::span<const Target> targets(all.data(), count);
  const auto scope = scope_of(active);
  const BytesView key = orders.pages.empty() ? active.key : orders.pages[page].key;
  std::uint32_t not_sent = 0;
  if (orders.ask == Ask::read || orders.ask == Ask::fetch) {
    const wire::ReplicaRead read{
        .scope = scope, .key = key, .digest_only = orders.ask == Ask::read};
    not_sent = parts_.outbox.send(targets, read, active.late_at);
  } else if (orders.ask == Ask::prepare) {
    not_sent =
        parts_.outbox.send(targets, prepare_of(scope, key, orders, active.full), active.late_at);
  } else {
    not_sent = parts_.outbox.send_change(targets, write_of(scope, key, orders, page, active.full),
                                         active.late_at);
  }
  transition::Places out = 0;
  for (std::size_t i = 0; i < count; ++i) out |= (not_sent >> i & 1) << split(all[i].tag).owner;
  return out;
}

/// Lets this node's own copy answer the Proposer's request. If the answer depends on data that is
/// not durable yet, the Proposer gets the answer later, from on_local_durable().
Applies::Orders Applies::ask_self(Active& active, const Orders& orders, std::size_t page) {
  const std::uint8_t self = active.owners.self;
  const Tag tag = make_tag({.operation = active.orders[page], .kind = Kind::apply, .owner = self});
  const auto scope = scope_of(active);
  const BytesView key = orders.pages.empty() ? active.key : orders.pages[page].key;
  registers::Proposer& proposer = active.proposer;
  const auto await_disk = [&] {
    active.awaited |= 1U << self;
    return Orders{};
  };
  if (orders.ask == Ask::read && active.copy == Active::Copy::durable) {
    return proposer.on_read(self, active.own_digest);
  }
  if (orders.ask == Ask::read || orders.ask == Ask::fetch) {
    const auto read = parts_.local.read(scope, key, Durability::commit, tag);
    if (!read) return proposer.on_refused(self);
    if (orders.ask == Ask::fetch) return proposer.on_page(self, page, read->record);
    active.own_digest = read->digest;
    return read->is_durable ? proposer.on_read(self, read->digest) : await_disk();
  }
  if (orders.ask == Ask::prepare) {
    auto promised = parts_.local.promise(prepare_of(scope, key, orders, active.full), tag);
    if (!promised) {
      active.full.on_error(self, promised.error());
      active.note_refusal(promised.error().code);
    }
    if (!promised || !promised->is_granted) {
      return proposer.on_refused(self, {.counter = promised ? promised->promised : 0});
    }
    active.own_record = std::move(promised->record);
    return promised->is_durable ? proposer.on_promise(self, active.own_record) : await_disk();
  }
  const auto accepted = parts_.local.accept(write_of(scope, key, orders, page, active.full), tag);
  if (!accepted) {
    active.full.on_error(self, accepted.error());
    active.last_error = accepted.error().message;
    active.note_refusal(accepted.error().code);
    return proposer.on_refused(self);
  }
  if (orders.ask == Ask::accept) proposer.on_kept();
  if (!accepted->is_durable) return await_disk();
  return orders.ask == Ask::store ? proposer.on_stored(self, page) : proposer.on_accepted(self);
}

/// Returns the state of the register that this answer is about, or null if it came too late.
Applies::Active* Applies::find(const TagParts& tag, NodeId from) {
  const Order* order = orders_.find(tag.operation);
  if (order == nullptr) return nullptr;
  Active* active = actives_.find(order->active);
  const bool is_awaited = active != nullptr && tag.owner < active->owners.count &&
                          active->owners.nodes[tag.owner] == from;
  return is_awaited ? active : nullptr;
}

void Applies::on_promise(const TagParts& tag, NodeId from, const wire::RegisterPrepareReply& reply,
                         const Now& now) {
  Active* active = find(tag, from);
  if (active == nullptr || active->asked != Ask::prepare) return;
  active->note_answer(tag.owner, now.time);
  const std::uint64_t id = orders_.find(tag.operation)->active;
  follow(id,
         reply.is_granted ? active->proposer.on_promise(tag.owner, reply.record)
                          : active->proposer.on_refused(
                                tag.owner, {.configuration = {}, .counter = reply.promised}),
         now);
}

void Applies::on_read(const TagParts& tag, NodeId from, const wire::ReplicaReadReply& reply,
                      const Now& now) {
  Active* active = find(tag, from);
  if (active == nullptr) return;
  active->note_answer(tag.owner, now.time);
  const Order order = *orders_.find(tag.operation);
  follow(order.active,
         active->asked == Ask::fetch ? active->proposer.on_page(tag.owner, order.page, reply.record)
                                     : active->proposer.on_read(tag.owner, reply.digest),
         now);
}

void Applies::on_accepted(const TagParts& tag, NodeId from, const Now& now) {
  Active* active = find(tag, from);
  if (active == nullptr) return;
  active->note_answer(tag.owner, now.time);
  const Order order = *orders_.find(tag.operation);
  follow(order.active,
         active->asked == Ask::store ? active->proposer.on_stored(tag.owner, order.page)
                                     : active->proposer.on_accepted(tag.owner),
         now);
}

void Applies::on_local_durable(const TagParts& tag, const Now& now) {
  Active* active = find(tag, parts_.self);
  if (active == nullptr || active->asked == Ask::fetch) return;
  if (active->asked == Ask::read)
    return on_read(tag, parts_.self, {.digest = active->own_digest}, now);
  if (active->asked != Ask::prepare) return on_accepted(tag, parts_.self, now);
  on_promise(tag, parts_.self, {.is_granted = true, .record = active->own_record}, now);
}

void Applies::on_error(const TagParts& tag, NodeId from, const Error& error, const Now& now) {
  Active* active = find(tag, from);
  if (active == nullptr) return;
  active->last_error = error.message;
  active->note_refusal(error.code);
  active->full.on_error(tag.owner, error);
  active->note_answer(tag.owner, now.time);
  if (error.code == ErrorCode::stale_configuration && error.generation == 0) {
    parts_.outbox.seek_epoch(from, error.epoch);
  }
  // The owner may have refused because it has seen a newer purge than this request has. The error
  // then holds that purge's generation, which the retry must use. Remember it: if this node cannot
  // read its own copy, it has no other way to learn the generation.
  if (error.code == ErrorCode::stale_configuration) {
    active->heard = std::max(active->heard, Generation{error.generation});
  }
  const std::uint64_t id = orders_.find(tag.operation)->active;
  follow(id, active->proposer.on_refused(tag.owner), now);
}

void Applies::on_peer_lost(NodeId peer, const Carried& carried, const Now& now) {
  std::vector<TagParts> lost;
  orders_.for_each([&](std::uint64_t order) {
    const Active& active = *actives_.find(orders_.find(order)->active);
    if (!carried(active.partition)) return;
    for (std::uint8_t place = 0; place < active.owners.count; ++place) {
      if ((active.spared >> place & 1) != 0) continue;
      if (active.owners.nodes[place] == peer) lost.push_back({.operation = order, .owner = place});
    }
  });
  for (const TagParts& tag : lost) {
    on_error(tag, peer, {.code = ErrorCode::closed, .message = "the connection was lost"}, now);
  }
}

void Applies::on_peer_silent(NodeId peer, const Carried& carried, const Now& now) {
  std::vector<std::uint64_t> stuck;
  actives_.for_each([&](std::uint64_t id) {
    Active& active = *actives_.find(id);
    if (active.proposer.is_idle() || !carried(active.partition)) return;
    for (std::uint8_t place = 0; place < active.owners.count; ++place) {
      if (active.owners.nodes[place] == peer) active.silent |= 1U << place;
    }
    if (active.is_refused) stuck.push_back(id);
  });
  for (const std::uint64_t id : stuck) follow(id, {}, now);
}

void Applies::on_deadline(std::uint64_t id, const Now& now) {
  Active* active = actives_.find(id);
  if (active == nullptr) return;
  const auto is_over = [&](const Waiting& call) { return call.deadline <= now.time; };
  if (std::ranges::none_of(active->calls, is_over)) return;
  active->note_silence(now.time);
  std::vector<Waiting> expired;
  std::erase_if(active->calls, [&](const Waiting& call) {
    if (!is_over(call)) return false;
    expired.push_back(call);
    return true;
  });
  for (const Waiting& call : expired) {
    const bool may_have_run = active->proposer.drop(call.request);
    if (may_have_run) ++parts_.counters.unknown;
    std::string why = active->asked == Ask::nothing
                          ? "another partition key of a transaction has not answered in time"
                          : "too few owners have answered in time";
    if (!active->last_error.empty()) why += "; the last error was: " + active->last_error;
    end(call, {.code = may_have_run ? ErrorCode::unknown_outcome : ErrorCode::unavailable,
               .message = std::move(why),
               .retry_after_ms = unavailable_retry_ms});
  }
  if (active->calls.empty() && (active->is_guest || active->proposer.calls().is_finished())) {
    return release(id, *active);
  }
  go_on(id, *active, now);
}

void Applies::on_late(std::uint64_t id, const Now& now) {
  Active* active = actives_.find(id);
  if (active == nullptr || active->asked == Ask::nothing) return;
  if (active->spared != 0 && now.time >= active->hedge_at) {
    ++parts_.counters.hedges;
    return follow(id, ask_spared(id, *active), now);
  }
  if (now.time < active->late_at) return;
  active->note_silence(now.time);
  if (active->asked == Ask::rest) {
    active->asked = Ask::nothing;
    return begin(id, *active, now);
  }
  active->full.on_absent(active->awaited);
  follow(id, active->proposer.give_up(), now);
}

void Applies::on_ring(const Now& now) {
  std::vector<std::uint64_t> moved;
  actives_.for_each([&](std::uint64_t id) {
    const Active& active = *actives_.find(id);
    const auto placement = parts_.outbox.placement(active.partition, false, true);
    if (placement.configuration != active.configuration) moved.push_back(id);
  });
  for (const std::uint64_t id : moved) {
    Active* active = actives_.find(id);
    if (active != nullptr) follow(id, active->proposer.give_up(), now);
  }
}

/// Pauses before the next Paxos round, because the last one did not get enough votes.
void Applies::rest(std::uint64_t id, Active& active, const Now& now) {
  if (active.full.are_needed(active.proposer)) return meet_full_disks(id, active, now);
  ++parts_.counters.rounds_lost;
  if (++active.rounds_lost > limits::transaction_cleanup_rounds && active.calls.empty()) {
    return release(id, active);
  }
  pause(id, active, now.time + pause_after(active.rounds_lost, parts_.options.run, active.key));
}

/// Pauses instead of asking for promises, if a rival has lost a round and now has this node's
/// promise. If it were outbid again, a rival with slow links would never get from its promises to
/// its proposal. Returns false if there is no such rival, or if it has had its time.
bool Applies::yield(std::uint64_t id, Active& active, const Now& now) {
  const auto leader = active.proposer.leader();
  if (!leader || names_.is_own(*leader)) return false;
  // A rival that is known to be slow gets no turn, and passes its calls on instead.
  if (active.slow != 0 && !active.is_self_slow()) return false;
  if (!active.yields_since) active.yields_since = now.time;
  const Duration waited = now.time - *active.yields_since;
  const Instant until = now.time + std::max<Duration>(limits::register_yield_pause, waited / 8);
  // Wait for at most half of the time that a call has. Otherwise a dead rival would outlast each
  // call with a short deadline.
  const auto is_urgent = [&](const Waiting& call) { return until + waited >= call.deadline; };
  if (waited >= limits::register_yield_most || std::ranges::any_of(active.calls, is_urgent)) {
    return false;
  }
  active.proposer.withdraw();
  pause(id, active, until);
  return true;
}

void Applies::pause(std::uint64_t id, Active& active, Instant until) {
  forget_orders(active);
  active.asked = Ask::rest;
  active.late_at = until;
  wake_at(id, until);
}

void Applies::wake_at(std::uint64_t id, Instant time) {
  parts_.timers.add(time,
                    make_tag({.operation = id, .kind = Kind::apply, .purpose = Purpose::hedge}));
}

/// Ends the guests' calls that are left. They need more than a read, and that would disturb the
/// register's usual coordinator.
void Applies::dismiss(std::uint64_t id, Active& active) {
  for (const Waiting& call : std::exchange(active.calls, {})) {
    --calls_;
    parts_.outbox.fail(*call.client, {.code = ErrorCode::not_owner,
                                      .message = "the first owner must serve this read"});
  }
  release(id, active);
}

void Applies::retire_name_in_doubt(const Active& active) {
  if (active.proposer.is_in_doubt()) names_.retire(active.key);
}

/// Repeats a round that owners with full disks have refused, this time without the calls that add
/// data. If they refuse that as well, all calls fail at once.
void Applies::meet_full_disks(std::uint64_t id, Active& active, const Now& now) {
  wary_until_ = now.time + std::chrono::milliseconds(full_disk_retry_ms);
  if (!active.full.uses_reserve()) {
    active.full.use_reserve(true);
    if (active.calls.empty()) active.proposer.resume_tidying();
    forget_orders(active);
    active.asked = Ask::nothing;
    return begin(id, active, now);
  }
  for (const Waiting& call : std::exchange(active.calls, {})) {
    const bool may_have_run = active.proposer.drop(call.request);
    if (may_have_run) ++parts_.counters.unknown;
    end(call, {.code = may_have_run ? ErrorCode::unknown_outcome : ErrorCode::read_only,
               .message = active.full.refusal().message,
               .retry_after_ms = full_disk_retry_ms});
  }
  release(id, active);
}

void Applies::answer(Active& active, Answer answer, const Now& now) {
  const auto found = std::ranges::find(active.calls, answer.request, &Waiting::request);
  if (found == active.calls.end()) return;
  Waiting call = std::move(*found);
  active.calls.erase(found);
  if (!answer.result && answer.result.error().code == ErrorCode::read_only) {
    answer.result.error().retry_after_ms = full_disk_retry_ms;
  }
  if (!answer.result) return end(call, answer.result.error());
  --(call.client ? calls_ : repairs_);
  if (!call.client) return;
  const bool has_time = now.time + limits::register_watch_margin < call.deadline;
  if (answer.revision < call.until_revision && has_time) {
    return watches_.add(active.key,
                        {.client = *call.client,
                         .partition = active.partition,
                         .until_revision = call.until_revision,
                         .function = call.function,
                         .arguments = std::move(call.arguments),
                         .deadline = call.deadline},
                        now.time);
  }
  const Answering answering(parts_, call.waits);
  parts_.outbox.reply(*call.client,
                      wire::ApplyReply{.revision = answer.revision, .result = *answer.result});
}

void Applies::end(const Waiting& call, const Error& error) {
  --(call.client ? calls_ : repairs_);
  const Answering answering(parts_, call.waits);
  if (call.client) refuse(*call.client, error);
}

void Applies::forget_orders(Active& active) {
  for (const std::uint64_t order : active.orders) orders_.release(order);
  active.orders.clear();
  active.spared = 0;
}

void Applies::refuse(ClientHandle client, const Error& error) {
  ++parts_.counters.failed;
  parts_.outbox.fail(client, error);
}

void Applies::release(std::uint64_t id, Active& active) {
  forget_orders(active);
  borrowed_bytes_ -= active.borrowed_bytes;
  retire_name_in_doubt(active);
  (active.is_guest ? guests_by_key_ : by_key_).erase(active.key);
  actives_.release(id);
}

wire::ReplicaScope Applies::scope_of(const Active& active) const {
  return {.partition = active.partition,
          .configuration = active.configuration,
          .generation = active.generation};
}

}  // namespace coterie::coordinator
