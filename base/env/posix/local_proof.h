#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/error.h"

namespace coterie {

/// A password of `@local` for a tool that has the node's data directory, but not its /dev/shm.
/// The tool chooses the password, and creates an empty file whose name has the password's hash.
/// The node accepts the password while that file exists. So no secret reaches the disk.
class LocalProof {
 public:
  static constexpr std::string_view file_prefix = "local-proof-";

  [[nodiscard]] static Result<std::unique_ptr<LocalProof>> create(const std::string& directory);
  /// Returns true if root or the user of this process has created a proof for this password.
  [[nodiscard]] static bool exists(const std::string& directory, std::string_view password);

  LocalProof(const LocalProof&) = delete;
  LocalProof& operator=(const LocalProof&) = delete;
  ~LocalProof();

  [[nodiscard]] const std::string& password() const { return password_; }

 private:
  LocalProof() = default;

  std::string password_;
  std::string path_;
};

}  // namespace coterie
