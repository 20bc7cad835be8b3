#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/bytes.h"

namespace coterie::gossip {

/// A secret key of 128 bits.
struct SipKey {
  std::uint64_t low = 0;
  std::uint64_t high = 0;

  bool operator==(const SipKey&) const = default;
};

/// SipHash-2-4 (Aumasson and Bernstein 2012). Returns a 64-bit tag that cannot be computed without
/// the key. It provides neither encryption nor replay protection.
[[nodiscard]] std::uint64_t siphash24(const SipKey& key, BytesView bytes);

/// Makes a key from a configured secret of any length. An empty secret gives the all-zero key.
[[nodiscard]] SipKey sip_key_from(BytesView secret);

/// Computes and verifies the seal at the end of every gossip packet. A node can hold several keys
/// at once, so that operators can rotate the secret one node at a time.
class PacketSeal {
 public:
  virtual ~PacketSeal() = default;
  /// Returns the id of the key that this node seals its packets with.
  [[nodiscard]] virtual std::uint8_t key_id() const = 0;
  /// Returns the seal of `bytes` computed with the key `key_id`, or nullopt if that key is unknown.
  [[nodiscard]] virtual std::optional<std::uint64_t> tag(std::uint8_t key_id,
                                                         BytesView bytes) const = 0;
};

/// Seals gossip packets with SipHash-2-4, using keys derived from the configured secrets.
class SipSeal final : public PacketSeal {
 public:
  /// Uses an all-zero key with id 0. This rejects stray packets, but does not stop an attacker.
  SipSeal() : keys_{{0, SipKey{}}} {}
  SipSeal(std::uint8_t key_id, const SipKey& key) : current_(key_id), keys_{{key_id, key}} {}

  /// Adds `key` to the keys that incoming packets may be sealed with.
  void accept(std::uint8_t key_id, const SipKey& key) { keys_[key_id] = key; }

  [[nodiscard]] std::uint8_t key_id() const override { return current_; }
  [[nodiscard]] std::optional<std::uint64_t> tag(std::uint8_t key_id,
                                                 BytesView bytes) const override;

 private:
  std::uint8_t current_ = 0;
  std::map<std::uint8_t, SipKey> keys_;
};

}  // namespace coterie::gossip
