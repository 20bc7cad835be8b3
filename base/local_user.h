#pragma once

namespace coterie {

/// At each start, a node with accounts writes a new password to this file in its data directory.
inline constexpr const char* local_password_file = "local-password";
/// This user is an administrator at a node's admin door. Its password is in that node's
/// local_password_file.
inline constexpr const char* local_user = "@local";

}  // namespace coterie
