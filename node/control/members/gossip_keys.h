#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <vector>

#include "base/address.h"
#include "base/bytes.h"
#include "base/env/transport.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/security_modes.h"
#include "base/wire/codec.h"
#include "gossip/encryption/cipher.h"
#include "gossip/encryption/key_set.h"
#include "node/common/file_jobs.h"
#include "node/common/secret_files.h"
#include "node/control/members/calls.h"

namespace coterie {

/// Stores the keys that encrypt gossip packets, and exchanges them with other nodes. Keys are sent
/// only over mutually authenticated TLS connections. If neither node in an exchange has a key, the
/// node that started the exchange creates the first one.
class GossipKeys {
 public:
  struct Seams {
    FileJobs& files;
    Log& log;
    Calls& calls;
    std::function<std::uint64_t()> secret_bits;
    std::vector<SecretKey> storage_keys = {};
  };
  /// `mode` says how this node uses TLS. It is nullopt if the node has no certificate, and the node
  /// then has no gossip keys either.
  GossipKeys(Seams seams, std::optional<TlsMode> mode);
  GossipKeys(const GossipKeys&) = delete;
  GossipKeys& operator=(const GossipKeys&) = delete;

  /// Loads the stored keys. If they are damaged, this node fetches them again from other nodes.
  void open();
  [[nodiscard]] const gossip::KeySet& set() const { return keys_; }
  [[nodiscard]] std::optional<TlsMode> mode() const { return mode_; }
  /// Returns true if this node encrypts its packets and the connections that it opens.
  [[nodiscard]] bool encrypts() const { return mode_ && *mode_ != TlsMode::accept; }

  /// Returns a cipher that works with these keys, or nullopt if this node has no certificate.
  [[nodiscard]] std::optional<gossip::Cipher> make_cipher(Instant now, NodeId self) const;

  /// Makes and stores a new key. Returns its id.
  std::uint32_t add();
  /// Moves the gossip key `id` forward to `stage` of its rotation, and stores the keys. Returns
  /// false if the id is unknown.
  bool advance(std::uint32_t id, gossip::KeyStage stage);

  /// Exchanges keys with the node at this gossip door, and passes that node's id to `done`.
  /// encrypts() must be true.
  void exchange(const Address& door, std::move_only_function<void(Result<NodeId>)> done);
  /// Exchanges keys with the node at `door` in the background. Does nothing if this node does not
  /// encrypt its packets, or if an earlier call for this door is still waiting for its answer.
  void share_with(const Address& door);
  /// Answers a key exchange that another node started.
  [[nodiscard]] Result<Bytes> answer(const Remote& asker, BytesView body,
                                     const wire::Envelope& envelope);

 private:
  [[nodiscard]] Result<gossip::KeySet> merge(BytesView body);
  void store(gossip::KeySet keys);

  Seams seams_;
  std::optional<TlsMode> mode_;
  gossip::KeySet keys_;
  // True if the storage key does not fit the file. The node is then about to end, and must not
  // replace the file by a plain one.
  bool is_file_locked_ = false;
  // The addresses of the nodes that have not yet answered a background key exchange.
  std::set<Address> asked_;
};

}  // namespace coterie
