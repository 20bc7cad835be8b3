#include "base/env/tls/tls_session.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"
#include "base/host.h"
#include "base/limits/tls_limits.h"
#include "base/spare_buffers.h"

namespace coterie {
namespace {

/// Makes OpenSSL check that the server's certificate has `host` among its alternative names.
bool expect_host(SSL* ssl, std::string host) {
  X509_VERIFY_PARAM* rules = SSL_get0_param(ssl);
  if (is_numeric_host(host)) {
    const std::string without_interface = host.substr(0, host.find('%'));
    return X509_VERIFY_PARAM_set1_ip_asc(rules, without_interface.c_str()) == 1;
  }
  if (host.ends_with('.')) host.pop_back();
  X509_VERIFY_PARAM_set_hostflags(
      rules, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  return !host.empty() && X509_VERIFY_PARAM_set1_host(rules, host.data(), host.size()) == 1 &&
         SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data()) == 1;
}

bool ends_at_one_of(X509_STORE_CTX* chain, const std::vector<std::shared_ptr<X509>>& authorities) {
  const auto* links = X509_STORE_CTX_get0_chain(chain);
  const X509* last = sk_X509_value(links, sk_X509_num(links) - 1);
  return std::ranges::any_of(authorities,
                             [last](const auto& each) { return X509_cmp(each.get(), last) == 0; });
}

}  // namespace

/// The functions that OpenSSL calls. They read and write the session's own buffers, which saves the
/// copies that OpenSSL's memory BIO would make.
struct TlsSession::Callbacks {
  static int read(BIO* bio, char* into, std::size_t most, std::size_t* count) {
    auto& session = *static_cast<TlsSession*>(BIO_get_data(bio));
    *count = 0;
    BIO_clear_retry_flags(bio);
    if (session.read_bytes_ >= limits::tls_handshake_bytes) {
      session.fail_with("the other side has sent too many bytes without data");
    }
    if (!session.failure_.empty()) return 0;
    *count = session.input_.copy(into, most);
    session.input_.remove_prefix(*count);
    session.read_bytes_ += *count;
    if (*count > 0) return 1;
    session.wants_input_ = true;
    BIO_set_retry_read(bio);
    return 0;
  }

  static int write(BIO* bio, const char* bytes, std::size_t size, std::size_t* count) {
    Bytes& output = static_cast<TlsSession*>(BIO_get_data(bio))->output_;
    if (output.empty()) output = spare_buffer();
    output.append(bytes, size);
    *count = size;
    return 1;
  }

  /// Fails the session if the other side floods it with empty TLS records. OpenSSL calls this
  /// before a record's content is known, so every received record counts as empty at first.
  /// decrypt() lowers the count again when it finds data.
  static void count_record(int is_sent, int /*version*/, int kind, const void* /*bytes*/,
                           std::size_t /*size*/, SSL* ssl, void* /*argument*/) {
    if (is_sent == 1 || kind != SSL3_RT_HEADER) return;
    auto& session = *static_cast<TlsSession*>(BIO_get_data(SSL_get_rbio(ssl)));
    if (session.owed_bytes_ > limits::tls_empty_records * limits::tls_bytes_an_empty_record) {
      session.fail_with("the other side has sent too many records without data");
    }
    session.owed_bytes_ += limits::tls_bytes_an_empty_record;
  }

  static const BIO_METHOD* method() {
    static const BIO_METHOD* const shared = [] {
      BIO_METHOD* made = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "coterie");
      check(made != nullptr, "OpenSSL gets memory");
      BIO_meth_set_read_ex(made, read);
      BIO_meth_set_write_ex(made, write);
      BIO_meth_set_ctrl(
          made, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
      return made;
    }();
    return shared;
  }

  static int on_hello(SSL* ssl, int* /*alert*/, void* /*argument*/) {
    const PublicOffer& offer = static_cast<TlsSession*>(BIO_get_data(SSL_get_rbio(ssl)))->offer_;
    const bool is_ready =
        offer.certificate == nullptr || offer.certificate->offer(ssl, offer.is_default);
    return is_ready ? SSL_CLIENT_HELLO_SUCCESS : SSL_CLIENT_HELLO_ERROR;
  }

  /// OpenSSL calls this for each verification error and for each valid certificate in a certificate
  /// chain. The other side's own certificate comes last, at depth 0.
  static int verify(int is_good, X509_STORE_CTX* chain) {
    if (is_good == 1 && X509_STORE_CTX_get_error_depth(chain) > 0) return 1;
    const auto* ssl =
        static_cast<SSL*>(X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
    auto& session = *static_cast<TlsSession*>(BIO_get_data(SSL_get_rbio(ssl)));
    if (is_good == 1 && ends_at_one_of(chain, session.public_authorities_)) return 1;
    auto fault = is_good == 1
                     ? holder_fault(holder_of(X509_STORE_CTX_get0_cert(chain)), session.demands_)
                     : std::optional(chain_fault(chain, session.demands_.host));
    if (!fault) return is_good;
    if (!session.demands_.host.empty() && session.demands_.cluster.empty() &&
        session.public_authorities_.empty() &&
        holder_of(X509_STORE_CTX_get0_cert(chain)).kind.empty()) {
      *fault += "; for a public certificate, Coterie's tools need --tls-public-authority FILE";
    }
    if (is_good == 1) X509_STORE_CTX_set_error(chain, X509_V_ERR_CERT_REJECTED);
    session.fail_with(*std::move(fault));
    return 0;
  }
};

void TlsSession::allow_offers(TlsContext& context) {
  SSL_CTX_set_client_hello_cb(context.ssl.get(), Callbacks::on_hello, nullptr);
}

TlsSession::TlsSession(const TlsContext& context, CertificateDemands demands, Observer observer,
                       PublicOffer offer)
    : ssl_(SSL_new(context.ssl.get()), SSL_free),
      demands_(std::move(demands)),
      observer_(std::move(observer)),
      offer_(std::move(offer)),
      public_authorities_(context.public_authorities) {
  SSL* ssl = ssl_.get();
  BIO* bio = BIO_new(Callbacks::method());
  check(ssl != nullptr && bio != nullptr, "OpenSSL gets memory");
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl, bio, bio);
  SSL_set_verify(ssl, SSL_VERIFY_PEER | (demands_.is_node ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
                 Callbacks::verify);
  if (!demands_.is_node) {
    SSL_ctrl(ssl, SSL_CTRL_SET_VERIFY_CERT_STORE, 1, context.user_authorities.get());
  }
  if (demands_.host.empty()) {
    SSL_set_accept_state(ssl);
    // Without an authority for users, do not ask: browsers would offer certificates that all fail.
    if (!demands_.is_node && sk_X509_NAME_num(SSL_get_client_CA_list(ssl)) <= 0) {
      SSL_set_verify(ssl, SSL_VERIFY_NONE, nullptr);
    }
  } else if (expect_host(ssl, demands_.host)) {
    SSL_set_connect_state(ssl);
    shake_hands();
  } else {
    fail_with("no certificate can name the host " + demands_.host);
  }
}

void TlsSession::shake_hands() {
  if (const int result = SSL_do_handshake(ssl_.get()); result != 1) return note_stop(result);
  is_established_ = true;
  SSL_set_msg_callback(ssl_.get(), Callbacks::count_record);
  // Keeping OpenSSL's two buffers saves a tenth of the CPU time of a small record, for 33 KiB. A
  // node has thousands of idle clients, so only connections to nodes keep them.
  if (demands_.is_node) SSL_clear_mode(ssl_.get(), SSL_MODE_RELEASE_BUFFERS);
  if (observer_) observer_({});
  encrypt(std::exchange(held_back_, {}));
}

std::size_t TlsSession::decrypt(BytesView received, std::span<char> plain) {
  // OpenSSL answers some messages by itself, such as a request to renegotiate. Without this limit,
  // the answers would pile up if the other side never read them.
  if (output_.size() > limits::tls_unread_bytes) fail_with("the other side does not read");
  if (has_input_ended_) return 0;
  input_ = kept_input_.empty() ? received : BytesView(kept_input_.append(received));
  wants_input_ = false;
  if (!is_established_) shake_hands();
  std::size_t filled = 0;
  while (is_established_ && filled < plain.size() &&
         (!input_.empty() || SSL_has_pending(ssl_.get()) == 1)) {
    std::size_t count = 0;
    if (SSL_read_ex(ssl_.get(), plain.data() + filled, plain.size() - filled, &count) != 1) {
      note_stop(0);
      break;
    }
    if (!failure_.empty()) break;
    filled += count;
    read_bytes_ = 0;
    owed_bytes_ -= std::min(owed_bytes_, limits::tls_bytes_an_empty_record + count);
  }
  if (!input_.empty() || !kept_input_.empty()) Bytes(std::exchange(input_, {})).swap(kept_input_);
  return filled;
}

Bytes TlsSession::decrypt(BytesView received) {
  Bytes out;
  std::array<char, SSL3_RT_MAX_PLAIN_LENGTH> space;
  for (std::size_t count = space.size(); count == space.size();) {
    count = decrypt(std::exchange(received, {}), space);
    out.append(space.data(), count);
  }
  return out;
}

void TlsSession::encrypt(BytesView plain) {
  if (plain.empty() || !failure_.empty()) return;
  if (!is_established_) {
    held_back_ += plain;
    return;
  }
  bytes_under_key_ += plain.size();
  if (bytes_under_key_ > limits::tls_bytes_a_key && SSL_version(ssl_.get()) == TLS1_3_VERSION &&
      SSL_key_update(ssl_.get(), SSL_KEY_UPDATE_NOT_REQUESTED) == 1) {
    bytes_under_key_ = 0;
  }
  if (plain.size() > SSL3_RT_MAX_PLAIN_LENGTH) {
    // The records are appended one by one. A record adds far less than a 256th to its contents.
    output_.reserve(output_.size() + plain.size() + plain.size() / 256);
  }
  std::size_t count = 0;
  if (SSL_write_ex(ssl_.get(), plain.data(), plain.size(), &count) != 1) {
    fail_with(take_session_error(ssl_.get()));
  }
}

void TlsSession::end_output() {
  const bool is_done = (SSL_get_shutdown(ssl_.get()) & SSL_SENT_SHUTDOWN) != 0;
  if (is_done || !is_established_ || !failure_.empty()) return;
  if (SSL_shutdown(ssl_.get()) < 0) ERR_clear_error();
}

void TlsSession::on_socket_end() {
  if (is_established_ || demands_.host.empty()) return;
  fail_with("the other side closed the connection during the handshake; it may not use TLS");
}

Bytes TlsSession::take_output() {
  return std::exchange(output_, {});
}

void TlsSession::note_stop(int result) {
  if (wants_input_) return;
  has_input_ended_ = true;
  if (SSL_get_error(ssl_.get(), result) != SSL_ERROR_ZERO_RETURN)
    fail_with(take_session_error(ssl_.get()));
}

void TlsSession::fail_with(std::string why) {
  if (!failure_.empty()) return;
  has_input_ended_ = true;
  failure_ = std::move(why);
  if (observer_) observer_(failure_);
}

Remote TlsSession::remote(Address from) const {
  Remote out{.from = std::move(from), .is_encrypted = true};
  const X509* certificate = SSL_get0_peer_certificate(ssl_.get());
  if (!is_established_ || certificate == nullptr) return out;
  // Believe that the other side is a node only if this session demanded a node certificate. At a
  // client door, the certificate may come from an authority that is trusted for users but not for
  // nodes.
  out.is_node = demands_.is_node;
  if (auto holder = holder_of(certificate); holder.kind == "user") {
    out.certificate_user = std::move(holder.name);
  }
  return out;
}

}  // namespace coterie
