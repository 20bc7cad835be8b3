#include "tools/coterie/changes/durable_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>

#include "base/hash.h"
#include "base/text/base64.h"
#include "base/utf8.h"
#include "tools/coterie/changes/limits.h"
#include "tools/coterie/files/system_calls.h"

namespace coterie::tool {

Result<void> sync_folder_of(const std::string& path) {
  const std::string folder = path.substr(0, path.rfind('/') + 1) + '.';
  const FileDescriptor opened(::open(folder.c_str(), O_RDONLY | O_CLOEXEC));
  if (opened.get() < 0 || ::fsync(opened.get()) != 0) return cannot("sync the folder of " + path);
  return {};
}

Result<FileDescriptor> lock_for_reader(const std::string& path, const std::string& subject,
                                       std::string_view name) {
  FileDescriptor lock(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0666));
  if (lock.get() < 0) return cannot("use " + subject);
  const struct flock byte_of_name {
    .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = static_cast<off_t>(hash64(name) >> 2),
    .l_len = 1, .l_pid = 0
  };
  if (::fcntl(lock.get(), F_OFD_SETLK, &byte_of_name) == 0) return lock;
  if (errno != EAGAIN && errno != EACCES) return cannot("lock " + subject);
  return fail(ErrorCode::refused, "another reader is using " + subject);
}

Result<CursorFile> CursorFile::open(const std::string& path) {
  CursorFile out;
  // A rename would replace a symbolic link, and not the file behind it.
  char* real = ::realpath(path.c_str(), nullptr);
  out.path_ = real != nullptr ? real : path;
  std::free(real);
  struct stat status {};
  if (::stat(path.c_str(), &status) == 0 && !S_ISREG(status.st_mode)) {
    return fail(ErrorCode::invalid_argument, "the cursor " + path + " is not a regular file");
  }
  // Each save replaces the cursor's file, so the lock needs a file of its own.
  auto lock = lock_for_reader(out.path_ + ".lock", "the cursor " + path);
  if (!lock) return std::unexpected(lock.error());
  out.lock_ = *std::move(lock);

  const FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0 && errno == ENOENT) return out;
  if (file.get() < 0 || ::fstat(file.get(), &status) != 0) return cannot("read " + path);
  const auto size = static_cast<std::size_t>(status.st_size);
  if (size > limits::cursor_file_bytes) {
    return fail(ErrorCode::corrupt, "the cursor is damaged", ErrorReason::damaged_cursor);
  }
  std::string text(size, '\0');
  if (::read(file.get(), text.data(), size) != status.st_size) return cannot("read " + path);
  auto cursor = from_base64(bare_line(text));
  if (!cursor || cursor->empty()) {
    return fail(ErrorCode::corrupt, "the file is no cursor of coterie changes, or it is damaged",
                ErrorReason::damaged_cursor);
  }
  out.cursor_ = *std::move(cursor);
  return out;
}

Result<void> CursorFile::save(const Bytes& cursor) {
  if (cursor == cursor_) return {};
  const std::string fresh = path_ + ".writing";
  const FileDescriptor file(
      ::open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0666));
  if (file.get() < 0 || !write_fully(file.get(), to_base64(cursor) + '\n')) {
    return cannot("save the cursor in " + fresh);
  }
  if (::fsync(file.get()) != 0) return cannot("write " + fresh);
  if (std::rename(fresh.c_str(), path_.c_str()) != 0) return cannot("create " + path_);
  if (auto synced = sync_folder_of(path_); !synced) return synced;
  cursor_ = cursor;
  return {};
}

}  // namespace coterie::tool
