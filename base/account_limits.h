#pragma once

#include <chrono>
#include <cstddef>

/// The limits of accounts, log-ins and the audit log. docs/accounts.md lists them for users.
namespace coterie::limits {

inline constexpr std::size_t user_name_bytes = 64;
inline constexpr std::size_t password_bytes_least = 8;
inline constexpr std::size_t password_bytes = 1024;
/// A user may have two passwords, so that applications can switch to a new one at different times.
inline constexpr std::size_t passwords_a_user = 2;
inline constexpr std::size_t grants_a_user = 64;
inline constexpr std::size_t users = 1000;
inline constexpr std::size_t user_table_bytes = 1U << 20;
/// The most requests to create, change or delete a user that may wait at one node.
inline constexpr std::size_t user_changes = 16;
/// How often a node checks the system bucket for changed users. Each shard checks its idle
/// connections at the same interval.
inline constexpr std::chrono::milliseconds accounts_look{500};

// A node closes a connection that exceeds one of the next three limits before it has logged in.
inline constexpr std::chrono::seconds log_in_time{10};
// The largest frame or command that a client may send before it has logged in.
inline constexpr std::size_t log_in_bytes = 4096;
inline constexpr unsigned log_in_requests = 32;
/// Of each shard and door. Beyond this number, the oldest connection is closed.
inline constexpr std::size_t log_in_connections = 1024;
/// A Redis connection is closed if AUTH or ACL has no outcome after this time.
inline constexpr std::chrono::seconds accounts_answer_time{30};

// The cost of one argon2id hash.
inline constexpr std::size_t password_hash_bytes = 19U << 20;
inline constexpr unsigned password_hash_passes = 2;
/// The most different passwords that may wait for their check at one node.
inline constexpr std::size_t password_checks = 64;
inline constexpr std::size_t password_checks_a_host = 16;
/// The most log-ins that may wait for the check of the same password.
inline constexpr std::size_t log_ins_a_check = 1024;
/// The most threads of the admin door that may wait for the check of a password.
inline constexpr std::size_t admin_log_ins = 16;
inline constexpr std::size_t admin_log_ins_a_host = 4;
/// If this many hosts find no room to check a user's password in one second, all hosts must wait.
inline constexpr std::size_t paused_hosts_a_user = 16;

/// A node lists the hosts whose clients did not log in. This is the most hosts in that list.
inline constexpr std::size_t anonymous_hosts = 256;
/// The most refused requests that get their own line in the audit log within one period.
inline constexpr unsigned audit_refusals = 50;
inline constexpr unsigned audit_refusals_a_host = 10;
inline constexpr std::chrono::seconds audit_period{10};
/// Longer texts in an audit line are cut.
inline constexpr std::size_t audit_text_bytes = 1024;
inline constexpr std::size_t audit_details = 128;

}  // namespace coterie::limits
