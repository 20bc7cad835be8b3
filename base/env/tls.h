#pragma once

#include <memory>
#include <mutex>
#include <string>

#include "base/address.h"
#include "base/env/tls_context.h"
#include "base/env/tls_session.h"
#include "base/log.h"

namespace coterie {

/// The TLS of a node or a client. It makes the sessions of all connections, and records their
/// failures. Any thread may use it.
class Tls : public std::enable_shared_from_this<Tls> {
 public:
  /// Reads the certificate and key files. A node's certificate must also pass the checks that other
  /// nodes will make. `log` may be null; otherwise it must outlive all sessions. Error:
  /// invalid_argument.
  [[nodiscard]] static Result<std::shared_ptr<Tls>> load(TlsSettings settings, Log* log = nullptr);
  /// Reads the certificate and key files again. Open sessions do not change. After an error, the
  /// old content of the files stays in use.
  [[nodiscard]] Result<void> reload();

  /// Makes the session for a connection to a node. Returns null if the mode is `accept`.
  [[nodiscard]] std::shared_ptr<TlsSession> dial(const Address& to);
  /// Makes the session for an accepted connection. At a door for nodes, the other side must show a
  /// node's certificate. At other doors it may show a user's certificate, or none.
  [[nodiscard]] std::shared_ptr<TlsSession> accept(const Address& from, bool is_for_nodes);
  /// Counts a connection that does not begin with TLS. Error: refused, if the mode is `require`.
  [[nodiscard]] Result<void> admit_plain(const Address& from, bool is_for_nodes);
  [[nodiscard]] bool takes_plain() const { return settings_.mode != TlsMode::require; }

  [[nodiscard]] TlsStatus status();

 private:
  Tls(TlsSettings settings, Log* log);
  [[nodiscard]] std::shared_ptr<TlsSession> make_session(CertificateDemands demands,
                                                         std::string other);
  void note_refusal(const std::string& words, bool is_between_nodes);
  void forget_old_refusals();

  const TlsSettings settings_;
  Log* const log_;
  std::mutex mutex_;  // guards the members below
  std::shared_ptr<const TlsContext> context_;
  TlsStatus status_;
};

}  // namespace coterie
