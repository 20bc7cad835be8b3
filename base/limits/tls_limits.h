#pragma once

#include <chrono>
#include <cstddef>

namespace coterie::limits {

// A TLS session fails if it receives more than this many bytes in a row that carry no application
// data. This limits the size of a handshake.
inline constexpr std::size_t tls_handshake_bytes = 64U << 10;
// The maximum number of TLS records without application data, such as key updates, that the other
// side may send after the handshake.
inline constexpr std::size_t tls_empty_records = 256;
// The other side may send one more empty TLS record (see tls_empty_records) each time it has sent
// this many bytes of application data.
inline constexpr std::size_t tls_bytes_an_empty_record = 1024;
// A TLS session fails if input arrives while more than this many bytes of output are waiting to be
// sent. This keeps output from piling up when the other side never reads.
inline constexpr std::size_t tls_unread_bytes = 64U << 10;
// The maximum number of intermediate CAs between a certificate and a trusted CA.
inline constexpr int tls_chain_depth = 4;
// A TLS 1.3 session changes its key after it has sent this many bytes. AES-GCM is safe only for a
// limited amount of data under one key.
inline constexpr std::size_t tls_bytes_a_key = 1U << 30;
// The maximum number of distinct reasons for refused TLS connections that a node remembers. The
// limit applies separately to peers and to clients.
inline constexpr std::size_t tls_refusals = 16;
// How long a node remembers a refused TLS connection. Identical refusals are not logged again
// during this time.
inline constexpr std::chrono::seconds tls_refusal_memory{60};
// A node logs a warning if a certificate expires within this time.
inline constexpr std::chrono::days tls_expiry_warning{30};
// The same for a public certificate. Programs usually renew those only 30 days before their end.
inline constexpr std::chrono::days tls_public_expiry_warning{14};
// How often a node, or a client that connects, looks whether its TLS files have changed.
inline constexpr std::chrono::seconds tls_look_interval{1};
// A change of a TLS file is noticed if it is within this many bytes from the beginning.
inline constexpr std::size_t tls_file_bytes = 1U << 20;
// The maximum size of a file that holds a password or another secret.
inline constexpr std::size_t secret_file_bytes = 64U << 10;
// The time limit for a client of the admin door to finish its handshake and send its whole request.
inline constexpr std::chrono::seconds admin_request_time{10};
// The maximum total size of the request line and headers of an HTTP request to the admin door.
inline constexpr std::size_t admin_header_bytes = 128U << 10;
// The maximum number of admin door threads that serve a single remote host.
inline constexpr std::size_t admin_threads_a_host = 8;
// The maximum number of connections from one host that may wait for a free admin door thread.
// Further connections are closed.
inline constexpr std::size_t admin_queue_a_host = 32;

}  // namespace coterie::limits
