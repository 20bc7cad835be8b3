#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "gossip/encryption/key_set.h"
#include "gossip/encryption/replay_guard.h"

/// The wire format of an encrypted packet. It is little-endian:
///
///   u32 magic, u8 version 2, u8 kind, u32 key id, u32 short id of the sender,
///   stamp (128 random bits per process, u64 uptime in ns), encrypted content, 128-bit tag
///
/// The cipher is XChaCha20-Poly1305, and the stamp is its nonce. The tag covers the header, too.
namespace coterie::gossip {

/// An encrypted packet is this much longer than its content.
inline constexpr std::size_t encryption_bytes = 54;

struct EncryptedHeader {
  enum class Kind : std::uint8_t {
    gossip = 1,  ///< contains an ordinary gossip packet (gossip/packet.h)
    /// Asks a node to prove that a packet it sent is recent. The challenge contains that packet's
    /// Stamp.
    challenge = 2,
    response = 3,  ///< answers a challenge, and contains the Stamp of that challenge
  };
  Kind kind = Kind::gossip;
  std::uint32_t key_id = 0;
  std::uint32_t sender = 0;  ///< the lowest 32 bits of the sending node's id
  Stamp stamp;
};

[[nodiscard]] inline std::uint32_t short_id(const NodeId& node) {
  return static_cast<std::uint32_t>(node.low);
}

/// Returns true if the packet begins with the magic and version of an encrypted packet.
[[nodiscard]] bool is_encrypted(BytesView packet);
/// Parses the header of an encrypted packet. Returns nullopt if the packet is malformed. Do not
/// trust the header until decrypt() has succeeded, because it could be forged.
[[nodiscard]] std::optional<EncryptedHeader> read_encrypted_header(BytesView packet);
[[nodiscard]] Bytes encrypt(const EncryptedHeader& header, BytesView content, const Key& key);
/// Returns the decrypted content, or nullopt if the packet was modified or encrypted with another
/// key.
[[nodiscard]] std::optional<Bytes> decrypt(BytesView packet, const Key& key);

[[nodiscard]] Bytes encode_stamp(const Stamp& stamp);
[[nodiscard]] std::optional<Stamp> decode_stamp(BytesView bytes);

}  // namespace coterie::gossip
