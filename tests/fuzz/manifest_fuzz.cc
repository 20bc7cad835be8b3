#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/check.h"
#include "base/sealed_file.h"
#include "storage/runs/manifest.h"

/// Reads the input as the content of a manifest, and checks that a good one can be stored again.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace coterie;
  const BytesView input(reinterpret_cast<const char*>(data), size);
  const auto open = [](const runs::FileFacts& facts) {
    return std::make_shared<const runs::RunFile>(facts, "", nullptr);
  };
  const auto version = runs::decode_manifest(SealedFile{.name = "manifest"}.seal(input), open);
  if (!version) return 0;
  const Bytes encoded = runs::encode_manifest(*version);
  const auto again = runs::decode_manifest(encoded, open);
  check(again && runs::encode_manifest(*again) == encoded, "a manifest comes back");
  return 0;
}
