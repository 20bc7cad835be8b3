#include "tools/cluster_admin/certificates/pem_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <iterator>
#include <system_error>

#include "base/env/posix/file_descriptor.h"
#include "base/env/posix/paths.h"

namespace coterie::admin_tool {
namespace {

constexpr std::streamsize pem_file_bytes = 1 << 16;

std::unexpected<Error> pem_file_failure(const std::string& verb,
                                        const std::filesystem::path& path) {
  const char* why = std::strerror(errno);
  return fail(ErrorCode::io, "cannot " + verb + " " + path.string() + ": " + why);
}

/// Makes the name of a new file or directory durable.
Result<void> sync_parent(const std::filesystem::path& path) {
  const std::filesystem::path parent = path.has_parent_path() ? path.parent_path() : ".";
  const FileDescriptor directory(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory.is_open() && ::fsync(directory.get()) == 0) return {};
  // A directory cannot be synced without the right to read it, nor on some file systems.
  if (errno == EACCES || errno == EINVAL) return {};
  return pem_file_failure("sync", parent);
}

/// Writes a temporary file, and calls `publish` to give it its final name.
Result<void> write_pem_file(const std::filesystem::path& path, const std::string& text, mode_t mode,
                            int (*publish)(const char*, const char*)) {
  std::string temporary = path.string() + ".XXXXXX";
  const int file = ::mkstemp(temporary.data());
  if (file < 0) return pem_file_failure("write", path);
  Result<void> out;
  errno = ENOSPC;  // A partial write does not set errno. Report it as a full disk.
  if (::write(file, text.data(), text.size()) != std::ssize(text) || ::fchmod(file, mode) != 0 ||
      ::fsync(file) != 0 || publish(temporary.c_str(), path.c_str()) != 0) {
    out = pem_file_failure("write", path);
  }
  ::close(file);
  ::unlink(temporary.c_str());
  return out ? sync_parent(path) : out;
}

}  // namespace

Result<void> make_pem_directory(const std::filesystem::path& path) {
  std::filesystem::path made;
  for (const auto& part : path) {
    made /= part;
    if (std::error_code unknown; std::filesystem::is_directory(made, unknown)) continue;
    if (::mkdir(made.c_str(), 0777) != 0) return pem_file_failure("make", made);
    if (auto synced = sync_parent(made); !synced) return synced;
  }
  return {};
}

Result<std::string> read_pem_file(const std::filesystem::path& path) {
  if (auto fit = check_file_path(path); !fit) return std::unexpected(fit.error());
  std::ifstream in(path, std::ios::binary);
  if (!in) return pem_file_failure("read", path);
  std::string text(pem_file_bytes, '\0');
  if (in.read(text.data(), pem_file_bytes).bad()) return pem_file_failure("read", path);
  text.resize(static_cast<std::size_t>(in.gcount()));
  return text;
}

Result<void> write_key_file(const std::filesystem::path& path, const std::string& text) {
  return write_pem_file(path, text, 0600, ::link);
}

Result<void> write_certificate_file(const std::filesystem::path& path, const std::string& text) {
  return write_pem_file(path, text, 0644, std::rename);
}

}  // namespace coterie::admin_tool
