#include "storage/values/packer.h"

#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/packing/compression.h"
#include "storage/records/record.h"

namespace coterie {
namespace {

constexpr std::uint64_t outline_size_seed = 0x636f746572696533;

/// Adds the size of the values that an outline leaves out. An outline cannot tell a delete from a
/// part of a counter, so a record with either gets no size.
void append_value_bytes(BytesView record, Bytes& outline) {
  const auto decoded = decode_checked_record(record);
  if (!decoded) return;
  std::size_t bytes = 0;
  for (const Sibling& sibling : decoded->siblings) {
    if (sibling.is_delete) return;
    bytes += sibling.value.size();
  }
  ByteWriter writer(outline);
  writer.u32(static_cast<std::uint32_t>(bytes));
  writer.u64(hash64(outline, outline_size_seed));
}

std::optional<std::uint32_t> take_value_bytes(BytesView& outline) {
  constexpr std::size_t added_bytes = sizeof(std::uint32_t) + sizeof(std::uint64_t);
  if (outline.size() < added_bytes) return std::nullopt;
  ByteReader reader(outline.substr(outline.size() - added_bytes));
  const std::uint32_t bytes = reader.u32();
  const BytesView covered = outline.substr(0, outline.size() - reader.left());
  if (reader.u64() != hash64(covered, outline_size_seed)) return std::nullopt;
  outline.remove_suffix(added_bytes);
  return bytes;
}

}  // namespace

/// The parts of a packed value (docs/reference/storage-formats.md).
struct Packer::Envelope {
  static constexpr std::uint8_t compression_bits = 3;
  static constexpr std::uint8_t sealed = 4;
  static constexpr std::uint8_t has_outline = 8;
  static constexpr std::uint8_t is_outline = 16;

  std::uint8_t flags = 0;
  BytesView outline{};
  std::uint64_t key_number = 0;
  BytesView payload{};

  [[nodiscard]] Compression compression() const {
    return static_cast<Compression>(flags & compression_bits);
  }

  [[nodiscard]] static std::optional<Envelope> decode(BytesView stored) {
    ByteReader reader(stored);
    if (reader.raw(1) != BytesView(&packed_mark, 1)) return std::nullopt;
    Envelope out{.flags = reader.u8()};
    if ((out.flags & has_outline) != 0) out.outline = reader.sized();
    if ((out.flags & sealed) != 0) out.key_number = reader.varint();
    out.payload = reader.raw(reader.left());
    if (!reader.ok() || out.flags >= 2 * is_outline) return std::nullopt;
    return out;
  }
};

Packer::Packer(const DataKeys& keys, const FillRandom& fill, std::size_t large_bytes)
    : takes_plain_(keys.takes_plain), large_bytes_(large_bytes) {
  for (const auto& [number, key] : keys.by_number) ciphers_.try_emplace(number, key, fill);
}

/// Returns what the tag covers besides the value. So a value is valid only under its own key.
BytesView Packer::context(ValueName name, std::uint8_t flags) {
  context_.assign({static_cast<char>(name.space), static_cast<char>(flags)});
  return context_.append(name.key);
}

/// Encodes an envelope whose payload is not encrypted yet.
void Packer::wrap(ValueName name, const Envelope& envelope, Bytes& out) {
  auto flags = envelope.flags;
  if (!ciphers_.empty()) flags |= Envelope::sealed;
  if (!envelope.outline.empty()) flags |= Envelope::has_outline;
  out.assign({packed_mark, static_cast<char>(flags)});
  ByteWriter writer(out);
  if (!envelope.outline.empty()) writer.sized(envelope.outline);
  if (ciphers_.empty()) return writer.raw(envelope.payload);
  auto& [number, cipher] = *ciphers_.rbegin();
  writer.varint(number);
  cipher.seal(context(name, flags), envelope.payload, out);
}

bool Packer::pack_value(ValueName name, BytesView value, Compression compression, bool is_trusted,
                        Bytes& out) {
  compressed_.clear();
  const bool shrinks = compress(compression, value, compressed_);
  if (!shrinks && ciphers_.empty() && is_plain(name.space, value)) return false;
  Bytes outline;
  if (is_plain(name.space, value) && !stored_outline(name, value, is_trusted, outline).empty() &&
      !ciphers_.empty()) {
    wrap(name, {.flags = Envelope::is_outline, .payload = outline}, out);
    outline = out;
  }
  wrap(name,
       {.flags = std::to_underlying(shrinks ? compression : Compression::none),
        .outline = outline,
        .payload = shrinks ? BytesView(compressed_) : value},
       out);
  return true;
}

bool Packer::pack(ValueName name, BytesView value, Compression compression, Bytes& out) {
  return holds_user_data(name.space) && pack_value(name, value, compression, true, out);
}

std::optional<BytesView> Packer::unwrap(ValueName name, BytesView stored, bool is_outline,
                                        Bytes& buffer) {
  if (!holds_user_data(name.space)) return stored;
  if (is_plain(name.space, stored)) return takes_plain_ ? std::optional(stored) : std::nullopt;
  const auto envelope = Envelope::decode(stored);
  if (!envelope || ((envelope->flags & Envelope::is_outline) != 0) != is_outline) {
    return std::nullopt;
  }
  const bool is_compressed = envelope->compression() != Compression::none;
  BytesView payload = envelope->payload;
  if ((envelope->flags & Envelope::sealed) != 0) {
    const auto cipher = ciphers_.find(envelope->key_number);
    Bytes& opened = is_compressed ? compressed_ : buffer;
    if (cipher == ciphers_.end() ||
        !cipher->second.open(context(name, envelope->flags), payload, opened)) {
      return std::nullopt;
    }
    payload = opened;
  } else if (!takes_plain_) {
    return std::nullopt;
  }
  if (!is_compressed) return payload;
  buffer.clear();
  if (!decompress(envelope->compression(), payload, limits::unpacked_value_bytes, buffer)) {
    return std::nullopt;
  }
  return buffer;
}

std::optional<BytesView> Packer::unpack(ValueName name, BytesView stored, Bytes& buffer) {
  return unwrap(name, stored, false, buffer);
}

std::optional<BytesView> Packer::unpack_outline(BytesView key, BytesView stored, Bytes& buffer,
                                                std::optional<std::uint32_t>* value_bytes) {
  auto outline = unwrap({.space = Space::records, .key = key}, stored, true, buffer);
  const auto left_out = outline ? take_value_bytes(*outline) : std::nullopt;
  if (value_bytes != nullptr) *value_bytes = left_out;
  return outline;
}

bool Packer::reseal(ValueName name, BytesView stored, Bytes& out) {
  if (ciphers_.empty()) return false;
  const auto old = Envelope::decode(stored);
  if (old && (old->flags & Envelope::sealed) != 0 && old->key_number == ciphers_.rbegin()->first) {
    return false;
  }
  Bytes buffer;
  const auto value = unpack(name, stored, buffer);
  return value &&
         pack_value(name, *value, old ? old->compression() : Compression::none, false, out);
}

BytesView Packer::stored_outline(ValueName name, BytesView stored, bool is_trusted,
                                 Bytes& buffer) const {
  if (name.space != Space::records) return {};
  if (!is_plain(name.space, stored)) return Envelope::decode(stored).value_or(Envelope{}).outline;
  // An outline gets a checksum of its own, which must not vouch for a damaged record.
  if (stored.size() < large_bytes_ || (!is_trusted && !open_record(name.key, stored))) return {};
  buffer = outline_of(name.key, stored);
  append_value_bytes(stored, buffer);
  return buffer;
}

}  // namespace coterie
