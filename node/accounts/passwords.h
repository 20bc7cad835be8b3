#pragma once

#include <span>
#include <string>

#include "base/bytes.h"
#include "base/error.h"

/// The cryptography of accounts, all of it from libsodium. Hashing a password takes tens of
/// milliseconds, so no event loop may call hash_password() or matching_hash().
namespace coterie::accounts {

/// Returns the hash among `known` that belongs to the password, or else a new argon2id hash.
/// Errors: invalid_argument if the password is too short or too long; overloaded.
[[nodiscard]] Result<std::string> hash_password(BytesView password,
                                                std::span<const std::string> known = {});
/// Returns the hash that belongs to the password, or an empty text. Without any hashes it takes as
/// long as with one, so that the time does not show which users exist.
[[nodiscard]] std::string matching_hash(BytesView password, std::span<const std::string> hashes);
/// Returns true if the text is a hash with the cost that hash_password() uses.
[[nodiscard]] bool is_password_hash(const std::string& text);

/// Returns 256 random bits as hexadecimal digits.
[[nodiscard]] std::string random_secret();
/// Returns a fast hash of the text, which nobody can compute without `secret` from random_secret().
/// So the time that a comparison of two fingerprints takes tells nothing about the texts.
[[nodiscard]] Bytes fingerprint(BytesView text, const std::string& secret);

}  // namespace coterie::accounts
