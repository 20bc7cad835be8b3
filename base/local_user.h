#pragma once

namespace coterie {

/// At each start, a node with accounts writes a new password to this file in its data directory.
inline constexpr const char* local_password_file = "local-password";
/// With that password, this user is an administrator at the admin door of that node.
inline constexpr const char* local_user = "@local";

}  // namespace coterie
