#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/limits/s3_limits.h"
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

/// What a request says about its body.
struct BodyTerms {
  /// The size of the data, without the framing of chunks or forms. It is nullopt if unknown.
  std::optional<std::uint64_t> bytes = {};
  std::uint64_t least_bytes = 0;
  std::uint64_t most_bytes = limits::s3_upload_bytes;
  // These digests are empty if the request has none.
  Bytes md5 = {};
  Bytes sha256 = {};
  Algorithm algorithm = Algorithm::none;     ///< of the checksum that is stored with the data
  std::optional<std::string> checksum = {};  ///< in Base64
  std::string trailer = {};                  ///< the name of the checksum, if that follows the data
  bool has_chunks = false;                   ///< true for the encoding `aws-chunked`
  std::optional<ChunkSigner> signer = {};
  std::string terminator = {};  ///< for a form: the bytes that follow the file
};

/// Reads the terms from the headers of a request, or from the fields of a form. `signer` is that of
/// a verified request.
[[nodiscard]] Outcome<BodyTerms> terms_of(const Request& request,
                                          std::optional<ChunkSigner> signer);

[[nodiscard]] Outcome<void> check_size(std::uint64_t bytes, const BodyTerms& terms);

/// The facts about a body that has met its terms.
struct Received {
  std::uint64_t bytes = 0;
  Bytes md5;
  Checksum checksum;
};

/// Removes the framing of a body, hashes its data and checks the terms. It may run on any thread.
class BodyChecker {
 public:
  explicit BodyChecker(BodyTerms terms);

  /// Returns the data in the next piece of the body.
  [[nodiscard]] Outcome<Bytes> feed(Bytes piece);
  [[nodiscard]] Outcome<Received> finish();

 private:
  void cut_at_terminator(Bytes& piece);

  BodyTerms terms_;
  ChunkDecoder chunks_;
  Hasher md5_{Algorithm::md5};
  Hasher sha256_;
  Hasher checksum_;
  std::uint64_t bytes_ = 0;
  Bytes held_;  // the end of a form's last piece, where the terminator may begin
  bool is_terminated_ = false;
};

}  // namespace coterie::s3
