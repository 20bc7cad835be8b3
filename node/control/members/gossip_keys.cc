#include "node/control/members/gossip_keys.h"

#include <sodium.h>

#include <string>
#include <utility>

#include "base/check.h"
#include "base/limits/gossip_limits.h"
#include "base/secret_names.h"
#include "node/common/identity.h"

namespace coterie {

GossipKeys::GossipKeys(Seams seams, std::optional<TlsMode> mode)
    : seams_(std::move(seams)), mode_(mode) {
  check(!mode_ || sodium_init() >= 0, "libsodium starts");
}

void GossipKeys::open() {
  if (!mode_) return;
  const auto stored = read_secrets(seams_.files.blocking(), seams_.storage_keys, gossip_keys_file);
  is_file_locked_ = !stored && stored.error().code == ErrorCode::invalid_argument;
  if (stored && !*stored) return;
  auto keys = stored ? gossip::KeySet::decode(**stored) : std::unexpected(stored.error());
  if (keys) {
    keys_ = *std::move(keys);
  } else {
    seams_.log.warn("gossip", keys.error().message + "; this node gets the keys from the others");
  }
}

std::optional<gossip::Cipher> GossipKeys::make_cipher(Instant now, NodeId self) const {
  if (!mode_) return std::nullopt;
  gossip::Cipher::Options options{.mode = *mode_, .node = self};
  for (std::uint64_t& half : options.process) half = seams_.secret_bits();
  return gossip::Cipher(now, options, keys_);
}

void GossipKeys::store(gossip::KeySet keys) {
  if (keys == keys_) return;
  keys_ = std::move(keys);
  std::string names;
  for (const auto& key : keys_.all()) {
    names += (names.empty() ? "" : ", ") + gossip::key_name(key.id);
    if (&key == keys_.used()) names += " (in use)";
  }
  seams_.log.info("gossip", "the keys for packets are now " + names);
  if (is_file_locked_) return;
  Bytes stored = encrypt_secrets(seams_.storage_keys, gossip_keys_file, keys_.encode());
  seams_.files.replace(gossip_keys_file, std::move(stored), [this](const Result<void>& kept) {
    if (kept) return;
    seams_.log.warn("gossip", "cannot store the keys: " + kept.error().message +
                                  "; after a restart, this node gets them from the others");
  });
}

std::uint32_t GossipKeys::add() {
  gossip::Key::Secret secret{};
  for (unsigned char& byte : secret) byte = static_cast<unsigned char>(seams_.secret_bits());
  auto keys = keys_;
  const std::uint32_t id = keys.add(secret);
  store(std::move(keys));
  return id;
}

bool GossipKeys::advance(std::uint32_t id, gossip::KeyStage stage) {
  auto keys = keys_;
  if (!keys.advance(id, stage)) return false;
  store(std::move(keys));
  return true;
}

/// Merges the gossip keys in a message into this node's keys. Returns the keys that the message
/// contained.
Result<gossip::KeySet> GossipKeys::merge(BytesView body) {
  const auto message = wire::decode<wire::PushPull>(body);
  if (!message) return std::unexpected(message.error());
  auto theirs = gossip::KeySet::decode(message->state);
  if (!theirs) return theirs;
  auto keys = keys_;
  keys.merge(*theirs);
  store(std::move(keys));
  return theirs;
}

void GossipKeys::exchange(const Address& door, std::move_only_function<void(Result<NodeId>)> done) {
  check(encrypts(), "keys leave a node only over TLS");
  const auto make = [state = keys_.encode()](std::uint64_t id) {
    return wire::encode(wire::PushPull{.state = state}, wire::Kind::gossip_keys,
                        {.request_id = id});
  };
  auto on_reply = [this, door, sent = keys_,
                   done = std::move(done)](const Result<Calls::Reply>& reply) mutable {
    const auto theirs = reply ? merge(reply->body) : std::unexpected(reply.error());
    if (!theirs) return done(std::unexpected(theirs.error()));
    if (keys_.all().empty()) add();
    // If this node got new keys after it sent the request, and the other node lacks them, exchange
    // keys again.
    if (keys_ != sent && keys_ != *theirs) return exchange(door, std::move(done));
    done(reply->from);
  };
  seams_.calls.call(door, make, limits::gossip_keys_patience, std::move(on_reply));
}

void GossipKeys::share_with(const Address& door) {
  if (!encrypts() || !asked_.insert(door).second) return;
  exchange(door, [this, door](const Result<NodeId>&) { asked_.erase(door); });
}

Result<Bytes> GossipKeys::answer(const Remote& asker, BytesView body,
                                 const wire::Envelope& envelope) {
  if (!mode_ || !asker.is_node) {
    return fail(ErrorCode::refused, "only nodes exchange gossip keys, and only over TLS");
  }
  if (const auto theirs = merge(body); !theirs) return std::unexpected(theirs.error());
  const Bytes state = keys_.encode();
  return wire::encode(wire::PushPull{.state = state}, wire::Kind::gossip_keys_reply, envelope);
}

}  // namespace coterie
