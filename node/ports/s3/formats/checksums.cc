#include "node/ports/s3/formats/checksums.h"

#include <isa-l/crc.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <xxhash.h>

#include <array>
#include <cstring>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "node/ports/s3/formats/text.h"

namespace coterie::s3 {
namespace {

struct AlgorithmFacts {
  std::string_view name;
  unsigned crc_bits = 0;
  std::uint64_t polynomial = 0;  // with the lowest power in the highest bit
};

constexpr AlgorithmFacts algorithm_facts[] = {{""},
                                              {"CRC32", 32, 0xedb88320},
                                              {"CRC32C", 32, 0x82f63b78},
                                              {"CRC64NVME", 64, 0x9a6c9329ac4bc9b5},
                                              {"SHA1"},
                                              {"SHA256"},
                                              {"MD5"},
                                              {"SHA512"},
                                              {"XXHASH64"},
                                              {"XXHASH3"},
                                              {"XXHASH128"}};

constexpr const AlgorithmFacts& facts_of(Algorithm algorithm) {
  const std::size_t index = std::to_underlying(algorithm);
  return algorithm_facts[index < std::size(algorithm_facts) ? index : 0];
}

/// Looks each algorithm up only once, because that takes longer than hashing a short text.
const EVP_MD* method_of(Algorithm algorithm) {
  static const std::array methods = {
      EVP_MD_fetch(nullptr, "SHA1", nullptr), EVP_MD_fetch(nullptr, "SHA256", nullptr),
      EVP_MD_fetch(nullptr, "MD5", "-fips"), EVP_MD_fetch(nullptr, "SHA512", nullptr)};
  if (algorithm < Algorithm::sha1 || algorithm > Algorithm::sha512) return nullptr;
  return methods[std::size_t{std::to_underlying(algorithm)} - std::to_underlying(Algorithm::sha1)];
}

constexpr std::uint64_t times_x(std::uint64_t value, const AlgorithmFacts& crc) {
  return (value >> 1) ^ ((value & 1) != 0 ? crc.polynomial : 0);
}

std::uint64_t product(std::uint64_t a, std::uint64_t b, const AlgorithmFacts& crc) {
  std::uint64_t out = 0;
  for (std::uint64_t bit = 1ULL << (crc.crc_bits - 1); bit != 0; bit >>= 1, b = times_x(b, crc)) {
    if ((a & bit) != 0) out ^= b;
  }
  return out;
}

/// Debian's ISA-L lacks this CRC. The tables take eight bytes at a time ("slicing by 8").
std::uint64_t crc64_nvme(std::uint64_t crc, BytesView bytes) {
  static const auto tables = [] {
    std::array<std::array<std::uint64_t, 256>, 8> out{};
    for (std::size_t byte = 0; byte < 256; ++byte) {
      std::uint64_t value = byte;
      for (auto& table : out) {
        for (int bit = 0; bit < 8; ++bit) value = times_x(value, facts_of(Algorithm::crc64nvme));
        table[byte] = value;
      }
    }
    return out;
  }();
  crc = ~crc;
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    std::uint64_t word = 0;
    std::memcpy(&word, bytes.data(), 8);
    word ^= std::exchange(crc, 0);
#pragma GCC unroll 8
    for (std::size_t i = 0; i < 8; ++i) crc ^= tables[7 - i][(word >> (8 * i)) & 255];
  }
  for (const char c : bytes)
    crc = tables[0][(crc ^ static_cast<unsigned char>(c)) & 255] ^ crc >> 8;
  return ~crc;
}

Bytes big_endian(std::uint64_t number, unsigned bits = 64) {
  Bytes out;
  for (; bits > 0; bits -= 8) out += static_cast<char>(number >> (bits - 8));
  return out;
}

Bytes crc_digest(Algorithm algorithm, std::uint64_t crc) {
  return big_endian(crc, facts_of(algorithm).crc_bits);
}

const unsigned char* octets(BytesView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

}  // namespace

std::string_view name_of(Algorithm algorithm) {
  return facts_of(algorithm).name;
}

std::string header_of(Algorithm algorithm) {
  return "x-amz-checksum-" + lower_case(name_of(algorithm));
}

std::optional<Algorithm> algorithm_named(std::string_view name) {
  for (const Algorithm algorithm : checksum_algorithms) {
    if (lower_case(name) == lower_case(name_of(algorithm))) return algorithm;
  }
  return std::nullopt;
}

bool is_crc(Algorithm algorithm) {
  return facts_of(algorithm).crc_bits != 0;
}

void Hasher::Free::operator()(evp_md_ctx_st* context) const {
  EVP_MD_CTX_free(context);
}

void Hasher::Free::operator()(XXH64_state_s* state) const {
  XXH64_freeState(state);
}

void Hasher::Free::operator()(XXH3_state_s* state) const {
  XXH3_freeState(state);
}

Hasher::Hasher(Algorithm algorithm) : algorithm_(algorithm) {
  if (algorithm == Algorithm::xxhash64) {
    xxh64_.reset(XXH64_createState());
    check(xxh64_ != nullptr && XXH64_reset(xxh64_.get(), 0) == XXH_OK, "an XXH64 begins");
  } else if (algorithm == Algorithm::xxhash3 || algorithm == Algorithm::xxhash128) {
    xxh3_.reset(XXH3_createState());
    check(xxh3_ != nullptr && XXH3_128bits_reset(xxh3_.get()) == XXH_OK, "an XXH3 begins");
  }
}

void Hasher::add(BytesView bytes) {
  if (const EVP_MD* method = method_of(algorithm_)) {
    if (context_ == nullptr) {
      context_.reset(EVP_MD_CTX_new());
      check(EVP_DigestInit_ex(context_.get(), method, nullptr) == 1, "a digest begins");
    }
    check(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1, "a digest goes on");
  } else if (algorithm_ == Algorithm::crc32) {
    crc_ = crc32_gzip_refl(static_cast<std::uint32_t>(crc_), octets(bytes), bytes.size());
  } else if (algorithm_ == Algorithm::crc32c) {
    // This function only reads its buffer, although its parameter is not const.
    crc_ = ~crc32_iscsi(const_cast<unsigned char*>(octets(bytes)), static_cast<int>(bytes.size()),
                        ~static_cast<std::uint32_t>(crc_));
  } else if (algorithm_ == Algorithm::crc64nvme) {
    crc_ = crc64_nvme(crc_, bytes);
  } else if (xxh64_ != nullptr) {
    XXH64_update(xxh64_.get(), bytes.data(), bytes.size());
  } else if (xxh3_ != nullptr) {
    XXH3_128bits_update(xxh3_.get(), bytes.data(), bytes.size());
  }
}

Bytes Hasher::finish() {
  if (xxh64_ != nullptr || xxh3_ != nullptr) {
    const Hasher done = std::exchange(*this, Hasher(algorithm_));
    if (done.xxh64_ != nullptr) return big_endian(XXH64_digest(done.xxh64_.get()));
    if (algorithm_ == Algorithm::xxhash3) return big_endian(XXH3_64bits_digest(done.xxh3_.get()));
    const XXH128_hash_t hash = XXH3_128bits_digest(done.xxh3_.get());
    return big_endian(hash.high64) + big_endian(hash.low64);
  }
  if (method_of(algorithm_) == nullptr) return crc_digest(algorithm_, std::exchange(crc_, 0));
  add({});
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  check(EVP_DigestFinal_ex(context_.get(), digest, &size) == 1, "a digest ends");
  context_.reset();
  return {reinterpret_cast<const char*>(digest), size};
}

Bytes digest_of(Algorithm algorithm, BytesView bytes) {
  Hasher hasher(algorithm);
  hasher.add(bytes);
  return hasher.finish();
}

Bytes hmac(Algorithm algorithm, BytesView key, BytesView text) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  check(HMAC(method_of(algorithm), key.data(), static_cast<int>(key.size()), octets(text),
             text.size(), digest, &size) != nullptr,
        "OpenSSL computes an HMAC");
  return {reinterpret_cast<const char*>(digest), size};
}

bool is_same_secret(BytesView a, BytesView b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

// Appending n bytes multiplies the earlier CRC by x to the power of 8n, modulo the polynomial.
void CrcJoiner::add(BytesView digest, std::uint64_t bytes) {
  const AlgorithmFacts& crc = facts_of(algorithm_);
  if (crc.crc_bits == 0) return;
  for (std::uint64_t power = 1ULL << (crc.crc_bits - 9); bytes != 0; bytes >>= 1) {
    if ((bytes & 1) != 0) crc_ = product(crc_, power, crc);
    power = product(power, power, crc);
  }
  std::uint64_t added = 0;
  for (const char c : digest) added = added << 8 | static_cast<unsigned char>(c);
  crc_ ^= added;
}

Bytes CrcJoiner::finish() const {
  return crc_digest(algorithm_, crc_);
}

}  // namespace coterie::s3
