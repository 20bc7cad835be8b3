#include "base/env/tls/tls.h"

#include <algorithm>
#include <utility>

#include "base/env/posix/system.h"
#include "base/limits/tls_limits.h"

namespace coterie {
namespace {

/// Tests the TLS setup with an in-memory handshake between the node and itself. Returns the error
/// message, or an empty string on success.
std::string failure_with_itself(const TlsContext& context, const CertificateDemands& demands) {
  TlsSession client(context, demands);
  TlsSession server(context, {.cluster = demands.cluster});
  while (client.has_output() && client.failure().empty()) {
    static_cast<void>(server.decrypt(client.take_output()));
    if (!server.failure().empty()) return server.failure();
    static_cast<void>(client.decrypt(server.take_output()));
  }
  return client.failure();
}

Result<TlsContext> read_and_try(const TlsSettings& settings) {
  auto context = TlsContext::read(settings);
  if (!context) return context;
  if (!settings.public_certificate.empty()) TlsSession::allow_offers(*context);
  if (settings.certificate.empty()) return context;
  for (const std::string& host : settings.hosts) {
    const auto why = failure_with_itself(*context, {.cluster = settings.cluster, .host = host});
    if (why.empty()) continue;
    return fail(ErrorCode::invalid_argument,
                "other nodes would refuse " + settings.certificate + ": " + why);
  }
  return context;
}

}  // namespace

Tls::Tls(TlsSettings settings, Log* log) : settings_(std::move(settings)), log_(log) {}

Result<std::shared_ptr<Tls>> Tls::load(TlsSettings settings, Log* log) {
  std::shared_ptr<Tls> tls(new Tls(std::move(settings), log));
  const auto loaded = tls->reload();
  if (loaded) return tls;
  if (!tls->settings_.accepts_expired_public_certificate || tls->context_ == nullptr) {
    return std::unexpected(loaded.error());
  }
  // The failed reload stays in the status, and is repeated until the file is good.
  auto shown = PublicCertificate::read(tls->settings_, PublicCertificate::Dates::ignored);
  if (!shown) return std::unexpected(shown.error());
  tls->public_ = *std::move(shown);
  if (log != nullptr) log->error("tls", loaded.error().message + "; this node starts anyway");
  return tls;
}

Result<void> Tls::reload() {
  const std::scoped_lock reading(files_mutex_);
  // Take the stamp first. If the files change while they are read, they are then read once more.
  seen_stamp_ = stamp_of_files(settings_);
  auto context = read_and_try(settings_);
  Result<std::shared_ptr<const PublicCertificate>> shown;
  if (!settings_.public_certificate.empty()) shown = PublicCertificate::read(settings_);
  Result<void> done;
  if (!shown) done = std::unexpected(shown.error());
  if (!context) done = std::unexpected(context.error());
  loaded_stamp_ = done ? std::optional(seen_stamp_) : std::nullopt;
  const std::scoped_lock lock(mutex_);
  status_.reload_error = done ? "" : done.error().message;
  if (context) context_ = std::make_shared<const TlsContext>(*std::move(context));
  if (shown) public_ = *std::move(shown);
  return done;
}

bool Tls::is_reload_due() {
  const std::scoped_lock reading(files_mutex_);
  const std::size_t stamp = stamp_of_files(settings_);
  return std::exchange(seen_stamp_, stamp) == stamp && loaded_stamp_ != stamp;
}

void Tls::reload_if_changed() {
  {
    const std::scoped_lock reading(files_mutex_);
    const Instant now = SystemClock().now();
    if (now < next_look_) return;
    next_look_ = now + limits::tls_look_interval;
    if (loaded_stamp_ == stamp_of_files(settings_)) return;
  }
  // After a failure the old files stay in use, and a later connection tries again.
  static_cast<void>(reload());
}

std::shared_ptr<TlsSession> Tls::dial(const Address& to) {
  if (settings_.reloads_at_dial) reload_if_changed();
  if (settings_.mode == TlsMode::accept) return nullptr;
  return make_session({.cluster = settings_.cluster, .host = to.host}, "to " + to.text());
}

std::shared_ptr<TlsSession> Tls::accept(const Address& from, bool is_for_nodes,
                                        std::string_view port) {
  PublicOffer offer{.certificate = public_at(port)};
  // An HTTP client that sends no name has dialled an IP address. Many Redis clients never send one.
  offer.is_default =
      offer.certificate != nullptr && (port == "redis" || offer.certificate->names_an_ip_address());
  return make_session({.cluster = settings_.cluster, .is_node = is_for_nodes}, "from " + from.host,
                      std::move(offer));
}

bool Tls::is_public(std::string_view port) const {
  return !settings_.public_certificate.empty() &&
         std::ranges::count(settings_.public_ports, port) > 0;
}

bool Tls::is_public_name(std::string_view port, std::string_view host, Wildcards wildcards) {
  const auto certificate = public_at(port);
  return certificate != nullptr && certificate->names(host, wildcards);
}

std::shared_ptr<const PublicCertificate> Tls::public_at(std::string_view port) {
  const std::scoped_lock lock(mutex_);
  return is_public(port) ? public_ : nullptr;
}

std::shared_ptr<TlsSession> Tls::make_session(CertificateDemands demands, std::string other,
                                              PublicOffer offer) {
  std::unique_lock lock(mutex_);
  const auto context = context_;
  lock.unlock();
  auto observer = [tls = shared_from_this(), side = std::move(other),
                   is_node = demands.is_node](const std::string& failure) {
    if (!failure.empty()) {
      return tls->note_refusal("a TLS connection " + side + " failed: " + failure, is_node);
    }
    const std::scoped_lock counting(tls->mutex_);
    ++tls->status_.handshakes;
  };
  return std::make_shared<TlsSession>(*context, std::move(demands), std::move(observer),
                                      std::move(offer));
}

Result<void> Tls::admit_plain(const Address& from, bool is_for_nodes) {
  // No public certificate names localhost. Without a node's certificate, local programs can use the
  // client and peer ports in plain anyway.
  const bool is_local =
      from.host == "127.0.0.1" || from.host == "::1" || from.host == "::ffff:127.0.0.1";
  if (takes_plain() || (is_local && !has_own_certificate() && settings_.plain_from_localhost)) {
    const std::scoped_lock lock(mutex_);
    ++status_.plain;
    return {};
  }
  note_refusal("a connection from " + from.host + " was refused, because it does not use TLS",
               is_for_nodes);
  const std::string option = has_own_certificate() ? "--tls-authority" : "--tls-public-authority";
  return fail(
      ErrorCode::refused,
      std::string("this node takes only TLS connections; ") +
          (is_for_nodes ? "other nodes need a certificate, and tls.mode send or require"
                        : "turn TLS on in the client (Coterie's tools: " + option + " FILE)"));
}

void Tls::note_refusal(const std::string& words, bool is_between_nodes) {
  using Refusal = TlsStatus::Refusal;
  {
    const std::scoped_lock lock(mutex_);
    ++status_.refused;
    forget_old_refusals();
    std::size_t alike = 0;
    for (const Refusal& known : status_.refusals) {
      if (known.is_between_nodes != is_between_nodes) continue;
      if (known.words == words || ++alike == limits::tls_refusals) return;
    }
    status_.refusals.push_back({words, is_between_nodes, SystemClock().now()});
  }
  if (log_ != nullptr) log_->warn("tls", words);
}

void Tls::forget_old_refusals() {
  const Instant oldest = SystemClock().now() - limits::tls_refusal_memory;
  std::erase_if(status_.refusals, [oldest](const auto& each) { return each.at < oldest; });
}

TlsStatus Tls::status() {
  const std::scoped_lock lock(mutex_);
  forget_old_refusals();
  TlsStatus out = status_;
  out.certificates = context_->certificates;
  if (public_ != nullptr) out.certificates.push_back({"public_certificate", public_->expires()});
  return out;
}

}  // namespace coterie
