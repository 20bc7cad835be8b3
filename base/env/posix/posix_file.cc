#include "base/env/posix/posix_file.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <filesystem>
#include <system_error>

#include "base/check.h"
#include "base/env/descriptor_shortage.h"

namespace coterie {

namespace {

std::unexpected<Error> refuse(int number, const std::string& what, const std::string& path) {
  ErrorCode code = ErrorCode::io;
  if (number == ENOENT) code = ErrorCode::not_found;
  // EROFS stays `io`: the kernel makes a file system read-only when its disk fails.
  if (number == ENOSPC || number == EDQUOT) code = ErrorCode::read_only;
  std::string text =
      "cannot " + what + " '" + path + "': " + std::generic_category().message(number);
  if (!lacks_descriptors(number)) return fail(code, std::move(text));
  return fail(ErrorCode::read_only, text + descriptor_advice);
}

/// Retries a system call for as long as it fails with EINTR.
template <class Call>
auto uninterrupted(Call call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

class PosixFile final : public File {
 public:
  PosixFile(std::string path, FileDescriptor fd) : path_(std::move(path)), fd_(std::move(fd)) {}

  [[nodiscard]] Result<Bytes> read_at(std::uint64_t offset, std::size_t size) const override {
    Bytes bytes;
    if (auto done = read_into(offset, size, bytes); !done) return std::unexpected(done.error());
    return bytes;
  }

  [[nodiscard]] Result<void> read_into(std::uint64_t offset, std::size_t size,
                                       Bytes& out) const override {
    int error = 0;
    out.clear();
    out.resize_and_overwrite(size, [&](char* begin, std::size_t) {
      std::size_t have = 0;
      while (have < size) {
        const ssize_t got = uninterrupted([&] {
          return ::pread(fd_.get(), begin + have, size - have, static_cast<off_t>(offset + have));
        });
        if (got < 0) error = errno;
        if (got <= 0) break;
        have += static_cast<std::size_t>(got);
      }
      return have;
    });
    if (error != 0) return refuse(error, "read", path_);
    return {};
  }

  void prefetch(std::uint64_t offset, std::size_t size) const override {
    // The kernel may shorten a longer request.
    constexpr std::size_t step = 128U << 10;
    const std::uint64_t end = offset + size;
    for (std::uint64_t at = offset; at < end; at += step) {
      const auto bytes = static_cast<off_t>(std::min<std::uint64_t>(step, end - at));
      ::posix_fadvise(fd_.get(), static_cast<off_t>(at), bytes, POSIX_FADV_WILLNEED);
    }
    // The advice only begins the reads. Reading the last byte of each step waits for them.
    for (std::uint64_t at = offset; at < end; at += step) {
      (void)read_at(std::min(at + step, end) - 1, 1);
    }
  }

  [[nodiscard]] Result<void> write_at(std::uint64_t offset, BytesView bytes) override {
    while (!bytes.empty()) {
      const ssize_t put = uninterrupted([&] {
        return ::pwrite(fd_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
      });
      if (put < 0) return refuse(errno, "write", path_);
      if (put == 0) return refuse(ENOSPC, "write", path_);
      bytes.remove_prefix(static_cast<std::size_t>(put));
      offset += static_cast<std::uint64_t>(put);
    }
    return {};
  }

  [[nodiscard]] Result<void> sync() override {
    // A failed sync is not retried, because the kernel may already have dropped the unwritten
    // pages.
    if (uninterrupted([&] { return ::fdatasync(fd_.get()); }) == 0) return {};
    const int number = errno;
    // The kernel may also keep those pages, and call them clean. Evict them, so that the next run
    // reads only what the disk has.
    ::posix_fadvise(fd_.get(), 0, 0, POSIX_FADV_DONTNEED);
    return refuse(number, "sync", path_);
  }

  [[nodiscard]] Result<void> preallocate(std::uint64_t size) override {
    if (uninterrupted([&] { return ::fallocate(fd_.get(), 0, 0, static_cast<off_t>(size)); }) ==
        0) {
      return {};
    }
    if (errno != EOPNOTSUPP && errno != ENOSYS) return refuse(errno, "reserve space for", path_);
    const auto from = this->size();
    if (!from) return std::unexpected(from.error());
    // This file system does not support fallocate(), so reserve the space by appending zeros.
    const Bytes zeros(std::size_t{1} << 20, '\0');
    for (std::uint64_t at = *from; at < size; at += zeros.size()) {
      const auto count = static_cast<std::size_t>(std::min<std::uint64_t>(zeros.size(), size - at));
      if (auto written = write_at(at, BytesView(zeros).substr(0, count)); !written) return written;
    }
    return {};
  }

  [[nodiscard]] Result<void> truncate(std::uint64_t size) override {
    if (uninterrupted([&] { return ::ftruncate(fd_.get(), static_cast<off_t>(size)); }) < 0) {
      return refuse(errno, "shorten", path_);
    }
    return {};
  }

  [[nodiscard]] Result<std::uint64_t> size() const override {
    struct stat status {};
    if (::fstat(fd_.get(), &status) < 0) return refuse(errno, "read the size of", path_);
    return static_cast<std::uint64_t>(status.st_size);
  }

  [[nodiscard]] Result<std::uint64_t> names() const override {
    struct stat status {};
    if (::fstat(fd_.get(), &status) < 0) return refuse(errno, "count the names of", path_);
    return status.st_nlink;
  }

  [[nodiscard]] Result<void> punch(std::uint64_t offset, std::uint64_t size) override {
    const int done = uninterrupted([&] {
      return ::fallocate(fd_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                         static_cast<off_t>(offset), static_cast<off_t>(size));
    });
    if (done == 0) return {};
    if (errno != EOPNOTSUPP && errno != ENOSYS) return refuse(errno, "free a part of", path_);
    return fail(ErrorCode::refused, "the file system cannot free a part of '" + path_ + "'");
  }

 private:
  std::string path_;
  FileDescriptor fd_;
};

/// Asserts that a path does not escape the root directory. All paths come from our own code, so a
/// violation is a bug.
void check_relative(const std::string& path) {
  check(!path.starts_with('/') && ("/" + path + "/").find("/../") == std::string::npos,
        "paths stay below the file system's root");
}

/// Converts a path relative to the root directory for use in a system call: an empty path becomes
/// ".".
const char* below_root(const std::string& path) {
  return path.empty() ? "." : path.c_str();
}

FileDescriptor open_at(int directory, const char* path, int flags) {
  return FileDescriptor(
      uninterrupted([&] { return ::openat(directory, path, flags | O_CLOEXEC, 0640); }));
}

/// Syncs a directory without opening it, by syncing its whole file system. Returns false if that
/// fails, or if `root` lies on another file system.
bool sync_file_system(int root, const char* directory) {
  struct stat of_root {};
  struct stat of_directory {};
  return ::fstat(root, &of_root) == 0 && ::fstatat(root, directory, &of_directory, 0) == 0 &&
         of_root.st_dev == of_directory.st_dev && ::syncfs(root) == 0;
}

/// Turns off btrfs copy-on-write for new files in this directory. With copy-on-write, every
/// overwrite allocates new disk space instead of using the space reserved for the file.
void write_in_place(int directory) {
  struct statfs system {};
  int flags = 0;
  if (::fstatfs(directory, &system) != 0 || system.f_type != BTRFS_SUPER_MAGIC) return;
  if (::ioctl(directory, FS_IOC_GETFLAGS, &flags) != 0) return;
  flags |= FS_NOCOW_FL;
  // Continue even if copy-on-write cannot be turned off. A later write may then run out of disk
  // space despite its reservation, but that write returns an error, so no data is lost.
  [[maybe_unused]] const int set = ::ioctl(directory, FS_IOC_SETFLAGS, &flags);
}

/// Creates a directory and any missing parents. Each new directory's parent is synced, so that the
/// new directory survives a power loss.
Result<void> make_with_parents(const std::filesystem::path& path) {
  const auto parent = path.has_filename() ? path.parent_path() : path.parent_path().parent_path();
  int made = ::mkdir(path.c_str(), 0750);
  if (made < 0 && errno == ENOENT && !parent.empty() && parent != path) {
    if (auto above = make_with_parents(parent); !above) return above;
    made = ::mkdir(path.c_str(), 0750);
  }
  if (made < 0 && errno == EEXIST) return {};
  if (made < 0) return refuse(errno, "create the directory", path);
  const auto fd = open_at(AT_FDCWD, parent.empty() ? "." : parent.c_str(), O_RDONLY | O_DIRECTORY);
  // Syncing the parent directory requires read permission. Without it, skip the sync and report
  // success, since the new directory does exist.
  if (!fd.is_open() && errno == EACCES) return {};
  if (!fd.is_open() || uninterrupted([&] { return ::fsync(fd.get()); }) < 0) {
    return refuse(errno, "sync the directory", parent);
  }
  return {};
}

}  // namespace

PosixFileSystem::PosixFileSystem(std::string root, FileDescriptor directory)
    : root_(std::move(root)), directory_(std::move(directory)) {}

Result<std::unique_ptr<PosixFileSystem>> PosixFileSystem::open(const std::string& root) {
  if (auto made = make_with_parents(root); !made) return std::unexpected(made.error());
  FileDescriptor directory = open_at(AT_FDCWD, root.c_str(), O_RDONLY | O_DIRECTORY);
  if (!directory.is_open()) return refuse(errno, "open the directory", root);
  write_in_place(directory.get());
  return std::unique_ptr<PosixFileSystem>(new PosixFileSystem(root, std::move(directory)));
}

Result<std::unique_ptr<File>> PosixFileSystem::open(const std::string& path, Mode mode) {
  check_relative(path);
  int flags = O_RDONLY;
  if (mode == Mode::read_write) flags = O_RDWR;
  if (mode == Mode::create) flags = O_RDWR | O_CREAT;
  FileDescriptor fd = open_at(directory_.get(), path.c_str(), flags);
  if (!fd.is_open()) {
    const int number = errno;
    auto refusal = refuse(number, "open", root_ + "/" + path);
    // Unlike a lack of descriptors or rights, these errors mean that the disk has lost the file.
    const bool is_lost = number == EIO || number == EUCLEAN || number == EBADMSG;
    if (is_lost && mode == Mode::read) refusal.error().code = ErrorCode::corrupt;
    return refusal;
  }
  return std::make_unique<PosixFile>(root_ + "/" + path, std::move(fd));
}

Result<void> PosixFileSystem::make_directory(const std::string& path) {
  check_relative(path);
  if (::mkdirat(directory_.get(), path.c_str(), 0750) == 0) return {};
  const int number = errno;
  struct stat status {};
  if (number == EEXIST && ::fstatat(directory_.get(), path.c_str(), &status, 0) == 0 &&
      S_ISDIR(status.st_mode)) {
    return {};
  }
  return refuse(number, "create the directory", root_ + "/" + path);
}

Result<std::vector<std::string>> PosixFileSystem::list(const std::string& directory) const {
  check_relative(directory);
  FileDescriptor fd = open_at(directory_.get(), below_root(directory), O_RDONLY | O_DIRECTORY);
  if (!fd.is_open()) return refuse(errno, "list", root_ + "/" + directory);
  const auto close = [](DIR* stream) { ::closedir(stream); };
  const std::unique_ptr<DIR, decltype(close)> stream(::fdopendir(fd.get()), close);
  if (stream == nullptr) return refuse(errno, "list", root_ + "/" + directory);
  static_cast<void>(fd.release());
  std::vector<std::string> names;
  errno = 0;
  while (const dirent* entry = ::readdir(stream.get())) {
    const std::string name = entry->d_name;
    if (name != "." && name != "..") names.push_back(name);
    errno = 0;
  }
  if (errno != 0) return refuse(errno, "list", root_ + "/" + directory);
  std::ranges::sort(names);
  return names;
}

Result<void> PosixFileSystem::remove(const std::string& path) {
  check_relative(path);
  if (::unlinkat(directory_.get(), path.c_str(), 0) == 0) return {};
  if (errno == EISDIR && ::unlinkat(directory_.get(), path.c_str(), AT_REMOVEDIR) == 0) return {};
  return refuse(errno, "remove", root_ + "/" + path);
}

Result<void> PosixFileSystem::rename(const std::string& from, const std::string& to) {
  check_relative(from);
  check_relative(to);
  if (::renameat(directory_.get(), from.c_str(), directory_.get(), to.c_str()) == 0) return {};
  return refuse(errno, "rename to '" + to + "'", root_ + "/" + from);
}

Result<void> PosixFileSystem::link(const std::string& from, const std::string& to) {
  check_relative(from);
  check_relative(to);
  if (::linkat(directory_.get(), from.c_str(), directory_.get(), to.c_str(), 0) == 0) return {};
  return refuse(errno, "give the name '" + to + "' to", root_ + "/" + from);
}

Result<void> PosixFileSystem::sync_directory(const std::string& path) {
  check_relative(path);
  FileDescriptor fd = open_at(directory_.get(), below_root(path), O_RDONLY | O_DIRECTORY);
  if (fd.is_open() && uninterrupted([&] { return ::fsync(fd.get()); }) == 0) return {};
  const int number = errno;
  // Callers often cannot try again, because they have just renamed a file.
  if (lacks_descriptors(number) && sync_file_system(directory_.get(), below_root(path))) return {};
  return refuse(number, "sync the directory", root_ + "/" + path);
}

Result<std::uint64_t> PosixFileSystem::free_bytes() const {
  struct statvfs status {};
  if (uninterrupted([&] { return ::fstatvfs(directory_.get(), &status); }) < 0) {
    return refuse(errno, "find out the free disk space for", root_);
  }
  return std::uint64_t{status.f_bavail} * status.f_frsize;
}

namespace {

/// Describes the process whose id is in the lock file, for use in an error message.
std::string holder(int fd) {
  char text[32] = {};
  const ssize_t got = ::pread(fd, text, sizeof text, 0);
  long pid = 0;
  if (got > 0) std::from_chars(text, text + got, pid);
  return pid > 0 ? "process " + std::to_string(pid) + " (according to the file LOCK in it)"
                 : "another process";
}

}  // namespace

Result<DirectoryLock> DirectoryLock::take(const std::string& directory) {
  const std::string path = directory + "/LOCK";
  FileDescriptor file = open_at(AT_FDCWD, path.c_str(), O_RDWR | O_CREAT);
  if (!file.is_open()) return refuse(errno, "open", path);
  if (uninterrupted([&] { return ::flock(file.get(), LOCK_EX | LOCK_NB); }) < 0) {
    if (errno != EWOULDBLOCK) return refuse(errno, "lock", path);
    return fail(ErrorCode::refused, "the directory '" + directory + "' is in use by " +
                                        holder(file.get()) +
                                        "; stop that process, or use another data directory");
  }
  // Ignore write errors, such as a full disk: the process id in the lock file is only
  // informational. Write before truncating, so that the file needs no new disk space.
  const std::string pid = std::to_string(::getpid()) + "\n";
  const auto written =
      uninterrupted([&] { return ::pwrite(file.get(), pid.data(), pid.size(), 0); });
  if (::ftruncate(file.get(), std::max<ssize_t>(written, 0)) < 0) {
    return refuse(errno, "write", path);
  }
  return DirectoryLock(std::move(file));
}

}  // namespace coterie
