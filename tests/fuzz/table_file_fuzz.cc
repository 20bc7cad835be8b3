#include <sys/mman.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "storage/lmdb/lmdb_files.h"
#include "storage/runs/sorted_files.h"

namespace coterie {
namespace {

/// Copies the items at both ends of a file, and seeks their keys. No guard covers the copying.
void read_both_ends(const runs::SortedFile& file) {
  using enum runs::SortedCursor::Move;
  constexpr auto good = runs::SortedCursor::Found::item;
  constexpr int steps_most = 20;
  const auto walker = file.cursor();
  const auto seeker = file.cursor();
  runs::SortedCursor::Item item;
  for (const auto& [start, onward] : {std::pair(first, next), std::pair(last, previous)}) {
    for (int step = 0; step < steps_most; ++step) {
      if (walker->move(step == 0 ? start : onward, item) != good) break;
      const Bytes copy = Bytes(item.key).append(item.value);
      if (seeker->seek(copy, item) == good) check(!item.key.empty(), "an item has a key");
    }
  }
  Bytes filter(64, '\0');
  (void)file.read_filter(0, filter);
}

}  // namespace
}  // namespace coterie

/// Reads the input as the file of a run, as its remains, and as a `data.mdb`.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace coterie;
  const int file = ::memfd_create("table file", MFD_CLOEXEC);
  check(std::cmp_equal(::write(file, data, size), size), "the input is in a file");
  LmdbFiles files("/proc/self/fd");
  const std::string name = std::to_string(file);
  if (const auto run = files.open(name)) read_both_ends(**run);
  if (const auto remains = files.open_remains(name); remains && *remains) read_both_ends(**remains);
  if (const auto old = files.open_main(name)) {
    for (const auto& part : old->parts) read_both_ends(*part.file);
  }
  ::close(file);
  return 0;
}
