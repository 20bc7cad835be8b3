#pragma once

#include <array>

#include "base/local_user.h"

/// The names of the small files of a data directory that hold secrets.
namespace coterie {

/// The node's copy of the users, with their password hashes and access keys.
inline constexpr const char* users_file = "accounts";
inline constexpr const char* gossip_keys_file = "gossip-keys";

inline constexpr std::array secret_file_names{local_password_file, users_file, gossip_keys_file};

}  // namespace coterie
