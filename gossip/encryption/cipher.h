#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/security_modes.h"
#include "gossip/counters.h"
#include "gossip/encryption/encrypted_packet.h"
#include "gossip/encryption/key_set.h"
#include "gossip/encryption/replay_guard.h"

namespace coterie::gossip {

/// The layer between class Gossip and the network. It encrypts and decrypts packets, and drops
/// forged and replayed ones.
///
/// A receiver cannot tell whether the first packet from a process is a replay. So it holds the
/// packet back and sends a challenge, which the sender answers. The challenge and the answer each
/// echo the unique Stamp of the preceding message, which proves that they were sent after that
/// message.
class Cipher {
 public:
  struct Options {
    TlsMode mode = TlsMode::require;
    NodeId node;
    /// Random bits that identify this process. They are part of each nonce, so no other process may
    /// ever use the same bits.
    Stamp::Process process{};
  };
  /// What the caller must do after a packet has arrived.
  struct Received {
    std::vector<Bytes> packets;  ///< plaintext packets to pass to Gossip::on_packet()
    std::optional<Bytes> reply;  ///< a packet to send back to the sender
    /// The shortened id of a node that seems to use a gossip key that this node lacks. If this is
    /// set, the caller must exchange keys with that node.
    std::optional<std::uint32_t> other_key_at;
  };

  /// `keys` must outlive this object, and may change between calls.
  Cipher(Instant now, const Options& options, const KeySet& keys)
      : options_(options), keys_(keys), started_(now) {}

  /// Returns the bytes to send for a plaintext packet, or nullopt if this node does not have the
  /// encryption key yet.
  [[nodiscard]] std::optional<Bytes> send(Instant now, BytesView packet);
  [[nodiscard]] Received receive(Instant now, BytesView packet);
  /// Returns `counters` plus this cipher's counts of dropped packets.
  [[nodiscard]] Counters add_drops(Counters counters) const;

 private:
  struct Decrypted {
    EncryptedHeader header;
    Bytes content;
    Duration arrived{0};
  };

  [[nodiscard]] std::optional<Bytes> make_packet(Duration uptime, EncryptedHeader::Kind kind,
                                                 BytesView content);
  [[nodiscard]] std::optional<Decrypted> open(Duration uptime, BytesView packet, Received& out);
  void take_gossip(Decrypted packet, Received& out);
  void take_proof(const Decrypted& proof, Received& out);

  Options options_;
  const KeySet& keys_;
  Instant started_;
  // The uptime that this process wrote into the last packet that it sent.
  Duration last_sent_{0};
  ReplayGuard guard_;
  // Packets that are held back until their senders prove that the packets are not replayed.
  std::deque<Decrypted> waiting_;
  Counters drops_;
};

}  // namespace coterie::gossip
