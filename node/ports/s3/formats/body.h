#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/s3_limits.h"
#include "node/ports/s3/formats/checksums.h"
#include "node/ports/s3/formats/chunks.h"

namespace coterie::s3 {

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
