#include "storage/lmdb/mapped_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstdint>

#include "storage/lmdb/environment.h"

namespace coterie::lmdb {
namespace {

/// A damaged page can point up to 128 KiB beyond itself. The map is longer than the file, so such a
/// read raises SIGBUS and cannot reach other memory.
constexpr std::size_t spare_map_bytes = 4U << 20;

/// Returns an error code of LMDB or of the system, or 0.
int read_meta_page(int file, off_t offset, MetaPage& meta) {
  const ssize_t bytes = ::pread(file, &meta, sizeof meta, offset);
  if (bytes < 0) return errno;
  const bool is_whole = static_cast<std::size_t>(bytes) == sizeof meta;
  if (!is_whole || (meta.head.flags & meta_page) == 0 || meta.magic != meta_magic) {
    return MDB_INVALID;
  }
  return meta.version == data_version ? 0 : MDB_VERSION_MISMATCH;
}

/// Returns an error code of LMDB or of the system, or 0.
int read_newest_meta_page(int file, MetaPage& meta) {
  MetaPage second;
  int code = read_meta_page(file, 0, meta);
  if (code == 0) code = read_meta_page(file, meta.free_pages.page_bytes, second);
  if (code != 0) return code;
  // With a page size of 0, `second` is the first page again, and the check below fails.
  if (second.transaction > meta.transaction) meta = second;
  const std::size_t bytes = meta.free_pages.page_bytes;
  const bool is_page_size =
      std::has_single_bit(bytes) && bytes >= smallest_page_bytes && bytes <= largest_page_bytes;
  return is_page_size ? 0 : MDB_CORRUPTED;
}

}  // namespace

Result<std::shared_ptr<const MappedFile>> MappedFile::open(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  struct stat facts {};
  MetaPage meta;
  int code = file < 0 || ::fstat(file, &facts) != 0 ? errno : read_newest_meta_page(file, meta);
  const std::size_t bytes = static_cast<std::size_t>(facts.st_size) + spare_map_bytes;
  void* map = nullptr;
  if (code == 0) map = ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, file, 0);
  if (map == MAP_FAILED) code = errno;
  if (file >= 0) ::close(file);
  if (code != 0) return refuse(code, "cannot open " + path);
  // This stops the kernel from reading more pages than a random read needs.
  (void)::madvise(map, bytes, MADV_RANDOM);
  return std::make_shared<const MappedFile>(BytesView(static_cast<const char*>(map), bytes), meta);
}

MappedFile::MappedFile(BytesView map, const MetaPage& meta)
    : map_(map),
      page_bytes_(meta.free_pages.page_bytes),
      // Pages after `last_page` are left from a transaction that was never committed.
      pages_(std::min(meta.last_page + 1,
                      (map.size() - spare_map_bytes + page_bytes_ - 1) / page_bytes_)),
      main_(meta.main) {}

MappedFile::~MappedFile() {
  ::munmap(const_cast<char*>(map_.data()), map_.size());
}

void ask_for_pages(const char* begin, std::size_t bytes) {
  static const auto page_bytes = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  const auto before = reinterpret_cast<std::uintptr_t>(begin) % page_bytes;
  // This is only an optimization, so errors are ignored.
  (void)::madvise(const_cast<char*>(begin) - before, before + bytes, MADV_WILLNEED);
}

}  // namespace coterie::lmdb
