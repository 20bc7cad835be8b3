#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "node/accounts/accounts.h"
#include "node/s3/formats/signature.h"

namespace coterie::s3 {

/// The sender of a request, and its rights.
struct Caller {
  std::shared_ptr<const accounts::User> user = {};  ///< null if the request has no signature
  std::optional<ChunkSigner> signer = {};

  /// An empty `name` stands for all objects of the bucket.
  [[nodiscard]] Outcome<void> may(accounts::Role role, std::string_view bucket,
                                  BytesView name) const;
  /// Returns true if the user may read any object of the bucket.
  [[nodiscard]] bool sees(std::string_view bucket) const;
};

/// Checks a signature, and records a wrong one in the audit log. Without accounts, any signature is
/// right and has all rights.
[[nodiscard]] Outcome<Caller> identify(accounts::Accounts& accounts, const accounts::Origin& origin,
                                       const Claim& claim);
/// Returns a caller that may only read and write the objects of one bucket.
[[nodiscard]] Caller confined_to(std::string bucket);

}  // namespace coterie::s3
