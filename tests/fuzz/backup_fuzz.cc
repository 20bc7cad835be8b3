#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "base/wire/backup.h"
#include "base/wire/file_index.h"
#include "base/wire/snapshot_copies.h"

using namespace coterie;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView input(reinterpret_cast<const char*>(data), size);
  const auto check_encoding = [input](const auto& decoded) {
    check(!decoded || wire::encode(*decoded) == input, "each value has one encoding");
  };
  check_encoding(wire::decode_register_head(input));
  check_encoding(wire::decode_register_record(input));
  check_encoding(wire::decode_backup_page(input));
  check_encoding(wire::decode_changes_read(input));
  check_encoding(wire::decode_changes_reply(input));
  check_encoding(wire::decode_restored_sibling(input));
  const auto scan = wire::decode_backup_scan(input);
  check(!scan || wire::encode(*scan).size() == size, "a scan keeps its size");
  const auto siblings = wire::decode_siblings(input);
  check(!siblings || wire::encode_siblings(*siblings) == input, "siblings have one encoding");
  const auto step = file_restore::decode_request(input);
  check(!step || encode(*step).size() == 1 + size, "a step of a restore keeps its size");
  Bytes copies;
  for (const wire::SnapshotCopy& copy : wire::read_copies(input)) wire::append_copy(copies, copy);
  check(input.starts_with(copies), "copies have one encoding");
  return 0;
}
