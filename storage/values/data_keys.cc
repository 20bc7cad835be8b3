#include "storage/values/data_keys.h"

#include <cstring>

#include "base/codec.h"
#include "base/sealed_file.h"

namespace coterie {
namespace {

/// The checksum of this envelope tells damage from a wrong key.
constexpr SealedFile wrapped_keys{
    .name = "the list of encryption keys in the table",
    .advice = "start the node with --recover-as and --discard-data to refill it"};

Result<DataKeys> decode_data_keys(BytesView plain) {
  ByteReader reader(plain);
  DataKeys out{.by_number = {}, .takes_plain = reader.u8() != 0};
  while (reader.ok() && reader.left() > 0) {
    SecretKey& key = out.by_number[reader.varint()];
    const BytesView bytes = reader.raw(key.size());
    if (reader.ok()) std::memcpy(key.data(), bytes.data(), key.size());
  }
  if (!reader.ok() || out.by_number.empty()) return wrapped_keys.damaged();
  return out;
}

UnlockedKeys with_new_key(DataKeys keys, const FillRandom& fill) {
  const std::uint64_t number = keys.by_number.empty() ? 1 : keys.by_number.rbegin()->first + 1;
  fill(keys.by_number[number]);
  return {.keys = std::move(keys), .has_changed = true};
}

}  // namespace

DataKeys DataKeys::newest_only() const {
  return {.by_number = {*by_number.rbegin()}, .takes_plain = false};
}

Bytes DataKeys::wrapped(const EncryptionOptions& options) const {
  Bytes plain;
  ByteWriter writer(plain);
  writer.u8(takes_plain ? 1 : 0);
  for (const auto& [number, key] : by_number) {
    writer.varint(number);
    plain.append(key.begin(), key.end());
  }
  Bytes sealed;
  Cipher(options.keys.front(), options.fill).seal(meta_key, plain, sealed);
  return wrapped_keys.seal(sealed);
}

Result<UnlockedKeys> unlock_keys(const Table& table, const EncryptionOptions& options) {
  const auto stored = table.get(Space::meta, DataKeys::meta_key);
  if (!stored) return std::unexpected(stored.error());
  if (!*stored && options.keys.empty()) return UnlockedKeys{};
  if (!*stored) {
    bool is_new_table = true;
    const auto scanned = table.scan(Space::meta, {}, {}, [&](BytesView, BytesView) {
      is_new_table = false;
      return false;
    });
    if (!scanned) return std::unexpected(scanned.error());
    return with_new_key({.by_number = {}, .takes_plain = !is_new_table}, options.fill);
  }
  if (options.keys.empty()) {
    return fail(ErrorCode::invalid_argument,
                "the data is encrypted, but storage.key_file is not set; set it to the file with "
                "this node's key. No data was changed");
  }
  const auto sealed = wrapped_keys.unseal(**stored);
  if (!sealed) return std::unexpected(sealed.error());
  for (const SecretKey& key : options.keys) {
    Bytes plain;
    if (!Cipher(key, options.fill).open(DataKeys::meta_key, *sealed, plain)) continue;
    auto keys = decode_data_keys(plain);
    if (!keys) return std::unexpected(keys.error());
    if (&key == options.keys.data()) return UnlockedKeys{.keys = *std::move(keys)};
    return with_new_key(*std::move(keys), options.fill);
  }
  return fail(ErrorCode::invalid_argument,
              "the data is encrypted with a key that is not in storage.key_file. To change the "
              "key, put the new one in the first line and the old one below it. No data was "
              "changed");
}

}  // namespace coterie
