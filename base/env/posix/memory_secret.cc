#include "base/env/posix/memory_secret.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <system_error>

#include "base/hash.h"
#include "base/ids.h"

namespace coterie {
namespace {

constexpr const char* memory_folder = "/dev/shm";
constexpr const char* memory_name_start = "coterie-";
/// A file with this word in its name is locked while it is in use. Earlier releases lock nothing.
constexpr const char* memory_lock_mark = "locked-";

std::string memory_prefix_of(const std::string& directory) {
  std::error_code unknown;
  const auto path = std::filesystem::absolute(directory, unknown);
  const std::string place = std::filesystem::weakly_canonical(path, unknown).string();
  return memory_name_start + to_hex(hash64(place)) + "-";
}

void remove_unless_locked(const std::filesystem::path& path) {
  const FileDescriptor file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (file.is_open() && ::flock(file.get(), LOCK_SH | LOCK_NB) == 0) ::unlink(path.c_str());
}

}  // namespace

Result<FileDescriptor> link_memory_secret(const std::string& directory, const std::string& name,
                                          BytesView content) {
  std::string target =
      std::string(memory_folder) + "/" + memory_prefix_of(directory) + memory_lock_mark + "XXXXXX";
  const std::string link = directory + "/" + name;
  FileDescriptor file(::mkostemp(target.data(), O_CLOEXEC));
  if (file.is_open() && ::flock(file.get(), LOCK_EX | LOCK_NB) == 0 &&
      ::write(file.get(), content.data(), content.size()) == std::ssize(content) &&
      ::symlink(target.c_str(), link.c_str()) == 0) {
    return file;
  }
  const std::string why = std::generic_category().message(errno);
  if (file.is_open()) ::unlink(target.c_str());
  return fail(ErrorCode::io, "cannot keep " + link + " in /dev/shm: " + why);
}

void remove_memory_secret(const std::string& directory, const std::string& name) {
  std::error_code no_link;
  const auto target = std::filesystem::read_symlink(directory + "/" + name, no_link);
  const std::string file = target.filename().string();
  if (target.parent_path() != memory_folder || !file.starts_with(memory_name_start)) return;
  // The file has another prefix if the directory was moved or copied.
  if (file.starts_with(memory_prefix_of(directory)) || file.contains(memory_lock_mark))
    remove_unless_locked(target);
}

void remove_memory_secrets_of(const std::string& directory) {
  const std::string prefix = memory_prefix_of(directory);
  std::error_code error;
  for (std::filesystem::directory_iterator at(memory_folder, error), end; at != end;
       at.increment(error)) {
    if (at->path().filename().string().starts_with(prefix)) remove_unless_locked(at->path());
  }
}

}  // namespace coterie
