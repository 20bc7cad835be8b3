#include "redis_formats/partition_key.h"

#include <array>
#include <cstdint>

#include "base/codec.h"
#include "base/hash.h"
#include "ring/token.h"

namespace coterie::redis {
namespace {

constexpr std::size_t longest_plain_tag = 392;

/// Returns a two-byte hash tag that maps to the Redis Cluster hash slot `slot`.
BytesView short_tag_in(std::uint16_t slot) {
  static const auto tags = [] {
    std::array<std::array<char, 2>, 16384> out{};
    for (unsigned both = 0; both <= 0xffffU; ++both) {
      const std::array tag = {static_cast<char>(both >> 8U), static_cast<char>(both)};
      if (tag[0] != '}' && tag[1] != '}') out[slot_of({tag.data(), tag.size()})] = tag;
    }
    return out;
  }();
  return {tags[slot].data(), tags[slot].size()};
}

}  // namespace

BytesView tag_of(BytesView key) {
  const auto open = key.find('{');
  const auto close = open == BytesView::npos ? open : key.find('}', open + 1);
  if (close == BytesView::npos || close == open + 1) return key;
  return key.substr(open + 1, close - open - 1);
}

Bytes partition_key_of(BytesView key) {
  Bytes buffer;
  return Bytes(partition_key_of(key, buffer));
}

BytesView partition_key_of(BytesView key, Bytes& buffer) {
  const BytesView tag = tag_of(key);
  if (!tag.empty() && tag.size() <= longest_plain_tag) return tag;
  // An empty or long Redis hash tag is replaced by its hash. If two tags collide, their keys share
  // a register. That is harmless, because a register stores each key in full.
  buffer = '{';
  buffer += short_tag_in(slot_of(key));
  buffer += '}';
  ByteWriter(buffer).u64(hash64(tag));
  return buffer;
}

}  // namespace coterie::redis
