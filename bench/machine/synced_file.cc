#include "bench/machine/synced_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>

#include "bench/machine/probe.h"

namespace coterie::bench {

Result<SyncedFile> SyncedFile::make(const std::string& directory) {
  std::string path = directory + "/coterie-probe-XXXXXX";
  SyncedFile made(FileDescriptor(::mkostemp(path.data(), O_CLOEXEC)));
  if (!made.file_.is_open()) return io("a file in " + directory);
  ::unlink(path.c_str());
  // Write the whole file once, so that later writes need not allocate space.
  const std::string zeros(1U << 20, '\0');
  while (made.at_ < file_bytes) {
    if (auto written = made.write(zeros); !written) return std::unexpected(written.error());
  }
  if (::fsync(made.file_.get()) != 0) return io("fsync");
  return made;
}

Result<void> SyncedFile::append(std::string_view bytes) {
  if (auto written = write(bytes); !written) return written;
  if (::fdatasync(file_.get()) != 0) return io("fdatasync");
  return {};
}

Result<void> SyncedFile::write(std::string_view bytes) {
  if (at_ + bytes.size() > file_bytes) at_ = 0;
  if (::pwrite(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(at_)) !=
      static_cast<ssize_t>(bytes.size())) {
    return io("write");
  }
  at_ += bytes.size();
  return {};
}

}  // namespace coterie::bench
