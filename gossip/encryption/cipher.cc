#include "gossip/encryption/cipher.h"

#include <algorithm>
#include <utility>

#include "base/limits/gossip_limits.h"

namespace coterie::gossip {

std::optional<Bytes> Cipher::send(Instant now, BytesView packet) {
  if (options_.mode == TlsMode::accept) return Bytes(packet);
  return make_packet(now - started_, EncryptedHeader::Kind::gossip, packet);
}

std::optional<Bytes> Cipher::make_packet(Duration uptime, EncryptedHeader::Kind kind,
                                         BytesView content) {
  const Key* key = keys_.used();
  if (key == nullptr) return std::nullopt;
  last_sent_ = std::max(uptime, last_sent_ + Duration{1});
  return encrypt({.kind = kind,
                  .key_id = key->id,
                  .sender = short_id(options_.node),
                  .stamp = {.process = options_.process, .uptime = last_sent_}},
                 content, *key);
}

Cipher::Received Cipher::receive(Instant now, BytesView packet) {
  const Duration uptime = now - started_;
  Received out;
  if (!is_encrypted(packet) && options_.mode == TlsMode::require) {
    ++drops_.dropped_plain;
  } else if (!is_encrypted(packet)) {
    out.packets.emplace_back(packet);
  } else if (auto opened = open(uptime, packet, out)) {
    if (opened->header.kind == EncryptedHeader::Kind::gossip) {
      take_gossip(*std::move(opened), out);
    } else {
      take_proof(*opened, out);
    }
  }
  while (!waiting_.empty() && (waiting_.size() > limits::gossip_waiting_packets ||
                               uptime - waiting_.front().arrived > limits::gossip_packet_age)) {
    waiting_.pop_front();
    ++drops_.dropped_replayed;
  }
  return out;
}

std::optional<Cipher::Decrypted> Cipher::open(Duration uptime, BytesView packet, Received& out) {
  const auto header = read_encrypted_header(packet);
  if (!header) {
    ++drops_.dropped_malformed;
    return std::nullopt;
  }
  for (const Key& key : keys_.all()) {
    if (key.id != header->key_id) continue;
    if (auto content = decrypt(packet, key)) {
      return Decrypted{.header = *header, .content = *std::move(content), .arrived = uptime};
    }
  }
  ++drops_.dropped_unverified;
  out.other_key_at = header->sender;
  return std::nullopt;
}

void Cipher::take_gossip(Decrypted packet, Received& out) {
  switch (guard_.admit(packet.arrived, packet.header.stamp)) {
    case ReplayGuard::Verdict::fresh:
      out.packets.push_back(std::move(packet.content));
      return;
    case ReplayGuard::Verdict::repeated:
      ++drops_.dropped_replayed;
      return;
    case ReplayGuard::Verdict::unproven:
      out.reply = make_packet(packet.arrived, EncryptedHeader::Kind::challenge,
                              encode_stamp(packet.header.stamp));
      waiting_.push_back(std::move(packet));
      return;
  }
}

/// Handles a challenge or a response. Both quote a stamp of ours, which proves that they were sent
/// after we made that stamp. With this proof we can tell the sender's new packets from replayed
/// ones, so we now check the packets from that sender that we have held back.
void Cipher::take_proof(const Decrypted& proof, Received& out) {
  const auto admit = [&](const Stamp& stamp) {
    const bool is_fresh = guard_.admit(proof.arrived, stamp) == ReplayGuard::Verdict::fresh;
    if (!is_fresh) ++drops_.dropped_replayed;
    return is_fresh;
  };
  const Stamp& theirs = proof.header.stamp;
  const auto ours = decode_stamp(proof.content);
  if (!ours || ours->process != options_.process) {
    ++drops_.dropped_replayed;
    return;
  }
  guard_.prove(theirs, ours->uptime);
  if (!admit(theirs)) return;
  if (proof.header.kind == EncryptedHeader::Kind::challenge) {
    out.reply = make_packet(proof.arrived, EncryptedHeader::Kind::response, encode_stamp(theirs));
  }
  const auto is_theirs = [&theirs](const Decrypted& packet) {
    return packet.header.stamp.process == theirs.process;
  };
  for (const Decrypted& packet : waiting_) {
    if (is_theirs(packet) && admit(packet.header.stamp)) out.packets.push_back(packet.content);
  }
  std::erase_if(waiting_, is_theirs);
}

Counters Cipher::add_drops(Counters counters) const {
  for (const auto reason : {&Counters::dropped_malformed, &Counters::dropped_unverified,
                            &Counters::dropped_plain, &Counters::dropped_replayed}) {
    counters.*reason += drops_.*reason;
  }
  return counters;
}

}  // namespace coterie::gossip
