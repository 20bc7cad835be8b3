#include "node/control/members/gossip_driver.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/limits/gossip_limits.h"
#include "base/wire/codec.h"
#include "node/common/ring_view.h"
#include "ring/partition_marks.h"

namespace coterie {
namespace {

constexpr auto exchange_timeout = std::chrono::seconds(5);
constexpr auto leave_patience = std::chrono::seconds(1);
/// A node names at most this many unreached or slow nodes, to leave room for its other facts.
constexpr std::size_t named_nodes_most = 6;

}  // namespace

GossipDriver::GossipDriver(Seams seams, gossip::Gossip::Options options,
                           std::unique_ptr<gossip::PacketSeal> seal, Random random)
    : seams_(std::move(seams)),
      seal_(std::move(seal)),
      usual_settings_(options.settings),
      gossip_(seams_.clock.now(), std::move(options), *seal_, random),
      cipher_(seams_.keys.make_cipher(seams_.clock.now(), gossip_.self().id)) {}

/// Performs the actions that the gossip protocol has queued in the outbox.
void GossipDriver::perform() {
  gossip::Outbox work;
  std::swap(work, outbox_);
  for (const auto& packet : work.packets) send(packet);
  for (const auto& request : work.exchanges) exchange(request);
  for (const auto& event : work.events) take(event);
  seams_.on_step(!work.events.empty());
  alarm_.restart(std::max(Duration{0}, work.wake - seams_.clock.now()));
  if (on_left_ && gossip_.may_stop()) std::exchange(on_left_, nullptr)();
}

void GossipDriver::send(const gossip::OutPacket& packet) {
  if (!cipher_) return datagrams_->send(packet.to, packet.bytes);
  if (const auto bytes = cipher_->send(seams_.clock.now(), packet.bytes)) {
    datagrams_->send(packet.to, *bytes);
  }
}

void GossipDriver::take(const gossip::Event& event) {
  switch (event.kind) {
    case gossip::EventKind::updated:
    case gossip::EventKind::suspect:
    case gossip::EventKind::dead:
    case gossip::EventKind::alive_again:
      // Resolve the member's host name again, because it may come back with a different IP address.
      datagrams_->doubt(event.member.address);
      [[fallthrough]];
    case gossip::EventKind::joined:
      // Push the gossip keys to the member. A member that still has tls.mode "accept" opens no TLS
      // connections, so it cannot request the keys itself.
      if (seams_.keys.mode() == TlsMode::send) seams_.keys.share_with(event.member.address);
      break;
    default:
      break;
  }
  seams_.on_event(event);
}

void GossipDriver::on_alarm() {
  gossip_.on_timer(seams_.clock.now(), outbox_);
  for (const auto& ping : gossip_.stream_pings(seams_.clock.now())) read_clock(ping);
  perform();
}

void GossipDriver::exchange(const gossip::OutExchange& exchange) {
  seams_.keys.share_with(exchange.to);
  const auto make = [&exchange](std::uint64_t id) {
    return wire::encode(wire::PushPull{.state = exchange.request}, wire::Kind::push_pull,
                        {.request_id = id});
  };
  seams_.calls.call(exchange.to, make, exchange_timeout, [this, to = exchange.to](auto reply) {
    const auto body = reply ? wire::decode<wire::PushPull>(reply->body)
                            : Result<wire::PushPull>(std::unexpected(reply.error()));
    if (body) {
      gossip_.on_stream_reply(seams_.clock.now(), to, body->state, outbox_);
    } else {
      gossip_.on_stream_failed(seams_.clock.now(), to, outbox_);
    }
    perform();
  });
}

void GossipDriver::read_clock(const gossip::OutExchange& ping) {
  const auto make = [&ping](std::uint64_t id) {
    return wire::encode(wire::PushPull{.state = ping.request}, wire::Kind::push_pull,
                        {.request_id = id});
  };
  seams_.calls.call(ping.to, make, exchange_timeout, [this](auto reply) {
    if (!reply) {
      if (reply.error().code == ErrorCode::corrupt) seams_.on_ping_refused();
      return;
    }
    const auto body = wire::decode<wire::PushPull>(reply->body);
    if (body) gossip_.on_stream_clock(seams_.clock.now(), body->state);
    seams_.on_step(false);
  });
}

Result<Bytes> GossipDriver::answer(BytesView body, const wire::Envelope& envelope) {
  const auto message = wire::decode<wire::PushPull>(body);
  const auto time =
      message ? gossip_.on_stream_ping(seams_.clock.now(), seams_.clock.wall_now(), message->state)
              : std::nullopt;
  if (time) {
    return wire::encode(wire::PushPull{.state = *time}, wire::Kind::push_pull_reply, envelope);
  }
  const auto state = message
                         ? gossip_.on_stream_request(seams_.clock.now(), message->state, outbox_)
                         : Result<Bytes>(std::unexpected(message.error()));
  perform();
  if (!state) return std::unexpected(state.error());
  return wire::encode(wire::PushPull{.state = *state}, wire::Kind::push_pull_reply, envelope);
}

void GossipDriver::on_datagram(const Address& from, BytesView packet) {
  if (!cipher_) return take_plain(from, packet);
  const auto received = cipher_->receive(seams_.clock.now(), packet);
  if (received.reply) datagrams_->send(from, *received.reply);
  if (received.other_key_at) on_other_key(*received.other_key_at);
  for (const Bytes& plain : received.packets) take_plain(from, plain);
}

/// Starts a key exchange after a packet arrived with an unknown gossip key. Anyone can forge such a
/// packet, so connect to the known address of the member it names, not to its source address.
void GossipDriver::on_other_key(std::uint32_t sender) {
  const Instant now = seams_.clock.now();
  if (now < next_key_exchange_) return;
  next_key_exchange_ = now + limits::gossip_unknown_key_pause;
  for (const auto* member : gossip_.members()) {
    if (gossip::short_id(member->id) == sender) seams_.keys.share_with(member->address);
  }
}

void GossipDriver::take_plain(const Address& from, BytesView packet) {
  gossip_.on_packet(seams_.clock.now(), seams_.clock.wall_now(), from, packet, outbox_);
  perform();
}

void GossipDriver::join(const std::vector<Address>& seeds) {
  gossip_.join(seams_.clock.now(), seeds, outbox_);
  perform();
}

void GossipDriver::refresh() {
  gossip_.refresh(seams_.clock.now(), outbox_);
  perform();
}

void GossipDriver::greet(const Epoch& epoch) {
  std::vector<Address> strangers;
  for (const Member& member : epoch.members()) {
    if (gossip_.find(member.id) != nullptr || !greeted_.insert(member.id).second) continue;
    if (const auto address = Address::parse(member.address)) strangers.push_back(*address);
  }
  if (!strangers.empty()) join(strangers);
}

void GossipDriver::leave(std::function<void()> done) {
  on_left_ = std::move(done);
  gossip_.leave(seams_.clock.now(), outbox_);
  perform();
  leave_timeout_.start(leave_patience);
}

void GossipDriver::set_wide_area(bool is_wide) {
  if (std::exchange(is_wide_area_, is_wide) == is_wide) return;
  gossip_.set_settings(is_wide ? gossip::for_wide_area(usual_settings_) : usual_settings_);
}

void GossipDriver::on_epoch(const Epoch& epoch) {
  gossip_.set_cluster_id(epoch.cluster().is_zero() ? 0 : hash64(to_hex(epoch.cluster())));
  gossip_.set_epoch({.number = epoch.number(), .hash = epoch.hash()});
  std::vector<NodeId> neighbours;
  const Member* self = is_wide_area_ ? epoch.member(gossip_.self().id) : nullptr;
  for (const Member& member : epoch.members()) {
    if (self != nullptr && member.site == self->site) neighbours.push_back(member.id);
  }
  gossip_.set_neighbours(std::move(neighbours));
}

template <class Entry>
void GossipDriver::note_nodes(std::vector<Entry> MemberMeta::*list, std::vector<Entry> nodes) {
  auto meta = decode_meta(gossip_.self().meta);
  check(meta.has_value(), "this node has made its own meta");
  if (nodes.size() > named_nodes_most) nodes.resize(named_nodes_most);
  std::vector<Entry>& named = (*meta).*list;
  const auto before = std::exchange(named, std::move(nodes));
  while (!named.empty() && encode_meta(*meta).size() > limits::gossip_meta_bytes) named.pop_back();
  if (named == before) return;
  gossip_.set_local_meta(seams_.clock.now(), encode_meta(*meta), outbox_);
  perform();
  // Gossip has no event for a change of this node itself.
  seams_.on_step(true);
}

void GossipDriver::note_unreached(std::vector<Unreached> unreached) {
  note_nodes(&MemberMeta::unreached, std::move(unreached));
}

void GossipDriver::note_slow(std::vector<SlowNode> slow) {
  note_nodes(&MemberMeta::slow, std::move(slow));
}

void GossipDriver::note_unconfirmed(std::optional<WallTime> since, RiskGaps gaps) {
  auto meta = decode_meta(gossip_.self().meta);
  check(meta.has_value(), "this node has made its own meta");
  if (meta->unconfirmed_since == since && meta->risk_gaps == gaps) return;
  meta->unconfirmed_since = since;
  meta->risk_gaps = gaps;
  if (encode_meta(*meta).size() > limits::gossip_meta_bytes) meta->slow.clear();
  if (encode_meta(*meta).size() > limits::gossip_meta_bytes) meta->unreached.clear();
  if (encode_meta(*meta).size() > limits::gossip_meta_bytes) return;
  gossip_.set_local_meta(seams_.clock.now(), encode_meta(*meta), outbox_);
  perform();
  seams_.on_step(true);
}

void GossipDriver::note_disks(const DiskTrouble& disks) {
  auto meta = decode_meta(gossip_.self().meta);
  check(meta.has_value(), "this node has made its own meta");
  if (std::exchange(meta->disks, disks) == disks) return;
  const auto fits = [&meta] { return encode_meta(*meta).size() <= limits::gossip_meta_bytes; };
  if (!fits()) meta->slow.clear();
  if (!fits()) meta->unreached.clear();
  for (Bytes* marks : {&meta->without_votes, &meta->unsure}) {
    if (!fits() && !marks->empty()) *marks = all_partitions;
  }
  if (!fits()) meta->name.clear();
  if (!fits()) return;
  gossip_.set_local_meta(seams_.clock.now(), encode_meta(*meta), outbox_);
  perform();
  seams_.on_step(true);
}

void GossipDriver::note_unsure(BytesView marks, BytesView without_votes, BytesView wider_marks) {
  auto meta = decode_meta(gossip_.self().meta);
  check(meta.has_value(), "this node has made its own meta");
  meta->unsure = marks;
  meta->without_votes = without_votes;
  // With several sites, keep room for the fields of note_unconfirmed(), which may be set later.
  if (encode_meta(*meta).size() > limits::gossip_meta_bytes) meta->slow.clear();
  MemberMeta fullest = *meta;
  fullest.risk_gaps.has_unchecked |= is_wide_area_;
  const std::size_t room =
      limits::gossip_meta_bytes - (encode_meta(fullest).size() - encode_meta(*meta).size());
  if (encode_meta(*meta).size() > room) meta->unreached.clear();
  if (!wider_marks.empty()) {
    meta->unsure = wider_marks;
    if (encode_meta(*meta).size() > room) meta->unsure = marks;
  }
  Bytes bytes = encode_meta(*meta);
  for (Bytes* list : {&meta->without_votes, &meta->unsure}) {
    if (bytes.size() <= room || list->empty()) continue;
    // The lists of partitions do not fit into this node's gossip metadata, for example because the
    // addresses are long. Report all partitions instead, which takes the fewest bytes.
    *list = all_partitions;
    bytes = encode_meta(*meta);
  }
  if (bytes.size() > limits::gossip_meta_bytes) return;
  gossip_.set_local_meta(seams_.clock.now(), std::move(bytes), outbox_);
  if (datagrams_ != nullptr) perform();
}

}  // namespace coterie
