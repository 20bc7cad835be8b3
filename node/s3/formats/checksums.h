#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "base/bytes.h"

struct evp_md_ctx_st;

namespace coterie::s3 {

/// The numbers are stored. MD5 makes ETags, and clients cannot choose it as a checksum.
enum class Algorithm : std::uint8_t { none, crc32, crc32c, crc64nvme, sha1, sha256, md5 };
inline constexpr Algorithm checksum_algorithms[] = {
    Algorithm::crc32, Algorithm::crc32c, Algorithm::crc64nvme, Algorithm::sha1, Algorithm::sha256};

/// Returns, for example, "CRC32C".
[[nodiscard]] std::string_view name_of(Algorithm algorithm);
/// Returns, for example, "x-amz-checksum-crc32c".
[[nodiscard]] std::string header_of(Algorithm algorithm);
/// Finds one of the checksum_algorithms by its name, in any case.
[[nodiscard]] std::optional<Algorithm> algorithm_named(std::string_view name);
[[nodiscard]] bool is_crc(Algorithm algorithm);

struct Checksum {
  Algorithm algorithm = Algorithm::none;
  /// True if this is the checksum of the checksums of an object's parts, and not of its bytes.
  bool is_composite = false;
  Bytes digest = {};

  static auto fields(auto& self) {
    return std::tie(self.algorithm, self.is_composite, self.digest);
  }
};

/// Computes the digest of bytes that arrive in pieces. That of Algorithm::none is empty.
class Hasher {
 public:
  explicit Hasher(Algorithm algorithm);
  void add(BytesView bytes);
  /// Returns the digest, and begins anew. A CRC is big-endian.
  [[nodiscard]] Bytes finish();

 private:
  Algorithm algorithm_;
  std::uint64_t crc_ = 0;
  std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> context_;
};

[[nodiscard]] Bytes digest_of(Algorithm algorithm, BytesView bytes);
/// `algorithm` is SHA-1 or SHA-256.
[[nodiscard]] Bytes hmac(Algorithm algorithm, BytesView key, BytesView text);
/// Compares in a time that does not depend on the contents.
[[nodiscard]] bool is_same_secret(BytesView a, BytesView b);

/// Computes the CRC of a whole object from the CRCs and sizes of its parts.
class CrcJoiner {
 public:
  explicit CrcJoiner(Algorithm algorithm) : algorithm_(algorithm) {}
  void add(BytesView digest, std::uint64_t bytes);
  [[nodiscard]] Bytes finish() const;

 private:
  Algorithm algorithm_;
  std::uint64_t crc_ = 0;
};

}  // namespace coterie::s3
