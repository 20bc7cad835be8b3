#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include "base/limits.h"
#include "gossip/gossip.h"
#include "gossip/parts.h"
#include "gossip/refusals.h"

namespace coterie::gossip {

namespace {

void note_epoch(Instant now, const EpochMark& theirs, const EpochMark& ours, Member& member) {
  if (theirs == ours || theirs != member.epoch) member.epoch_differs_since.reset();
  if (theirs != ours && !member.epoch_differs_since) member.epoch_differs_since = now;
  member.epoch_differed = now - member.epoch_differs_since.value_or(now);
  member.epoch = theirs;
}

std::uint64_t since_1970(WallTime wall) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(0, wall.time_since_epoch().count()));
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

}  // namespace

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
      detector.on_ack(now, *ack, out);
    } else if (const auto* nack = std::get_if<Nack>(&message)) {
      detector.on_nack(*nack);
    } else if (const auto* shown = std::get_if<ClockShown>(&message)) {
      core.clocks.heard(now, shown->sequence, header.sender, shown->wall_ms);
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
    sender.send_with(from, header.sender, stale,
                     {Ack{.sequence = asked.ping->sequence, .subject = core.self_id},
                      ClockShown{.sequence = asked.ping->sequence, .wall_ms = since_1970(wall)}},
                     out);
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
