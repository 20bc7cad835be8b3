#pragma once

#include <cstdint>
#include <string_view>

#include "base/bytes.h"
#include "base/error.h"

namespace coterie {

/// Describes one kind of small file that has this envelope around its content:
///   format u16 | content | hash64 of all bytes before it, u64
struct SealedFile {
  /// The subject of error messages, such as "the file `marks` in the data directory".
  std::string_view name;
  /// The format that this build writes. It is the newest one that this build reads.
  std::uint16_t format = 1;
  /// What an operator should do if the file is damaged. May be empty.
  std::string_view advice = {};

  [[nodiscard]] Bytes seal(BytesView content) const;
  /// Returns the content, which points into `bytes`. Errors: unsupported_version, corrupt. The
  /// format is checked first, because a newer format may have another checksum.
  [[nodiscard]] Result<BytesView> unseal(BytesView bytes) const;
  /// Returns the error `corrupt`. Callers use it if the content is malformed.
  [[nodiscard]] std::unexpected<Error> damaged() const;
};

}  // namespace coterie
