#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "node/accounts/accounts.h"
#include "node/ports/s3/formats/signature.h"
#include "node/ports/s3/rights/decision.h"

namespace coterie::s3 {

/// The sender of a request, and its rights.
struct Caller {
  std::shared_ptr<const accounts::User> user = {};  ///< null if the request has no signature
  std::optional<ChunkSigner> signer = {};

  /// Returns the user with its grants for one bucket, but without the facts of the request.
  [[nodiscard]] Sender sender_for(std::string_view bucket) const;
  /// Says which grant the caller lacks for this wish.
  [[nodiscard]] Failure lack_of_grant(std::string_view bucket, const Wish& wish) const;
  /// Returns true if the user may read any object of the bucket.
  [[nodiscard]] bool sees(std::string_view bucket) const;
};

/// Checks a signature, and records a wrong one in the audit log. Without accounts, any signature is
/// right and has all rights. If it is wrong, `explain` gets the secret and returns the message.
[[nodiscard]] Outcome<Caller> identify(accounts::Accounts& accounts, const accounts::Origin& origin,
                                       const Claim& claim,
                                       const std::function<std::string(BytesView)>& explain);
/// Returns a caller that may only read and write the objects of one bucket.
[[nodiscard]] Caller confined_to(std::string bucket);

}  // namespace coterie::s3
