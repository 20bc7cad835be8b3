#pragma once

#include <span>
#include <string>

#include "base/bytes.h"
#include "base/error.h"

/// Cryptographic functions for user accounts, based on libsodium. Hashing a password takes tens of
/// milliseconds, so never call hash_password() or matching_hash() on an event loop.
namespace coterie::accounts {

/// Returns the hash in `known` that matches the password, or a new argon2id hash if none does.
/// Errors: invalid_argument if the password is too short or too long; overloaded.
[[nodiscard]] Result<std::string> hash_password(BytesView password,
                                                std::span<const std::string> known = {});
/// Returns the entry of `hashes` that matches the password, or an empty string. An empty list takes
/// as long to check as one hash, so that timing does not reveal which users exist.
[[nodiscard]] std::string matching_hash(BytesView password, std::span<const std::string> hashes);
/// Returns true if `text` is a password hash with the cost parameters that hash_password() uses.
[[nodiscard]] bool is_password_hash(const std::string& text);

/// Returns 256 random bits as hexadecimal digits.
[[nodiscard]] std::string random_secret();
/// Returns a fast keyed hash of `text`. `secret` comes from random_secret(). An attacker cannot
/// compute fingerprints without the secret, so timing a comparison of two of them reveals nothing
/// about the texts.
[[nodiscard]] Bytes fingerprint(BytesView text, const std::string& secret);

}  // namespace coterie::accounts
