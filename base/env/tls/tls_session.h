#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/env/tls/public_certificate.h"
#include "base/env/tls/tls_checks.h"
#include "base/env/tls/tls_context.h"
#include "base/env/transport.h"

struct ssl_st;

namespace coterie {

/// Returns true if `first` is the byte that starts a TLS handshake. No frame, HTTP request or Redis
/// command starts with that byte.
[[nodiscard]] inline bool begins_tls(char first) {
  return first == 0x16;
}

/// The TLS state of one connection. It does no I/O: the caller passes in what the socket has
/// received, and sends what take_output() returns. So a session can move between threads with its
/// socket. Only one thread may use it at a time.
class TlsSession {
 public:
  /// Called with an empty string when the handshake completes, and with an error message if the
  /// session fails.
  using Observer = std::function<void(const std::string& failure)>;

  /// Lets the sessions of `context` follow their PublicOffer. Call it before the first session.
  static void allow_offers(TlsContext& context);

  /// `demands` says what the other side's certificate must contain. If it names a host, this side
  /// is the TLS client; otherwise this side is the server.
  TlsSession(const TlsContext& context, CertificateDemands demands, Observer observer = {},
             PublicOffer offer = {});
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  /// Decrypts the bytes `received` from the socket into `plain`, and returns the plaintext size. If
  /// `plain` is full afterwards, call again with an empty `received` to get the rest.
  [[nodiscard]] std::size_t decrypt(BytesView received, std::span<char> plain);
  /// Decrypts the bytes `received` from the socket, and returns all plaintext that is available so
  /// far.
  [[nodiscard]] Bytes decrypt(BytesView received);
  /// Encrypts `plain`; take_output() returns the result. Data is buffered until the handshake has
  /// succeeded.
  void encrypt(BytesView plain);
  /// Queues the TLS message close_notify, which says that this side sends no more data.
  void end_output();
  /// Fails the session if this side is the TLS client and the handshake is not complete. Call this
  /// when the other side has closed or reset the socket.
  void on_socket_end();
  /// Returns the bytes to write to the socket next. Any of the functions above may produce such
  /// bytes.
  [[nodiscard]] Bytes take_output();
  [[nodiscard]] bool has_output() const { return !output_.empty(); }

  [[nodiscard]] bool is_established() const { return is_established_; }
  /// True if the session has failed, or the other side has said that it sends no more data.
  [[nodiscard]] bool has_input_ended() const { return has_input_ended_; }
  /// Says why the session has failed. Empty if it has not.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  /// Returns what is known about the other end of the connection, whose address is `from`.
  [[nodiscard]] Remote remote(Address from) const;

 private:
  struct Callbacks;

  void shake_hands();
  /// Call this when an OpenSSL function did not succeed; `result` is its return value. If OpenSSL
  /// only needs more input, nothing happens. A clean close by the other side ends the input.
  /// Anything else fails the session.
  void note_stop(int result);
  void fail_with(std::string why);

  std::unique_ptr<ssl_st, void (*)(ssl_st*)> ssl_;
  CertificateDemands demands_;
  Observer observer_;
  PublicOffer offer_;
  std::vector<std::shared_ptr<x509_st>> public_authorities_;
  BytesView input_;   // received bytes that OpenSSL has not read yet
  Bytes kept_input_;  // stores the unread part of input_ between calls of decrypt()
  Bytes output_;
  Bytes held_back_;
  std::string failure_;
  std::size_t read_bytes_ = 0;  // bytes that OpenSSL has read since it last returned plaintext
  // Detects floods of empty TLS records: grows with each record that has no plaintext, and shrinks
  // as plaintext arrives.
  std::size_t owed_bytes_ = 0;
  std::size_t bytes_under_key_ = 0;
  bool is_established_ = false;
  bool has_input_ended_ = false;
  bool wants_input_ = false;  // true if OpenSSL has stopped because input_ was empty
};

}  // namespace coterie
