#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/text/name_rules.h"

namespace coterie::accounts {

/// What a user may do. `write` includes `read`, and `admin` includes all roles. The numeric values
/// are stored on disk.
enum class Role : std::uint8_t { monitor = 0, read = 1, write = 2, admin = 3 };
inline constexpr std::string_view role_names[] = {"monitor", "read", "write", "admin"};

/// The resources that a role applies to. The numeric values are stored on disk.
enum class Scope : std::uint8_t {
  /// The role applies to all buckets. The role `admin` also covers channels, users and the ring.
  cluster = 0,
  bucket = 1,
  channels = 2,  ///< Redis publish/subscribe channels
};

/// The permission that a request requires.
struct Need {
  Role role = Role::admin;
  Scope scope = Scope::cluster;
  std::string_view bucket = {};
  BytesView key = {};  ///< the key that the request touches; empty if it may touch any key
};

/// A role that a user has for the cluster, a bucket or channels, optionally limited to a prefix.
struct Grant {
  Role role = Role::monitor;
  Scope scope = Scope::cluster;
  std::string bucket = {};
  Bytes prefix = {};

  [[nodiscard]] bool covers(const Need& need) const;
  bool operator==(const Grant&) const = default;
};

/// Signs the requests of an S3 client. A node needs the secret itself to check a signature.
struct AccessKey {
  std::string id;
  std::string secret;

  /// Returns true if the console has made this key. Its secret is never shown.
  [[nodiscard]] bool is_of_console() const { return id.starts_with(console_key_prefix); }
  bool operator==(const AccessKey&) const = default;
};

struct User {
  std::string name;
  bool is_enabled = true;
  std::vector<std::string> password_hashes = {};
  std::vector<Grant> grants = {};
  std::vector<AccessKey> access_keys = {};

  [[nodiscard]] bool may(const Need& need) const;
  [[nodiscard]] bool is_administrator() const { return may({.role = Role::admin}); }
  /// Returns true if this user may do everything that `other` may.
  [[nodiscard]] bool may_as_much_as(const User& other) const;
  /// Adds the grant, unless the user has it already.
  void add(const Grant& grant);
  bool operator==(const User&) const = default;
};

/// Validates the user's name and grants, and enforces the size limits. Errors: invalid_argument.
[[nodiscard]] Result<void> check_user(const User& user);
/// Returns the error `forbidden`. Its message names the role that the user lacks.
[[nodiscard]] Error lacks(const User& user, const Need& need);

}  // namespace coterie::accounts
