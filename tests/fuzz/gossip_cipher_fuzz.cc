#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "gossip/encryption/cipher.h"

using namespace coterie;
using namespace coterie::gossip;

namespace {

/// Appends the right checksum, which a fuzzer would not find.
void read_keys(BytesView bytes) {
  Bytes file(bytes);
  ByteWriter(file).u64(hash64(bytes));
  auto keys = KeySet::decode(file);
  if (!keys) return;
  keys->add({7});
  check(KeySet::decode(keys->encode()).has_value(),
        "keys that were read can be changed and stored");
}

/// Reads the bytes as a list of packets with their lengths. Encrypts each with the right key.
void play_with_key(BytesView bytes, Cipher& cipher, const Key& key) {
  ByteReader reader(bytes);
  Instant now;
  while (reader.ok()) {
    now += std::chrono::milliseconds(reader.u16());
    const BytesView packet = reader.sized();
    auto header = read_encrypted_header(packet);
    if (!header) continue;
    header->key_id = key.id;
    const Bytes real = encrypt(*header, packet.substr(encryption_bytes), key);
    static_cast<void>(cipher.receive(now, real));
    check(cipher.receive(now, real).packets.empty(), "no packet passes twice");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView bytes(reinterpret_cast<const char*>(data), size);
  KeySet keys;
  keys.add({1});
  Cipher cipher(Instant{}, {}, keys);
  const auto received = cipher.receive(Instant{}, bytes);
  check(received.packets.empty() && !received.reply, "without the key, a packet has no effect");
  play_with_key(bytes, cipher, *keys.used());
  read_keys(bytes);
  return 0;
}
