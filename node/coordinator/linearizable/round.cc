#include "node/coordinator/linearizable/round.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/limits.h"
#include "base/wire/stretched.h"

namespace coterie::coordinator {
namespace {

wire::RegisterPrepare prepare_of(const wire::ReplicaScope& scope, BytesView key,
                                 const registers::Orders& orders, const FullOwners& full,
                                 const FlushState& flush) {
  return {.scope = scope,
          .key = key,
          .attempt = {orders.ballot.counter, orders.ballot.coordinator},
          .uses_reserve = full.uses_reserve(),
          .flush_step = flush.step};
}

wire::ReplicaWrite write_of(const wire::ReplicaScope& scope, BytesView key,
                            const registers::Orders& orders, std::size_t page,
                            const FullOwners& full, const FlushState& flush) {
  return {.scope = scope,
          .key = key,
          .record = orders.pages.empty() ? orders.record : orders.pages[page].record,
          .uses_reserve = full.uses_reserve(),
          .flush_step = flush.step};
}

}  // namespace

void Round::find_owners(unsigned rounds_lost) {
  const Placement placement = parts_.outbox.placement(subject_.partition, false, true);
  owners_ = owners_of(placement, parts_.self);
  scope_.partition = subject_.partition;
  scope_.configuration = placement.configuration;
  flush_ = parts_.outbox.flush_state(subject_.bucket);
  silent_ = unlikely_ = slow_ = 0;
  for (std::size_t place = 0; place < placement.owners.size(); ++place) {
    if (placement.owners[place].reach >= Reach::silent) silent_ |= 1U << place;
    if (placement.owners[place].reach != Reach::good) unlikely_ |= 1U << place;
    if (placement.owners[place].is_slow) slow_ |= 1U << place;
  }
  // After a refusal, a new round is quicker than the vote of a slow owner. But a damaged copy
  // refuses each round in the same way, so this holds only for the first rounds.
  waits_for_slow_ = rounds_lost >= 3 || is_self_slow();
}

Result<Bytes> Round::read_own_copy() {
  auto local = parts_.local.read(
      {.partition = scope_.partition, .configuration = scope_.configuration, .generation = {}},
      subject_.key, Durability::commit, Tag{});
  scope_.generation = local ? local->generation : std::max(scope_.generation, heard_);
  copy_ = Copy::unreadable;
  if (!local) return std::unexpected(std::move(local.error()));
  copy_ = local->is_durable ? Copy::durable : Copy::unsynced;
  own_.digest = local->digest;
  return std::move(local->record);
}

Round::Orders Round::ask(const Orders& orders, Instant now) {
  stop();
  asked_ = orders.ask;
  is_refused_ = false;
  full_.on_asked();
  asked_at_ = now;
  // Start the timeout when the request is sent. `now` was read before the calls ran, so after a
  // slow call the round would time out at once.
  const Instant sent = parts_.options.running_now ? parts_.options.running_now() : now;
  late_at_ = sent + stretched(limits::register_patience);
  hedge_at_ = std::min(sent + shared_.partners.patience(), late_at_);
  const bool is_vote = orders.ask == Ask::prepare || orders.ask == Ask::accept;
  if (is_vote && has_slow_owner() && !is_self_slow()) busy_.begin(orders, sent);
  const bool may_spare =
      orders.ask == Ask::read && copy_ != Copy::unreadable && !shared_.partners.is_race();
  spared_ = may_spare ? shared_.partners.spare(owners_, unlikely_, proposer_.quorum()) : 0;
  wake_at(spared_ == 0 ? late_at_ : hedge_at_);
  for (std::size_t page = 0; page < std::max<std::size_t>(orders.pages.size(), 1); ++page) {
    const auto message = shared_.messages.take(parts_.options.operations);
    if (!message) return proposer_.give_up();
    *shared_.messages.find(*message) = {.driver = subject_.driver, .page = page};
    messages_.push_back(*message);
    if (orders.ask == Ask::accept) parts_.owner_times.on_proposed(*message, now);
    awaited_ = 0;
    const Places others = ((1U << owners_.count) - 1) & ~(1U << owners_.self);
    auto next = ask_others(orders, page, others & ~spared_);
    if (next.ask != Ask::nothing) return next;
    // A read that could not be sent goes to the spared owners at once.
    if (spared_ != 0 && (awaited_ | spared_) != others) {
      next = ask_spared();
    }
    if (next.ask == Ask::nothing) next = ask_self(orders, page);
    if (next.ask != Ask::nothing || proposer_.is_idle()) return next;
  }
  return {};
}

Round::Orders Round::ask_spared() {
  if (spared_ == 0 || proposer_.is_idle()) return {};
  wake_at(late_at_);
  return ask_others({.ask = Ask::read}, 0, std::exchange(spared_, 0));
}

Round::Orders Round::ask_busy(Instant now) {
  const Places busy = busy_.take(now);
  const Places self = 1U << owners_.self;
  Orders next = ask_others(busy_.orders(), 0, busy & ~self);
  if (next.ask != Ask::nothing || (busy & self) == 0) return next;
  return ask_self(busy_.orders(), 0);
}

/// Sends one message to `owners`. An owner to which nothing can be sent counts as refusing.
Round::Orders Round::ask_others(const Orders& orders, std::size_t page, Places owners) {
  const Places not_asked = send(orders, page, owners);
  full_.on_absent(not_asked);
  awaited_ |= owners & ~not_asked;
  for (const std::uint8_t place : EachPlace(not_asked)) {
    if (auto next = proposer_.on_refused(place); next.ask != Ask::nothing) return next;
  }
  return {};
}

/// Returns the owners to which the message could not be sent.
Places Round::send(const Orders& orders, std::size_t page, Places owners) {
  std::array<Target, places_most> all;
  std::size_t size = 0;
  for (const std::uint8_t place : EachPlace(owners & owners_.without_fallbacks())) {
    all[size++] = {
        .node = owners_.nodes[place],
        .tag = make_tag({.operation = messages_[page], .kind = Kind::apply, .owner = place})};
  }
  if (size == 0) return 0;
  const std::span<const Target> targets(all.data(), size);
  const BytesView key = orders.pages.empty() ? subject_.key : orders.pages[page].key;
  std::uint32_t not_sent = 0;
  if (orders.ask == Ask::read || orders.ask == Ask::fetch) {
    const wire::ReplicaRead read{.scope = scope_,
                                 .key = key,
                                 .digest_only = orders.ask == Ask::read,
                                 .flush_step = flush_.step};
    not_sent = parts_.outbox.send(targets, read, late_at_);
  } else if (orders.ask == Ask::prepare) {
    not_sent =
        parts_.outbox.send(targets, prepare_of(scope_, key, orders, full_, flush_), late_at_);
  } else {
    not_sent = parts_.outbox.send_change(
        targets, write_of(scope_, key, orders, page, full_, flush_), late_at_);
  }
  Places out = 0;
  for (std::size_t i = 0; i < size; ++i) out |= (not_sent >> i & 1) << split(all[i].tag).owner;
  return out;
}

/// Lets this node's own copy answer the Proposer's request. If the answer depends on data that is
/// not durable yet, the Proposer gets the answer later, with the reply Durable.
Round::Orders Round::ask_self(const Orders& orders, std::size_t page) {
  const std::uint8_t self = owners_.self;
  const Tag tag = make_tag({.operation = messages_[page], .kind = Kind::apply, .owner = self});
  const BytesView key = orders.pages.empty() ? subject_.key : orders.pages[page].key;
  const auto await_disk = [&] {
    awaited_ |= 1U << self;
    return Orders{};
  };
  if (orders.ask == Ask::read && copy_ == Copy::durable) {
    return proposer_.on_read(self, own_.digest);
  }
  if (orders.ask == Ask::read || orders.ask == Ask::fetch) {
    const auto read = parts_.local.read(scope_, key, Durability::commit, tag);
    if (!read) return proposer_.on_refused(self);
    if (orders.ask == Ask::fetch) return proposer_.on_page(self, page, read->record);
    own_.digest = read->digest;
    return read->is_durable ? proposer_.on_read(self, read->digest) : await_disk();
  }
  if (orders.ask == Ask::prepare) {
    auto promised = parts_.local.promise(prepare_of(scope_, key, orders, full_, flush_), tag);
    if (!promised) return refuse(self, promised.error());
    if (!promised->is_granted) return proposer_.on_refused(self, {.counter = promised->promised});
    own_.record = std::move(promised->record);
    return promised->is_durable ? proposer_.on_promise(self, own_.record) : await_disk();
  }
  const auto accepted =
      parts_.local.accept(write_of(scope_, key, orders, page, full_, flush_), tag);
  if (!accepted) {
    note_error(accepted.error());
    return refuse(self, accepted.error());
  }
  if (orders.ask == Ask::accept) proposer_.on_kept();
  return accepted->is_durable ? count(self, page, wire::ReplicaWriteReply{}) : await_disk();
}

std::optional<Round::Orders> Round::count(std::uint8_t place, std::size_t,
                                          const wire::RegisterPrepareReply& reply) {
  if (asked_ != Ask::prepare) return std::nullopt;
  if (reply.is_granted) return proposer_.on_promise(place, reply.record);
  return proposer_.on_refused(place, {.configuration = {}, .counter = reply.promised});
}

std::optional<Round::Orders> Round::count(std::uint8_t place, std::size_t page, Durable) {
  if (asked_ == Ask::fetch) return std::nullopt;
  if (asked_ == Ask::read) return proposer_.on_read(place, own_.digest);
  if (asked_ == Ask::prepare) return proposer_.on_promise(place, own_.record);
  return count(place, page, wire::ReplicaWriteReply{});
}

Round::Orders Round::count(std::uint8_t place, std::size_t page,
                           const wire::ReplicaReadReply& reply) {
  return asked_ == Ask::fetch ? proposer_.on_page(place, page, reply.record)
                              : proposer_.on_read(place, reply.digest);
}

Round::Orders Round::count(std::uint8_t place, std::size_t page, const wire::ReplicaWriteReply&) {
  return asked_ == Ask::store ? proposer_.on_stored(place, page) : proposer_.on_accepted(place);
}

Round::Orders Round::count(std::uint8_t place, std::size_t, const Error& error) {
  note_error(error);
  if (error.code == ErrorCode::stale_configuration) {
    if (error.generation == 0) parts_.outbox.seek_epoch(owners_.nodes[place], error.epoch);
    // The owner may have refused because it has seen a newer purge than this request has. The error
    // then holds that purge's generation, which the retry must use. Remember it: if this node
    // cannot read its own copy, it has no other way to learn the generation.
    heard_ = std::max(heard_, Generation{error.generation});
  }
  return refuse(place, error);
}

Round::Orders Round::refuse(std::uint8_t place, const Error& error) {
  if (busy_.defers(place, error)) {
    wake_at(busy_.due());
    return {};
  }
  is_refused_ = true;
  full_.on_error(place, error);
  const bool passes = error.code == ErrorCode::outbid || error.code == ErrorCode::overloaded;
  if (passes && !waits_for_slow_) silent_ |= slow_;
  return proposer_.on_refused(place);
}

Round::Orders Round::after_refusal() {
  if (auto next = ask_spared(); next.ask != Ask::nothing) return next;
  for (std::uint8_t place = 0; place < owners_.count; ++place) {
    if (((silent_ & awaited_) >> place & 1) == 0) continue;
    awaited_ &= ~(1U << place);
    full_.on_absent(1U << place);
    if (auto next = proposer_.on_refused(place); next.ask != Ask::nothing) return next;
  }
  return {};
}

void Round::on_silent(NodeId peer) {
  for (std::uint8_t place = 0; place < owners_.count; ++place) {
    if (owners_.nodes[place] == peer) silent_ |= 1U << place;
  }
}

Round::Orders Round::time_out() {
  full_.on_absent(awaited_);
  return proposer_.give_up();
}

void Round::finish(Instant now) {
  if (asked_ == Ask::read) shared_.partners.note_time(now - asked_at_);
  if (asked_ == Ask::read && spared_ == 0) shared_.partners.note_race(owners_, awaited_);
  full_.use_reserve(false);
  stop();
}

void Round::pause(Instant until) {
  stop();
  asked_ = Ask::rest;
  late_at_ = until;
  wake_at(until);
}

void Round::stop() {
  for (const std::uint64_t message : messages_) shared_.messages.release(message);
  messages_.clear();
  spared_ = 0;
  busy_.end();
  asked_ = Ask::nothing;
}

void Round::wake_at(Instant time) {
  const TagParts tag{.operation = subject_.driver, .kind = Kind::apply, .purpose = Purpose::hedge};
  parts_.timers.add(time, make_tag(tag));
}

}  // namespace coterie::coordinator
