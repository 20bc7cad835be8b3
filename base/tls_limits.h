#pragma once

#include <chrono>
#include <cstddef>

namespace coterie::limits {

// The most bytes that the other side of a TLS session may send in a row without any data.
inline constexpr std::size_t tls_handshake_bytes = 64U << 10;
// After the handshake, the other side may send this many records without data, such as key updates.
inline constexpr std::size_t tls_empty_records = 256;
// With this many bytes of data, the other side earns back one of its records without data.
inline constexpr std::size_t tls_bytes_an_empty_record = 1024;
// A TLS session fails if it receives bytes while more than this of its output has not been taken.
inline constexpr std::size_t tls_unread_bytes = 64U << 10;
// The most intermediate authorities between a certificate and a trusted authority.
inline constexpr int tls_chain_depth = 4;
// A TLS 1.3 session changes its key after it has sent this many bytes. AES-GCM is safe only for a
// limited amount of data under one key.
inline constexpr std::size_t tls_bytes_a_key = 1U << 30;
// A node remembers why it refused TLS connections: at most this many different messages about
// nodes, and as many about clients.
inline constexpr std::size_t tls_refusals = 16;
// A node remembers a refused TLS connection for this time, and does not log the same refusal again
// meanwhile.
inline constexpr std::chrono::seconds tls_refusal_memory{60};
// The log warns of a certificate that expires within this time.
inline constexpr std::chrono::days tls_expiry_warning{30};
// The largest file with a password or another secret.
inline constexpr std::size_t secret_file_bytes = 64U << 10;
// A client of the admin door has this time for its handshake and its whole request.
inline constexpr std::chrono::seconds admin_request_time{10};
// The most bytes in the first line and the headers of a request to the admin door.
inline constexpr std::size_t admin_header_bytes = 128U << 10;
// The most threads of the admin door that serve one other host.
inline constexpr std::size_t admin_threads_a_host = 8;
// The most connections of one host that wait for its threads. The admin door closes further ones.
inline constexpr std::size_t admin_queue_a_host = 32;

}  // namespace coterie::limits
