#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"

namespace coterie::gossip {

/// A new key goes through these stages in order. The enum values are stored on disk and sent to
/// other nodes, so they must not change.
enum class KeyStage : std::uint8_t {
  accepted = 1,  ///< nodes decrypt packets with the key
  used = 2,      ///< nodes also encrypt with the key, until a newer key reaches this stage
  sole = 3,      ///< nodes encrypt with the key, and discard all older keys
};

/// A key that encrypts gossip packets.
struct Key {
  using Secret = std::array<unsigned char, 32>;

  std::uint64_t number = 0;  ///< the key's sequence number; higher for newer keys
  Secret secret{};
  std::uint32_t id = 0;  ///< a hash of the secret; identifies the key in packets and to operators
  KeyStage stage = KeyStage::accepted;

  bool operator==(const Key&) const = default;
};

/// Returns the id of a key as 8 hexadecimal digits.
[[nodiscard]] std::string key_name(std::uint32_t id);

/// The gossip keys that a node knows. Merging sets gives the same result in any order. A merge
/// never restores a key that was discarded because a newer one reached KeyStage::sole.
class KeySet {
 public:
  /// Adds a key that is newer than all known ones, and returns its id. If the set was empty, the
  /// key is used for encryption immediately. Otherwise it starts as decrypt-only
  /// (KeyStage::accepted).
  std::uint32_t add(const Key::Secret& secret);
  /// Moves a key forward to `stage`. Returns false if the id is unknown.
  bool advance(std::uint32_t id, KeyStage stage);
  void merge(const KeySet& other);

  /// Returns the key with which to encrypt, or nullptr if the set is empty.
  [[nodiscard]] const Key* used() const;
  /// Returns the keys, the oldest first.
  [[nodiscard]] const std::vector<Key>& all() const { return keys_; }
  bool operator==(const KeySet&) const = default;

  /// Serializes all keys. The result contains their secrets unencrypted.
  [[nodiscard]] Bytes encode() const;
  /// Parses the output of encode(). Errors: corrupt, unsupported_version.
  [[nodiscard]] static Result<KeySet> decode(BytesView bytes);

 private:
  void insert(const Key& key);
  void forget_old_keys();

  std::vector<Key> keys_;
};

}  // namespace coterie::gossip
