#include "base/env/posix/local_proof.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

#include <openssl/evp.h>

#include "base/check.h"
#include "base/env/posix/file_descriptor.h"
#include "base/text/text.h"

namespace coterie {
namespace {

using ProofBytes = std::array<unsigned char, 32>;

std::string proof_digits(const ProofBytes& bytes) {
  return hex_of({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

std::string proof_path(const std::string& directory, std::string_view password) {
  ProofBytes hash{};
  const int done =
      EVP_Digest(password.data(), password.size(), hash.data(), nullptr, EVP_sha256(), nullptr);
  check(done == 1, "OpenSSL computes SHA-256");
  return directory + "/" + std::string(LocalProof::file_prefix) + proof_digits(hash);
}

}  // namespace

Result<std::unique_ptr<LocalProof>> LocalProof::create(const std::string& directory) {
  ProofBytes random{};
  check(::getentropy(random.data(), random.size()) == 0, "the system has random bytes");
  std::unique_ptr<LocalProof> proof(new LocalProof);
  proof->password_ = proof_digits(random);
  proof->path_ = proof_path(directory, proof->password_);
  const FileDescriptor file(
      ::open(proof->path_.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, S_IRUSR));
  if (file.is_open()) return proof;
  const std::string why = std::generic_category().message(errno);
  return fail(ErrorCode::io, "cannot create a file in " + directory + ": " + why);
}

bool LocalProof::exists(const std::string& directory, std::string_view password) {
  struct stat facts {};
  // No file of the node has this mode. So another user cannot make a proof by renaming one.
  return ::lstat(proof_path(directory, password).c_str(), &facts) == 0 &&
         facts.st_mode == (S_IFREG | S_IRUSR) && facts.st_size == 0 &&
         (facts.st_uid == 0 || facts.st_uid == ::geteuid());
}

LocalProof::~LocalProof() {
  ::unlink(path_.c_str());
}

}  // namespace coterie
