#pragma once

#include <cstddef>
#include <optional>

#include "base/bytes.h"
#include "base/packing/key_file.h"

namespace coterie::backup {

/// Encrypts and authenticates the blocks of one file. Each file has a key of its own, so a block
/// fits into no other file.
class FileCipher {
 public:
  static constexpr std::size_t label_bytes = 32;
  static constexpr std::size_t overhead_bytes = 40;  ///< a block grows by this much

  /// Makes the cipher for a new file.
  explicit FileCipher(const SecretKey& secret);
  /// Returns the cipher of a file that has this label, or nullopt if it was made with another key.
  [[nodiscard]] static std::optional<FileCipher> of_label(const SecretKey& secret, BytesView label);

  /// Returns what the file must store for of_label(). It reveals nothing about the key.
  [[nodiscard]] const Bytes& label() const { return label_; }
  /// Encrypts a block. It can be decrypted only with the same `place`.
  [[nodiscard]] Bytes encrypt(BytesView plain, BytesView place) const;
  /// Returns nullopt if the block was changed, or belongs to another place or file.
  [[nodiscard]] std::optional<Bytes> decrypt(BytesView encrypted, BytesView place) const;

 private:
  FileCipher(const SecretKey& secret, BytesView salt);

  SecretKey key_{};
  Bytes label_;
};

}  // namespace coterie::backup
