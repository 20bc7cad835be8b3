#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "storage/table/table.h"
#include "storage/values/cipher.h"

namespace coterie {

struct EncryptionOptions {
  /// The keys of `storage.key_file`. The first is the current one. Empty without encryption.
  std::vector<SecretKey> keys{};
  FillRandom fill = fill_securely;
};

/// The random keys that encrypt a shard's values. The table holds them, encrypted with the
/// operator's key. So that key can change at once, and the values follow in the background.
struct DataKeys {
  static constexpr BytesView meta_key = "store/keys";

  /// New values get the key with the highest number. Empty without encryption.
  std::map<std::uint64_t, SecretKey> by_number;
  /// False once all values are encrypted. A plain value then counts as damaged.
  bool takes_plain = true;

  /// Returns the keys that remain when all values use the newest one.
  [[nodiscard]] DataKeys newest_only() const;
  /// Returns the value of `meta_key`.
  [[nodiscard]] Bytes wrapped(const EncryptionOptions& options) const;
};

struct UnlockedKeys {
  DataKeys keys;
  /// True if the operator has set or changed the key. `keys` then includes a new data key. Store it
  /// in the table before encrypting any value with it.
  bool has_changed = false;
};

/// Reads the data keys of a table, and changes nothing. Errors: invalid_argument if the operator's
/// key is missing or wrong, corrupt, unsupported_version, and those of the table.
[[nodiscard]] Result<UnlockedKeys> unlock_keys(const Table& table,
                                               const EncryptionOptions& options);

}  // namespace coterie
