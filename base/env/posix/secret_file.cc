#include "base/env/posix/secret_file.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <system_error>

#include "base/tls_limits.h"

namespace coterie {
namespace {

std::unexpected<Error> unfit_file(const std::string& path, const std::string& why) {
  return fail(ErrorCode::invalid_argument, path + " " + why);
}

Result<mode_t> mode_of_readable(const std::string& path) {
  // The user may have passed the private key itself instead of a path, so the error must not quote
  // `path`.
  if (path.contains("-----BEGIN"))
    return fail(ErrorCode::invalid_argument, "give the path of a PEM file, not its content");
  struct stat facts {};
  if (::stat(path.c_str(), &facts) != 0 || ::eaccess(path.c_str(), R_OK) != 0) {
    return unfit_file(path, "cannot be read: " + std::generic_category().message(errno));
  }
  if (S_ISDIR(facts.st_mode)) return unfit_file(path, "is a directory; name a file");
  return facts.st_mode;
}

}  // namespace

Result<void> check_secret_file(const std::string& path) {
  const auto mode = mode_of_readable(path);
  if (!mode) return std::unexpected(mode.error());
  if (!S_ISREG(*mode) || (*mode & (S_IWGRP | S_IRWXO)) == 0) return {};
  return unfit_file(
      path, "holds a secret, but other users may read or change it; run: chmod 600 " + path);
}

Result<Bytes> read_secret_file(const std::string& path) {
  if (auto fit = check_secret_file(path); !fit) return std::unexpected(fit.error());
  std::ifstream in(path, std::ios::binary);
  Bytes bytes(limits::secret_file_bytes + 1, '\0');
  if (in.read(bytes.data(), static_cast<std::streamsize>(bytes.size()))) {
    return unfit_file(path,
                      "has more than " + std::to_string(limits::secret_file_bytes) + " bytes");
  }
  if (!in.eof()) return unfit_file(path, "cannot be read");
  bytes.resize(static_cast<std::size_t>(in.gcount()));
  return bytes;
}

Result<void> check_trusted_file(const std::string& path) {
  const auto mode = mode_of_readable(path);
  if (!mode) return std::unexpected(mode.error());
  if (!S_ISREG(*mode)) return unfit_file(path, "is not a regular file");
  if ((*mode & S_IWOTH) == 0) return {};
  return unfit_file(path, "may be changed by every user; run: chmod o-w " + path);
}

}  // namespace coterie
