#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "node/ports/s3/formats/checksums.h"
#include "node/ports/s3/formats/signature.h"

namespace coterie::s3 {

/// Decodes a body in the encoding `aws-chunked`:
///
///     5;chunk-signature=...\r\nhello\r\n0;chunk-signature=...\r\nx-amz-checksum-crc32:...\r\n\r\n
class ChunkDecoder {
 public:
  /// With a signer, each chunk and the trailers must have the right signature.
  explicit ChunkDecoder(std::optional<ChunkSigner> signer);

  /// Appends the data in `input` to `out`. The data may be used only after finish() has succeeded.
  [[nodiscard]] Outcome<void> feed(BytesView input, Bytes& out);
  /// Returns the trailers, with names in lower case.
  [[nodiscard]] Outcome<Pairs> finish();

 private:
  enum class Next : std::uint8_t { size, data, line_end, trailer };

  [[nodiscard]] Outcome<void> take_line(std::string_view line);
  [[nodiscard]] Outcome<void> check_chunk();

  std::optional<ChunkSigner> signer_;
  Hasher hasher_;
  Next next_ = Next::size;
  std::uint64_t left_ = 0;
  std::string line_;  // the current line, or all trailers
  std::string signature_;
};

}  // namespace coterie::s3
