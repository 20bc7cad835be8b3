#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "base/address.h"
#include "base/env/tls/tls_context.h"
#include "base/env/tls/tls_session.h"
#include "base/log.h"

namespace coterie {

/// The TLS context of a node or a client. It creates a session for each connection, and records
/// session failures. Thread-safe.
class Tls : public std::enable_shared_from_this<Tls> {
 public:
  /// Reads the certificate and key files. A node's certificate must also pass the checks that other
  /// nodes will make. `log` may be null; otherwise it must outlive all sessions. Error:
  /// invalid_argument.
  [[nodiscard]] static Result<std::shared_ptr<Tls>> load(TlsSettings settings, Log* log = nullptr);
  /// Reloads the certificate and key files. Open sessions are not affected. If reloading fails, the
  /// old certificates and keys stay in use. The public certificate and the other files fail
  /// independently.
  [[nodiscard]] Result<void> reload();
  /// Returns true if the last reload has failed, or if the files have changed since then. A change
  /// counts only when two calls in a row see the same files, so that a writer can finish them all.
  [[nodiscard]] bool is_reload_due();

  /// Creates the session for an outgoing connection to a node. Returns null in the TLS mode
  /// `accept`, in which outgoing connections are not encrypted.
  [[nodiscard]] std::shared_ptr<TlsSession> dial(const Address& to);
  /// Creates the session for an accepted connection. If `is_for_nodes` is set, the other side must
  /// present a node certificate. Otherwise it may present a user certificate, or none. `port` is a
  /// name as in TlsSettings::public_ports.
  [[nodiscard]] std::shared_ptr<TlsSession> accept(const Address& from, bool is_for_nodes,
                                                   std::string_view port = {});
  /// Counts an incoming plaintext connection and checks whether it is allowed. Error: refused, if
  /// the TLS mode is `require`. A node with only a public certificate may admit its own machine.
  [[nodiscard]] Result<void> admit_plain(const Address& from, bool is_for_nodes);
  [[nodiscard]] bool takes_plain() const { return settings_.mode != TlsMode::require; }

  /// Returns true if this port may show the public certificate.
  [[nodiscard]] bool is_public(std::string_view port) const;
  /// Returns true if this port has a public certificate that names `host`.
  [[nodiscard]] bool is_public_name(std::string_view port, std::string_view host,
                                    Wildcards wildcards);
  [[nodiscard]] bool has_own_certificate() const { return !settings_.certificate.empty(); }

  [[nodiscard]] TlsStatus status();

 private:
  Tls(TlsSettings settings, Log* log);
  [[nodiscard]] std::shared_ptr<TlsSession> make_session(CertificateDemands demands,
                                                         std::string other, PublicOffer offer = {});
  [[nodiscard]] std::shared_ptr<const PublicCertificate> public_at(std::string_view port);
  void reload_if_changed();
  void note_refusal(const std::string& words, bool is_between_nodes);
  void forget_old_refusals();

  const TlsSettings settings_;
  Log* const log_;
  std::mutex files_mutex_;  // held while the files are read; guards the next three members
  std::optional<std::size_t> loaded_stamp_;  // nullopt if the last reload has failed
  std::size_t seen_stamp_ = 0;
  Instant next_look_;
  std::mutex mutex_;  // guards the members below
  std::shared_ptr<const TlsContext> context_;
  std::shared_ptr<const PublicCertificate> public_;
  TlsStatus status_;
};

}  // namespace coterie
