#pragma once

namespace coterie {

/// If user accounts are enabled, the node writes a new password to this file in its data directory
/// each time it starts.
inline constexpr const char* local_password_file = "local-password";
/// The built-in user that has administrator rights at a node's admin door. Its password is in that
/// node's local_password_file.
inline constexpr const char* local_user = "@local";

}  // namespace coterie
