#include "base/env/posix/secret_file.h"

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <system_error>

#include "base/env/posix/paths.h"
#include "base/limits/tls_limits.h"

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
  if (auto fit = check_file_argument(path); !fit) return std::unexpected(fit.error());
  struct stat facts {};
  if (::stat(path.c_str(), &facts) != 0 || ::eaccess(path.c_str(), R_OK) != 0) {
    return unfit_file(path, "cannot be read: " + std::generic_category().message(errno));
  }
  return facts.st_mode;
}

}  // namespace

std::optional<std::string> secret_file_warning(const std::string& path) {
  const auto mode = mode_of_readable(path);
  if (!mode || !S_ISREG(*mode) || (*mode & (S_IWGRP | S_IROTH | S_IWOTH)) == 0) return std::nullopt;
  struct statvfs volume {};
  if (::statvfs(path.c_str(), &volume) == 0 && (volume.f_flag & ST_RDONLY) != 0)
    return std::nullopt;
  return path + " holds a secret, but other users may read or change it; run: chmod 600 " + path;
}

Result<Bytes> read_secret_file(const std::string& path) {
  const auto mode = mode_of_readable(path);
  if (!mode) return std::unexpected(mode.error());
  if (S_ISREG(*mode) && (*mode & S_IWOTH) != 0) {
    return unfit_file(path, "may be changed by every user; run: chmod 600 " + path);
  }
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
