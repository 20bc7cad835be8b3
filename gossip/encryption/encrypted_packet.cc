#include "gossip/encryption/encrypted_packet.h"

#include <sodium.h>

#include "base/codec.h"
#include "base/limits.h"

namespace coterie::gossip {
namespace {

constexpr BytesView magic_and_version = "CTGP\2";
constexpr std::size_t stamp_bytes = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES;
constexpr std::size_t stamp_at = 14;
constexpr std::size_t content_at = stamp_at + stamp_bytes;
static_assert(encryption_bytes == content_at + crypto_aead_xchacha20poly1305_ietf_ABYTES);
static_assert(sizeof(Key::Secret) == crypto_aead_xchacha20poly1305_ietf_KEYBYTES);
/// A packet is rejected if its sender's uptime is at or above this limit, so that adding uptimes
/// cannot overflow.
constexpr std::uint64_t uptime_end_ns = 1ULL << 61;

}  // namespace

Bytes encode_stamp(const Stamp& stamp) {
  Bytes out;
  ByteWriter writer(out);
  for (const std::uint64_t half : stamp.process) writer.u64(half);
  writer.u64(static_cast<std::uint64_t>(stamp.uptime.count()));
  return out;
}

std::optional<Stamp> decode_stamp(BytesView bytes) {
  ByteReader reader(bytes);
  Stamp stamp;
  for (std::uint64_t& half : stamp.process) half = reader.u64();
  const std::uint64_t uptime_ns = reader.u64();
  if (!reader.finished() || uptime_ns >= uptime_end_ns) return std::nullopt;
  stamp.uptime = Duration(static_cast<Duration::rep>(uptime_ns));
  return stamp;
}

bool is_encrypted(BytesView packet) {
  return packet.starts_with(magic_and_version);
}

std::optional<EncryptedHeader> read_encrypted_header(BytesView packet) {
  using Kind = EncryptedHeader::Kind;
  if (!is_encrypted(packet) || packet.size() < encryption_bytes ||
      packet.size() > limits::gossip_packet_bytes) {
    return std::nullopt;
  }
  ByteReader reader(packet.substr(magic_and_version.size()));
  EncryptedHeader header;
  header.kind = static_cast<Kind>(reader.u8());
  header.key_id = reader.u32();
  header.sender = reader.u32();
  const auto stamp = decode_stamp(reader.raw(stamp_bytes));
  if (!stamp || header.kind < Kind::gossip || header.kind > Kind::response) return std::nullopt;
  header.stamp = *stamp;
  return header;
}

Bytes encrypt(const EncryptedHeader& header, BytesView content, const Key& key) {
  Bytes packet(magic_and_version);
  ByteWriter writer(packet);
  writer.u8(static_cast<std::uint8_t>(header.kind));
  writer.u32(header.key_id);
  writer.u32(header.sender);
  writer.raw(encode_stamp(header.stamp));
  packet.resize(content.size() + encryption_bytes);
  auto* bytes = reinterpret_cast<unsigned char*>(packet.data());
  crypto_aead_xchacha20poly1305_ietf_encrypt(
      bytes + content_at, nullptr, reinterpret_cast<const unsigned char*>(content.data()),
      content.size(), bytes, content_at, nullptr, bytes + stamp_at, key.secret.data());
  return packet;
}

std::optional<Bytes> decrypt(BytesView packet, const Key& key) {
  if (packet.size() < encryption_bytes) return std::nullopt;
  Bytes content(packet.size() - encryption_bytes, '\0');
  const auto* bytes = reinterpret_cast<const unsigned char*>(packet.data());
  const int result = crypto_aead_xchacha20poly1305_ietf_decrypt(
      reinterpret_cast<unsigned char*>(content.data()), nullptr, nullptr, bytes + content_at,
      packet.size() - content_at, bytes, content_at, bytes + stamp_at, key.secret.data());
  if (result != 0) return std::nullopt;
  return content;
}

}  // namespace coterie::gossip
