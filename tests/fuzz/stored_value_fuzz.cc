#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "base/sealed_file.h"
#include "storage/records/record.h"
#include "storage/values/packer.h"
#include "storage/values/value_ledger.h"
#include "storage/values/value_reference.h"

/// Reads the input as each stored form of a value, and checks that packing it loses nothing.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace coterie;
  const BytesView input(reinterpret_cast<const char*>(data), size);
  const ValueName name{.key = "key"};
  const auto fill = [](std::span<unsigned char> bytes) { std::ranges::fill(bytes, 0); };
  for (const DataKeys& keys : {DataKeys{}, DataKeys{.by_number = {{1, SecretKey{}}}}}) {
    Packer packer(keys, fill, 16);
    Bytes stored;
    Bytes buffer;
    (void)packer.unpack(name, input, buffer);
    (void)packer.unpack_outline(name.key, packer.stored_outline(name, input, true, stored), buffer);
    if (!packer.pack(name, input, static_cast<Compression>(size % 3), stored)) stored = input;
    check(packer.unpack(name, stored, buffer) == input, "a packed value comes back");
  }
  const Bytes outline = outline_of(name.key, input);
  check(outline.empty() || decode_record(name.key, outline).has_value(), "an outline is a record");
  (void)ValueReference::decode(name.key, input);
  (void)value_ledger::decode_list(SealedFile{.name = "list"}.seal(input));
  return 0;
}
