#include <cstddef>
#include <cstdint>

#include "base/hash.h"
#include "tests/unit/backup/memory_files.h"
#include "tools/backup/directory.h"

using namespace coterie;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView input(reinterpret_cast<const char*>(data), size);
  backup::MemoryFiles files;
  files.all[backup::file_name(1)] = input;
  if (const auto chain = backup::Directory(files, {SecretKey{1}}).open(1)) {
    static_cast<void>(backup::verify_items(*chain, [](double) {}));
  }
  // The fuzzer cannot guess checksums, so the input is also read as a block with a right one.
  ByteWriter writer(files.all["block"]);
  writer.u32(static_cast<std::uint32_t>(size));
  writer.u64(hash64(input, 0));
  writer.raw(input);
  backup::Blocks blocks{.file = *files.open("block", FileSystem::Mode::read),
                        .name = "block",
                        .end = files.all["block"].size()};
  static_cast<void>(blocks.take());
  return 0;
}
