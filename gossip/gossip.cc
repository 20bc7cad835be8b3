#include "gossip/gossip.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/limits.h"
#include "gossip/core.h"
#include "gossip/packet.h"
#include "gossip/parts.h"
#include "gossip/refusals.h"

namespace coterie::gossip {

namespace {

Core make_core(Instant now, Gossip::Options options, const PacketSeal& seal, Random random) {
  check(options.meta.size() <= limits::gossip_meta_bytes, "our own meta is within its limit");
  check(options.incarnation < incarnation_end / 2, "our own incarnation is within its limit");
  check(!options.address.host.empty() && options.address.host.size() <= limits::address_host_bytes,
        "our own address is one");
  Core core{.settings = options.settings,
            .seal = seal,
            .random = random,
            .self_id = options.id,
            .instance = 0,
            .cluster = options.cluster,
            .epoch = options.epoch,
            .health = LocalHealth(options.settings.local_health_most)};
  core.instance = core.random.next();
  core.clocks.set_error_most(core.settings.clock_error_most);
  core.table.add({.id = options.id,
                  .address = std::move(options.address),
                  .incarnation = options.incarnation,
                  .state = MemberState::alive,
                  .meta = std::move(options.meta),
                  .epoch = options.epoch,
                  .since = now});
  return core;
}

void note_epoch(Instant now, const EpochMark& theirs, const EpochMark& ours, Member& member) {
  if (theirs == ours || theirs != member.epoch) member.epoch_differs_since.reset();
  if (theirs != ours && !member.epoch_differs_since) member.epoch_differs_since = now;
  member.epoch_differed = now - member.epoch_differs_since.value_or(now);
  member.epoch = theirs;
}

std::uint64_t since_1970(WallTime wall) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(0, wall.time_since_epoch().count()));
}

ClockAgreed agreed_at(Instant now, Duration base) {
  const auto time = std::chrono::floor<std::chrono::milliseconds>(base + now.time_since_epoch());
  return {.wall_ms = since_1970(WallTime(time))};
}

std::optional<std::uint64_t> agreed_ms_in(const std::vector<Message>& messages) {
  for (const Message& message : messages) {
    if (const auto* agreed = std::get_if<ClockAgreed>(&message)) return agreed->wall_ms;
  }
  return std::nullopt;
}

/// The requests from one packet that this node will answer: at most one of each kind. Otherwise an
/// attacker could pack many requests into a small packet and make this node send large amounts of
/// data.
struct Asked {
  std::optional<Ping> ping;
  std::optional<PingRequest> request;
};

/// Returns the address of the node that sent a member table. The sender's own entry comes first.
Address address_in(const Envelope& exchange) {
  const auto entries = decode_table(exchange.body);
  return entries ? entries->front().member.address : Address{};
}

/// How many messages with a different cluster name or key must arrive, from all senders combined,
/// before this node reports them. A smaller number could just be corrupted packets.
constexpr std::uint64_t strangers_told = 10;
constexpr auto double_pause = std::chrono::seconds(1);

/// Pings over UDP get this long to bring an agreed time, before they are sent over TCP, too.
constexpr Duration stream_ping_interval = std::chrono::milliseconds(500);
constexpr std::size_t stream_pings_most = 8;

/// Makes a packet without rumours, so that it changes no member's state.
Bytes bare_packet(const Core& core, const Header& header, const std::vector<Message>& messages) {
  EnvelopeWriter packet(EnvelopeKind::packet, header, core.seal, limits::gossip_packet_bytes);
  for (const Message& message : messages) packet.add(encode_message(message));
  return packet.finish();
}

struct BarePacket {
  NodeId sender;
  std::vector<Message> messages;  // never empty
};

std::optional<BarePacket> open_bare_packet(const Core& core, BytesView bytes) {
  if (bytes.size() > limits::gossip_packet_bytes) return std::nullopt;
  const auto envelope = open_envelope(bytes, core.cluster, core.seal);
  if (!envelope || envelope->kind != EnvelopeKind::packet) return std::nullopt;
  auto messages = decode_messages(envelope->body);
  if (!messages || messages->empty()) return std::nullopt;
  return BarePacket{.sender = envelope->header.sender, .messages = *std::move(messages)};
}

}  // namespace

Gossip::Parts::Parts(Instant now, Options options, const PacketSeal& seal, Random seeded)
    : core(make_core(now, std::move(options), seal, seeded)),
      claims(core),
      sender(core),
      detector(now, core, claims, sender),
      joiner(now, core),
      next_gossip(now + Duration(core.random.below(
                            static_cast<std::uint64_t>(core.settings.gossip_interval.count())))),
      next_reconnect(now + core.settings.reconnect_interval) {}

/// Detects stalls; every public method calls this first. A call that comes long after the requested
/// wake-up time (Outbox::wake) means that this process was stalled. Replies may then be waiting
/// unread, so pending probes are cancelled and suspected nodes get more time.
void Gossip::Parts::enter(Instant now) {
  if (promised == Instant::max() || now - promised <= core.settings.stall_slack) return;
  ++core.counters.stalls;
  core.health.add(1);
  claims.forgive(now, now - promised);
  detector.start_over(now);
  next_gossip = std::max(next_gossip, now);
  promised = now;
}

void Gossip::Parts::finish(Instant now, Outbox& out) {
  detector.ask_newcomers(now, out);
  const Instant next = std::min({detector.next_due(), claims.next_deadline(), joiner.next_due(),
                                 next_gossip, next_reconnect});
  promised = std::max(next, now);
  out.wake = promised;
}

void Gossip::Parts::gossip_tick(Instant now, Outbox& out) {
  next_gossip = now + core.settings.gossip_interval;
  if (!core.leaving) detector.ask_suspects(now, out);
  if (core.rumours.empty()) return;
  const auto may_read = [&](const Member& member) {
    if (member.id == core.self_id) return false;
    return is_living(member) || (member.state == MemberState::dead &&
                                 now - member.since < core.settings.gossip_to_the_dead);
  };
  const auto send_to_some = [&](const auto& is_wanted) {
    for (const Member* reader :
         core.table.pick(core.random, core.settings.gossip_fanout, is_wanted))
      sender.send_rumours(*reader, out);
  };
  // Tell this site first. During a cut, most packets to random members would get lost.
  if (!core.neighbours.empty()) {
    send_to_some([&](const Member& member) {
      return may_read(member) && std::ranges::binary_search(core.neighbours, member.id);
    });
  }
  send_to_some(may_read);
}

void Gossip::Parts::reconnect_tick(Instant now, Outbox& out) {
  next_reconnect = now + core.settings.reconnect_interval;
  claims.forget(now, out);
  detector.ask_a_dead(now, out);
}

void Gossip::Parts::start_exchanges(Instant now, Outbox& out) {
  const auto partners = joiner.due(now);
  if (core.leaving) return;
  for (const Address& to : partners) {
    ++core.counters.exchanges_out;
    out.exchanges.push_back(
        {.to = to, .request = sender.table(now, EnvelopeKind::exchange_request)});
  }
}

Gossip::Gossip(Instant now, Options options, const PacketSeal& seal, Random random)
    : parts_(std::make_unique<Parts>(now, std::move(options), seal, random)) {}

Gossip::~Gossip() = default;

void Gossip::join(Instant now, const std::vector<Address>& seeds, Outbox& out) {
  parts_->enter(now);
  parts_->joiner.add_seeds(now, seeds);
  parts_->start_exchanges(now, out);
  parts_->finish(now, out);
}

void Gossip::refresh(Instant now, Outbox& out) {
  parts_->enter(now);
  parts_->joiner.advance_push_pull(now);
  parts_->start_exchanges(now, out);
  parts_->finish(now, out);
}

void Gossip::leave(Instant now, Outbox& out) {
  parts_->enter(now);
  Core& core = parts_->core;
  if (!core.leaving) {
    core.leaving = true;
    core.table.set_state(core.self(), MemberState::left, now);
    parts_->claims.announce_self();
    parts_->gossip_tick(now, out);
  }
  parts_->finish(now, out);
}

bool Gossip::may_stop() const {
  const Core& core = parts_->core;
  return core.leaving && (core.table.living() == 0 || !core.rumours.contains(core.self_id));
}

void Gossip::on_timer(Instant now, Outbox& out) {
  parts_->enter(now);
  // Run the failure detector first, because it may confirm a suspicion. The more nodes suspect a
  // peer, the sooner give_up() declares that peer dead.
  parts_->detector.on_timer(now, out);
  parts_->claims.give_up(now, out);
  if (parts_->next_gossip <= now) parts_->gossip_tick(now, out);
  if (parts_->next_reconnect <= now) parts_->reconnect_tick(now, out);
  parts_->start_exchanges(now, out);
  parts_->finish(now, out);
}

void Gossip::on_stream_failed(Instant now, const Address& to, Outbox& out) {
  parts_->enter(now);
  ++parts_->core.counters.exchanges_failed;
  parts_->joiner.on_failed(now, to);
  parts_->finish(now, out);
}

void Gossip::set_local_meta(Instant now, Bytes meta, Outbox& out) {
  check(meta.size() <= limits::gossip_meta_bytes, "our own meta is within its limit");
  parts_->enter(now);
  Member& self = parts_->core.self();
  if (self.meta != meta && !parts_->core.leaving) {
    self.meta = std::move(meta);
    ++self.incarnation;
    parts_->claims.announce_self();
    // Clients may use a node as soon as it has started, so its peers must not hear of that later.
    parts_->gossip_tick(now, out);
  }
  parts_->finish(now, out);
}

void Gossip::set_epoch(const EpochMark& epoch) {
  Core& core = parts_->core;
  if (epoch == core.epoch) return;
  core.epoch = epoch;
  core.self().epoch = epoch;
  const auto readers =
      core.table.pick(core.random, core.settings.epoch_fanout, [&](const Member& member) {
        return is_living(member) && member.id != core.self_id && member.epoch != epoch;
      });
  for (const Member* reader : readers) core.newcomers.push_back(reader->id);
}

void Gossip::set_neighbours(std::vector<NodeId> neighbours) {
  std::ranges::sort(neighbours);
  parts_->core.neighbours = std::move(neighbours);
}

void Gossip::set_settings(const Settings& settings) {
  Core& core = parts_->core;
  core.settings = settings;
  core.health = LocalHealth(settings.local_health_most);
  core.clocks.set_error_most(settings.clock_error_most);
}

void Gossip::set_cluster_id(std::uint64_t id_hash) {
  parts_->core.cluster.id_hash = id_hash;
}

const Member& Gossip::self() const {
  return parts_->core.self();
}

const Member* Gossip::find(const NodeId& id) const {
  return parts_->core.table.find(id);
}

std::vector<const Member*> Gossip::members() const {
  std::vector<const Member*> out;
  for (const auto& [id, member] : parts_->core.table.all()) out.push_back(&member);
  return out;
}

std::size_t Gossip::living() const {
  return parts_->core.table.living();
}

std::uint32_t Gossip::local_health_multiplier() const {
  return parts_->core.health.multiplier();
}

void Gossip::set_agreed_time(std::optional<Duration> base) {
  parts_->core.agreed_time = base;
}

std::vector<OutExchange> Gossip::stream_pings(Instant now) {
  Core& core = parts_->core;
  auto& next = parts_->next_stream_pings;
  if (core.agreed_time || core.leaving || core.table.living() < 2) {
    next.reset();
    return {};
  }
  if (!next) next = now + stream_ping_interval;
  if (now < *next) return {};
  next = now + stream_ping_interval;
  const auto is_other = [&core](const Member& member) {
    return is_living(member) && member.id != core.self_id;
  };
  std::vector<OutExchange> out;
  for (const Member* member : core.table.pick(core.random, stream_pings_most, is_other)) {
    const Ping ping{.sequence = static_cast<std::uint32_t>(core.random.next()),
                    .target = member->id};
    core.clocks.asked(now, ping.sequence, member->id);
    out.push_back(
        {.to = member->address, .request = bare_packet(core, parts_->sender.header(), {ping})});
  }
  return out;
}

std::optional<Bytes> Gossip::on_stream_ping(Instant now, WallTime wall, BytesView bytes) {
  const Core& core = parts_->core;
  const auto packet = open_bare_packet(core, bytes);
  const auto* ping = packet ? std::get_if<Ping>(&packet->messages.front()) : nullptr;
  if (ping == nullptr) return std::nullopt;
  // The asker ignores the answer if it has meant another node.
  std::vector<Message> times = {
      ClockShown{.sequence = ping->sequence, .wall_ms = since_1970(wall)}};
  if (core.agreed_time) times.emplace_back(agreed_at(now, *core.agreed_time));
  return bare_packet(core, parts_->sender.header(), times);
}

void Gossip::on_stream_clock(Instant now, BytesView bytes) {
  Core& core = parts_->core;
  const auto packet = open_bare_packet(core, bytes);
  const auto* shown = packet ? std::get_if<ClockShown>(&packet->messages.front()) : nullptr;
  if (shown == nullptr) return;
  core.clocks.heard(now, shown->sequence, packet->sender, shown->wall_ms,
                    agreed_ms_in(packet->messages));
}

const PeerClocks& Gossip::clocks() const {
  return parts_->core.clocks;
}

const Counters& Gossip::counters() const {
  return parts_->core.counters;
}

std::expected<Envelope, EnvelopeFault> Gossip::Parts::open(BytesView bytes, EnvelopeKind wanted) {
  const std::size_t most =
      wanted == EnvelopeKind::packet ? limits::gossip_packet_bytes : limits::gossip_state_bytes;
  std::expected<Envelope, EnvelopeFault> envelope = std::unexpected(EnvelopeFault::malformed);
  if (bytes.size() <= most) envelope = open_envelope(bytes, core.cluster, core.seal);
  if (envelope && envelope->kind != wanted) envelope = std::unexpected(EnvelopeFault::malformed);
  if (!envelope) count(envelope.error());
  return envelope;
}

void Gossip::Parts::count(EnvelopeFault fault) {
  switch (fault) {
    case EnvelopeFault::malformed:
      ++core.counters.dropped_malformed;
      return;
    case EnvelopeFault::newer_version:
      ++core.counters.dropped_newer_version;
      return;
    case EnvelopeFault::other_cluster:
      ++core.counters.dropped_other_cluster;
      return;
    case EnvelopeFault::unverified:
      ++core.counters.dropped_unverified;
      return;
  }
}

/// Reports, only once, that a node with a different cluster name or key is sending messages. The
/// sender cannot detect the mismatch itself: it only sees that nobody answers.
void Gossip::Parts::note_fault(EnvelopeFault fault, const Address& from, Outbox& out) {
  if (fault != EnvelopeFault::other_cluster && fault != EnvelopeFault::unverified) return;
  if (core.counters.dropped_other_cluster + core.counters.dropped_unverified != strangers_told) {
    return;
  }
  report(out, EventKind::stranger, Member{.address = from});
}

bool Gossip::Parts::is_own(Instant now, const Header& header, const Address& from, Outbox& out) {
  if (header.sender != core.self_id) return false;
  ++core.counters.dropped_own;
  if (header.instance != core.instance && now >= double_again) {
    double_again = now + double_pause;
    Member twin = core.self();
    twin.address = from;
    report(out, EventKind::conflict, twin);
  }
  return true;
}

void Gossip::Parts::note_sender(Instant now, const Header& header, const Address& from,
                                Outbox& out) {
  Member* member = core.table.find(header.sender);
  if (member != nullptr) note_epoch(now, header.epoch, core.epoch, *member);
  const Member unknown{.id = header.sender, .address = from, .epoch = header.epoch};
  epochs.compare(now, core.epoch, member != nullptr ? *member : unknown, out);
}

void Gossip::Parts::receive(Instant now, WallTime wall, const Address& from, const Header& header,
                            const std::vector<Message>& messages, Outbox& out) {
  Asked asked;
  for (const Message& message : messages) {
    if (const auto* ping = std::get_if<Ping>(&message)) {
      if (ping->target != core.self_id) {
        ++core.counters.dropped_misdirected;
      } else if (!asked.ping) {
        asked.ping = *ping;
      }
    } else if (const auto* request = std::get_if<PingRequest>(&message)) {
      if (!asked.request) asked.request = *request;
    } else if (const auto* ack = std::get_if<Ack>(&message)) {
      detector.on_ack(now, header.sender, *ack, out);
    } else if (const auto* nack = std::get_if<Nack>(&message)) {
      detector.on_nack(*nack);
    } else if (const auto* shown = std::get_if<ClockShown>(&message)) {
      core.clocks.heard(now, shown->sequence, header.sender, shown->wall_ms,
                        agreed_ms_in(messages));
    } else if (const auto* alive = std::get_if<AliveClaim>(&message)) {
      claims.hear(now, *alive, out);
    } else if (const auto* suspect = std::get_if<SuspectClaim>(&message)) {
      claims.hear(now, *suspect, out);
    } else if (const auto* dead = std::get_if<DeadClaim>(&message)) {
      claims.hear(now, *dead, header.sender, out);
    } else if (const auto* left = std::get_if<LeftClaim>(&message)) {
      claims.hear(now, *left, out);
    }
  }
  // If the sender's information about some members is outdated, send it their current state now.
  // Ordinary rumours might reach it too late.
  const std::vector<NodeId> stale = claims.take_stale();
  if (asked.ping) {
    const Ack ack{.sequence = asked.ping->sequence, .subject = core.self_id};
    const ClockShown shown{.sequence = asked.ping->sequence, .wall_ms = since_1970(wall)};
    if (core.agreed_time) {
      sender.send_with(from, header.sender, stale, {ack, shown, agreed_at(now, *core.agreed_time)},
                       out);
    } else {
      sender.send_with(from, header.sender, stale, {ack, shown}, out);
    }
  } else if (!stale.empty()) {
    sender.send_with(from, header.sender, stale, {}, out);
  }
  if (asked.request) detector.on_ping_request(now, from, header.sender, *asked.request, out);
}

bool Gossip::Parts::merge_table(Instant now, const Envelope& envelope, const Address& from,
                                Outbox& out) {
  const auto entries = decode_table(envelope.body);
  if (!entries) {
    ++core.counters.dropped_malformed;
    return false;
  }
  for (const TableEntry& entry : *entries) claims.merge(now, entry, envelope.header.sender, out);
  // Discard the list of members about which the sender has outdated news. The sender gets this
  // node's whole member table anyway, which corrects that news.
  static_cast<void>(claims.take_stale());
  note_sender(now, envelope.header, from, out);
  return true;
}

void Gossip::on_packet(Instant now, WallTime wall, const Address& from, BytesView bytes,
                       Outbox& out) {
  Parts& parts = *parts_;
  parts.enter(now);
  ++parts.core.counters.packets_in;
  parts.core.counters.bytes_in += bytes.size();
  const auto envelope = parts.open(bytes, EnvelopeKind::packet);
  if (!envelope) parts.note_fault(envelope.error(), from, out);
  if (envelope && !parts.is_own(now, envelope->header, from, out)) {
    const auto messages = decode_messages(envelope->body);
    if (messages) {
      parts.receive(now, wall, from, envelope->header, *messages, out);
      parts.note_sender(now, envelope->header, from, out);
    } else {
      ++parts.core.counters.dropped_malformed;
    }
  }
  parts.finish(now, out);
}

Result<Bytes> Gossip::on_stream_request(Instant now, BytesView bytes, Outbox& out) {
  Parts& parts = *parts_;
  parts.enter(now);
  ++parts.core.counters.exchanges_in;
  const auto answer = [&]() -> Result<Bytes> {
    const auto envelope = parts.open(bytes, EnvelopeKind::exchange_request);
    const Address nowhere;
    if (!envelope) {
      parts.note_fault(envelope.error(), nowhere, out);
      return std::unexpected(refusal(envelope.error()));
    }
    const bool is_own = envelope->header.sender == parts.core.self_id;
    if (parts.is_own(now, envelope->header, is_own ? address_in(*envelope) : nowhere, out)) {
      // A seed may be this node's own address under another name. This process then receives its
      // own request. Answer it, so that the process learns from the answer that the seed is itself.
      const bool is_twin = envelope->header.instance != parts.core.instance;
      if (!is_twin) return parts.sender.table(now, EnvelopeKind::exchange_reply);
      return fail(ErrorCode::refused, "this node itself asked");
    }
    if (!parts.merge_table(now, *envelope, nowhere, out)) {
      return std::unexpected(refusal(EnvelopeFault::malformed));
    }
    return parts.sender.table(now, EnvelopeKind::exchange_reply);
  };
  auto result = answer();
  parts.finish(now, out);
  return result;
}

void Gossip::on_stream_reply(Instant now, const Address& from, BytesView bytes, Outbox& out) {
  Parts& parts = *parts_;
  parts.enter(now);
  const auto envelope = parts.open(bytes, EnvelopeKind::exchange_reply);
  if (envelope) parts.joiner.on_answer(from, envelope->header.sender);
  const bool merged = envelope && !parts.is_own(now, envelope->header, from, out) &&
                      parts.merge_table(now, *envelope, from, out);
  if (!merged) ++parts.core.counters.exchanges_failed;
  parts.finish(now, out);
}

}  // namespace coterie::gossip
