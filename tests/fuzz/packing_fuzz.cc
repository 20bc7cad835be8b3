#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "base/packing/compression.h"
#include "base/packing/key_file.h"
#include "base/wire/codec.h"
#include "node/peers/bundles.h"

using namespace coterie;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView input(reinterpret_cast<const char*>(data), size);
  constexpr std::size_t most_bytes = 1U << 20;
  for (const Compression method : {Compression::lz4, Compression::zstd}) {
    Bytes plain;
    const bool is_whole = decompress(method, input, most_bytes, plain).has_value();
    check(plain.size() <= (is_whole ? most_bytes : 0), "the result is bounded");
    Bytes packed;
    if (!compress(method, input, packed)) continue;
    plain.clear();
    check(decompress(method, packed, size, plain) && plain == input, "compressed bytes come back");
  }
  const auto take = [](const wire::FrameHeader& header, BytesView body) {
    check(header.body_bytes == body.size(), "a frame of a bundle is whole");
  };
  if (size > 0) {
    const Bytes bundle = wire::encode(wire::Bundle{.frames = input}, {});
    (void)Bundles::open(BytesView(bundle).substr(wire::header_bytes), take);
  }
  const auto keys = parse_key_file(input);
  check(!keys || !keys->empty(), "a key file has a key");
  return 0;
}
