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
  used = 2,      ///< nodes also encrypt with the key, unless a newer key has reached this stage
  sole = 3,      ///< in addition, nodes forget all older keys
};

/// A key that encrypts gossip packets.
struct Key {
  using Secret = std::array<unsigned char, 32>;

  std::uint64_t number = 0;  ///< higher for newer keys
  Secret secret{};
  std::uint32_t id = 0;  ///< a hash of the secret, by which packets and operators name the key
  KeyStage stage = KeyStage::accepted;

  bool operator==(const Key&) const = default;
};

/// Returns the id of a key as 8 hexadecimal digits.
[[nodiscard]] std::string key_name(std::uint32_t id);

/// The keys that a node knows. Nodes that merge their sets end with the same keys, in whatever
/// order they do so. A merge never brings back a key that was forgotten because a newer one reached
/// KeyStage::sole.
class KeySet {
 public:
  /// Adds a key that is newer than all known ones, and returns its id. The first key of a set
  /// encrypts packets at once. Later keys only decrypt at first (KeyStage::accepted).
  std::uint32_t add(const Key::Secret& secret);
  /// Moves a key forward to `stage`. Returns false if the id is unknown.
  bool advance(std::uint32_t id, KeyStage stage);
  void merge(const KeySet& other);

  /// Returns the key with which to encrypt, or nullptr if the set is empty.
  [[nodiscard]] const Key* used() const;
  /// Returns the keys, the oldest first.
  [[nodiscard]] const std::vector<Key>& all() const { return keys_; }
  bool operator==(const KeySet&) const = default;

  /// Encodes all keys. The result contains their secrets in plain form.
  [[nodiscard]] Bytes encode() const;
  /// Errors: corrupt, unsupported_version.
  [[nodiscard]] static Result<KeySet> decode(BytesView bytes);

 private:
  void insert(const Key& key);
  void forget_old_keys();

  std::vector<Key> keys_;
};

}  // namespace coterie::gossip
