#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "base/bytes.h"

struct evp_md_ctx_st;
struct XXH3_state_s;
struct XXH64_state_s;

namespace coterie::s3 {

/// The numbers are stored. From `md5` on, a checksum needs wire::file_checksums_feature.
enum class Algorithm : std::uint8_t {
  none,
  crc32,
  crc32c,
  crc64nvme,
  sha1,
  sha256,
  md5,
  sha512,
  xxhash64,
  xxhash3,
  xxhash128
};
inline constexpr Algorithm checksum_algorithms[] = {
    Algorithm::crc32,   Algorithm::crc32c,   Algorithm::crc64nvme, Algorithm::sha1,
    Algorithm::sha256,  Algorithm::md5,      Algorithm::sha512,    Algorithm::xxhash64,
    Algorithm::xxhash3, Algorithm::xxhash128};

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
  /// Returns the digest, and begins anew. CRCs and xxHashes are big-endian.
  [[nodiscard]] Bytes finish();

 private:
  struct Free {
    void operator()(evp_md_ctx_st* context) const;
    void operator()(XXH64_state_s* state) const;
    void operator()(XXH3_state_s* state) const;
  };

  Algorithm algorithm_;
  std::uint64_t crc_ = 0;
  std::unique_ptr<evp_md_ctx_st, Free> context_;
  std::unique_ptr<XXH64_state_s, Free> xxh64_;
  std::unique_ptr<XXH3_state_s, Free> xxh3_;  // for both of its sizes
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
