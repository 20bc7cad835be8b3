#include "gossip/encryption/key_set.h"

#include <sodium.h>

#include <algorithm>
#include <cstring>
#include <tuple>

#include "base/codec.h"
#include "base/hash.h"
#include "base/ids.h"
#include "base/limits/gossip_limits.h"

namespace coterie::gossip {
namespace {

constexpr std::uint16_t key_set_format = 1;

std::uint32_t id_of(const Key::Secret& secret) {
  std::array<unsigned char, crypto_generichash_BYTES> hash{};
  crypto_generichash(hash.data(), hash.size(), secret.data(), secret.size(), nullptr, 0);
  std::uint32_t id = 0;
  std::memcpy(&id, hash.data(), sizeof id);
  return id;
}

/// Orders gossip keys by number. Two nodes may each create a key with the same number, so ties are
/// broken by comparing the secrets.
bool is_older(const Key& a, const Key& b) {
  return std::tie(a.number, a.secret) < std::tie(b.number, b.secret);
}

}  // namespace

std::string key_name(std::uint32_t id) {
  return to_hex(std::uint64_t{id}).substr(8);
}

std::uint32_t KeySet::add(const Key::Secret& secret) {
  const Key key{.number = keys_.empty() ? 1 : keys_.back().number + 1,
                .secret = secret,
                .id = id_of(secret),
                .stage = keys_.empty() ? KeyStage::used : KeyStage::accepted};
  insert(key);
  forget_old_keys();
  return key.id;
}

bool KeySet::advance(std::uint32_t id, KeyStage stage) {
  const auto key = std::ranges::find(keys_.rbegin(), keys_.rend(), id, &Key::id);
  if (key == keys_.rend()) return false;
  key->stage = std::max(key->stage, stage);
  forget_old_keys();
  return true;
}

void KeySet::merge(const KeySet& other) {
  for (const Key& key : other.keys_) insert(key);
  forget_old_keys();
}

void KeySet::insert(const Key& key) {
  const auto at = std::ranges::lower_bound(keys_, key, is_older);
  if (at == keys_.end() || is_older(key, *at)) {
    keys_.insert(at, key);
  } else {
    at->stage = std::max(at->stage, key.stage);
  }
}

void KeySet::forget_old_keys() {
  const auto sole = std::ranges::find(keys_.rbegin(), keys_.rend(), KeyStage::sole, &Key::stage);
  if (sole != keys_.rend()) keys_.erase(keys_.begin(), sole.base() - 1);
  while (keys_.size() > limits::gossip_keys) {
    keys_.erase(std::ranges::find_if(
        keys_, [this](const Key& key) { return key.stage != KeyStage::sole && &key != used(); }));
  }
}

const Key* KeySet::used() const {
  const auto key = std::find_if(keys_.rbegin(), keys_.rend(),
                                [](const Key& each) { return each.stage >= KeyStage::used; });
  return key == keys_.rend() ? nullptr : &*key;
}

Bytes KeySet::encode() const {
  Bytes out;
  ByteWriter writer(out);
  writer.u16(key_set_format);
  writer.u8(static_cast<std::uint8_t>(keys_.size()));
  for (const Key& key : keys_) {
    writer.u64(key.number);
    writer.u8(static_cast<std::uint8_t>(key.stage));
    for (const unsigned char byte : key.secret) writer.u8(byte);
  }
  writer.u64(hash64(out));
  return out;
}

Result<KeySet> KeySet::decode(BytesView bytes) {
  const auto damaged = [] { return fail(ErrorCode::corrupt, "the gossip keys are damaged"); };
  ByteReader reader(bytes);
  if (reader.u16() > key_set_format) {
    return fail(ErrorCode::unsupported_version, "the gossip keys have a newer format");
  }
  KeySet out;
  for (std::uint8_t left = reader.u8(); left > 0; --left) {
    Key key;
    key.number = reader.u64();
    key.stage = static_cast<KeyStage>(reader.u8());
    for (unsigned char& byte : key.secret) byte = reader.u8();
    if (key.stage < KeyStage::accepted || key.stage > KeyStage::sole) return damaged();
    key.id = id_of(key.secret);
    out.insert(key);
  }
  out.forget_old_keys();
  if (!out.keys_.empty() && out.used() == nullptr) return damaged();
  // Re-encoding valid input must give the same bytes. This one comparison verifies the length, the
  // key order and the checksum.
  if (out.encode() != bytes) return damaged();
  return out;
}

}  // namespace coterie::gossip
