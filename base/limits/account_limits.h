#pragma once

#include <chrono>
#include <cstddef>

/// The limits of accounts, log-ins and the audit log. docs/guides/accounts.md lists them for users.
namespace coterie::limits {

inline constexpr std::size_t user_name_bytes = 64;
inline constexpr std::size_t password_bytes_least = 8;
inline constexpr std::size_t password_bytes = 1024;
/// A user may have two passwords, so that applications can switch to a new one at different times.
inline constexpr std::size_t passwords_a_user = 2;
inline constexpr std::size_t grants_a_user = 64;
inline constexpr std::size_t users = 1000;
inline constexpr std::size_t user_table_bytes = 1U << 20;
/// The maximum number of pending requests to create, change or delete a user, per node.
inline constexpr std::size_t user_changes = 16;
/// How often a node checks the system bucket for changed users. Each shard checks just as often
/// whether its connected clients have lost their access.
inline constexpr std::chrono::milliseconds accounts_look{500};

// A client must log in within this time, and within the two limits below. Otherwise the node closes
// the connection.
inline constexpr std::chrono::seconds log_in_time{10};
// The largest frame or command that a client may send before it has logged in.
inline constexpr std::size_t log_in_bytes = 4096;
inline constexpr unsigned log_in_requests = 32;
/// The maximum number of connections that have not logged in yet, per shard and door. Beyond this
/// number, the oldest one is closed.
inline constexpr std::size_t log_in_connections = 1024;
/// A Redis connection is closed if an AUTH or ACL command has not completed within this time.
inline constexpr std::chrono::seconds accounts_answer_time{30};

// The memory that computing one argon2id password hash uses.
inline constexpr std::size_t password_hash_bytes = 19U << 20;
inline constexpr unsigned password_hash_passes = 2;
/// The maximum number of distinct passwords waiting to be checked on one node.
inline constexpr std::size_t password_checks = 64;
inline constexpr std::size_t password_checks_a_host = 16;
/// The maximum number of log-ins with the same password that may share one pending password check.
inline constexpr std::size_t log_ins_a_check = 1024;
/// The maximum number of admin door threads that may wait for a password check.
inline constexpr std::size_t admin_log_ins = 16;
inline constexpr std::size_t admin_log_ins_a_host = 4;
/// Once a user is paused on this many client hosts, the user is paused on all hosts. "Paused" means
/// that the user's log-ins are refused for up to a second. A pause begins when a log-in from the
/// host finds the queue of password checks full.
inline constexpr std::size_t paused_hosts_a_user = 16;

/// The maximum length of a node's list of hosts whose clients did not log in.
inline constexpr std::size_t anonymous_hosts = 256;
/// The maximum number of refused requests that are logged individually in each audit_period.
inline constexpr unsigned audit_refusals = 50;
inline constexpr unsigned audit_refusals_a_host = 10;
inline constexpr std::chrono::seconds audit_period{10};
/// Strings in an audit log line are truncated to this length.
inline constexpr std::size_t audit_text_bytes = 1024;
inline constexpr std::size_t audit_details = 128;

}  // namespace coterie::limits
