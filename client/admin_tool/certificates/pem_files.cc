#include "client/admin_tool/certificates/pem_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <iterator>

namespace coterie::admin_tool {
namespace {

constexpr std::streamsize pem_file_bytes = 1 << 16;

std::unexpected<Error> pem_file_failure(const std::string& verb,
                                        const std::filesystem::path& path) {
  const char* why = std::strerror(errno);
  return fail(ErrorCode::io, "cannot " + verb + " " + path.string() + ": " + why);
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
  return out;
}

}  // namespace

Result<std::string> read_pem_file(const std::filesystem::path& path) {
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
