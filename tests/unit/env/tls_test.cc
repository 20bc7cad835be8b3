#include <doctest/doctest.h>
#include <openssl/ssl.h>

#include "base/limits/tls_limits.h"
#include "tests/unit/env/tls_files.h"

namespace coterie::test {
namespace {

/// Two sessions that have talked in memory. The client has tried to send "secret".
struct Meeting {
  Meeting(Tls& dialling, Tls& accepting, bool is_for_nodes = true,
          const std::string& host = "127.0.0.1")
      : client(dialling.dial({host, 1})), server(accepting.accept({"127.0.0.1", 2}, is_for_nodes)) {
    client->encrypt("secret");
    while (client->has_output()) {
      const Bytes sent = client->take_output();
      CHECK_FALSE(sent.contains("secret"));
      heard += server->decrypt(sent);
      CHECK(client->decrypt(server->take_output()).empty());
    }
  }

  std::shared_ptr<TlsSession> client;
  std::shared_ptr<TlsSession> server;
  Bytes heard;
};

std::shared_ptr<Tls> loaded(const TlsSettings& settings) {
  return Tls::load(settings).value();
}

void check_words(const std::string& text, const char* words) {
  CHECK_MESSAGE(text.contains(words), text);
}

TEST_CASE("TLS: a wrong certificate is refused in both directions, and no data passes") {
  TlsFiles files;
  TlsFiles others;
  TlsSettings good = files.issue("good");
  TlsSettings bad;
  const char* reason = "";
  const char* told = "the other side refuses our certificate";
  SUBCASE("expired") {
    bad = files.issue("bad", TlsFiles::Kind::node, TlsFiles::hours(-2, -1));
    reason = told = "has expired";
  }
  SUBCASE("not valid yet") {
    bad = files.issue("bad", TlsFiles::Kind::node, TlsFiles::hours(1, 2));
    reason = "is not valid yet";
  }
  SUBCASE("of another authority, even one that may sign for users") {
    bad = others.issue("bad");
    bad.authority = files.authority();
    good.client_authority = others.authority();
    reason = "was signed by another authority";
    told = "does not trust the authority";
  }
  SUBCASE("of another cluster") {
    bad = files.issue("bad");
    good.cluster = "bank";
    reason = R"(belongs to another cluster: its O is "shop", not "bank")";
  }
  SUBCASE("of a user") {
    bad = files.issue("bad", TlsFiles::Kind::user);
    reason = R"(the certificate of "bad")";
  }
  const auto node = loaded(good);
  const Meeting in(*loaded(bad), *node);
  check_words(in.server->failure(), reason);
  check_words(in.client->failure(), told);
  CHECK(in.heard.empty());
  CHECK_FALSE(in.server->remote({}).is_node);
  const Meeting out(*node, *loaded(bad));
  check_words(out.client->failure(), reason);
  CHECK(out.heard.empty());
  REQUIRE(node->status().refusals.size() == 2);
  check_words(node->status().refusals[0].words, reason);
}

TEST_CASE("TLS: the dialled host must be an alternative name, and the CN does not count") {
  TlsFiles files;
  const auto node = loaded(files.issue("one.test"));
  CHECK(Meeting(*node, *node).server->remote({}).is_node);
  for (const char* host : {"127.0.0.2", "one.test", "::2"}) {
    check_words(Meeting(*node, *node, true, host).client->failure(), "does not name the host");
  }
}

TEST_CASE("TLS: only a user's certificate names a user, and only doors for clients need none") {
  TlsFiles files;
  TlsFiles others;
  auto settings = files.issue("one");
  const auto node = loaded(settings);
  const auto nobody = loaded({.authority = files.authority()});
  check_words(Meeting(*nobody, *node).server->failure(), "has shown no certificate");
  const auto user_of = [](Tls& client, Tls& server) {
    const Meeting met(client, server, false);
    CHECK_FALSE(met.server->remote({}).is_node);
    return met.heard == "secret" ? met.server->remote({}).certificate_user : "(refused)";
  };
  CHECK(user_of(*nobody, *node).empty());
  CHECK(user_of(*node, *node).empty());
  CHECK(user_of(*loaded(files.issue("app", TlsFiles::Kind::user)), *node) == "app");
  auto guest = others.issue("guest", TlsFiles::Kind::user);
  guest.authority = files.authority();
  CHECK(user_of(*loaded(guest), *node) == "(refused)");
  settings.client_authority = others.authority();
  CHECK(user_of(*loaded(guest), *loaded(settings)) == "guest");
}

TEST_CASE("TLS: a stranger can neither forge lines of the log nor fill it") {
  check_words(holder_fault({.name = "a\n\033\"b"}, {}).value(), R"("a???b")");
  TlsFiles files;
  const auto node = loaded(files.issue("one"));
  for (int i = 0; i < 100; ++i) CHECK_FALSE(node->admit_plain({std::to_string(i), 1}, false));
  for (int i = 0; i < 100; ++i) CHECK_FALSE(node->admit_plain({"two", 1}, true));
  CHECK(node->status().refusals.size() == limits::tls_refusals + 1);
  CHECK(node->status().refused == 200);
}

TEST_CASE("TLS: a record that is changed, repeated or plain ends the session") {
  TlsFiles files;
  const auto node = loaded(files.issue("one"));
  const Meeting met(*node, *node);
  met.client->encrypt("pay");
  Bytes record = met.client->take_output();
  SUBCASE("changed") {
    record[6] ^= 1;
  }
  SUBCASE("repeated") {
    CHECK(met.server->decrypt(record) == "pay");
  }
  SUBCASE("plain") {
    record = "pay once more";
  }
  CHECK(met.server->decrypt(record).empty());
  CHECK_FALSE(met.server->failure().empty());
}

TEST_CASE("TLS: a handshake may not go on without end") {
  TlsFiles files;
  const auto server = loaded(files.issue("one"))->accept({}, false);
  // The first record announces a ClientHello of 128 KiB. Each further one has 1 KiB of it.
  Bytes records("\x16\3\1\0\4\1\2\0\0", 9);
  for (int i = 0; i < 100; ++i) records += Bytes("\x16\3\1\4\0", 5) + Bytes(1024, '\0');
  CHECK(server->decrypt(records).empty());
  check_words(server->failure(), "too many bytes");
}

TEST_CASE("TLS: records without data are limited, also if a little data comes between them") {
  TlsFiles files;
  const auto settings = files.issue("one");
  const auto server = loaded(settings)->accept({}, false);
  const std::unique_ptr<SSL, void (*)(SSL*)> client(
      SSL_new(TlsContext::read(settings).value().ssl.get()), SSL_free);
  SSL* ssl = client.get();
  SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_set_connect_state(ssl);
  const auto deliver = [&](const Bytes& data) {
    if (SSL_do_handshake(ssl) == 1 && !data.empty()) {
      SSL_write(ssl, data.data(), static_cast<int>(data.size()));
    }
    Bytes sent(BIO_ctrl_pending(SSL_get_wbio(ssl)), '\0');
    BIO_read(SSL_get_wbio(ssl), sent.data(), static_cast<int>(sent.size()));
    const Bytes heard = server->decrypt(sent);
    const Bytes answer = server->take_output();
    BIO_write(SSL_get_rbio(ssl), answer.data(), static_cast<int>(answer.size()));
    return heard == data && server->failure().empty();
  };
  const auto survives_key_updates = [&](std::size_t count, const Bytes& data_after_each) {
    for (std::size_t i = 0; i < count; ++i) {
      REQUIRE(SSL_key_update(ssl, SSL_KEY_UPDATE_NOT_REQUESTED) == 1);
      if (!deliver(data_after_each)) return false;
    }
    return true;
  };
  constexpr std::size_t most = limits::tls_empty_records;
  REQUIRE(deliver(""));
  for (std::size_t i = 0; i < 2 * most; ++i) REQUIRE(deliver("x"));
  CHECK(survives_key_updates(2 * most, Bytes(limits::tls_bytes_an_empty_record, 'x')));
  SUBCASE("no data") {
    CHECK(survives_key_updates(most, ""));
    CHECK_FALSE(survives_key_updates(2, ""));
  }
  SUBCASE("single bytes") {
    CHECK_FALSE(survives_key_updates(most + 2, "x"));
  }
  SUBCASE("few records with much padding") {
    REQUIRE(SSL_set_block_padding(ssl, SSL3_RT_MAX_PLAIN_LENGTH) == 1);
    CHECK(survives_key_updates(8, "x"));
    CHECK_FALSE(survives_key_updates(8, ""));
  }
  check_words(server->failure(), "without data");
  CHECK_FALSE(deliver("more"));
}

TEST_CASE("TLS: output that nobody takes does not pile up") {
  TlsFiles files;
  const auto node = loaded(files.issue("one"));
  const Meeting met(*node, *node);
  met.server->encrypt(Bytes(limits::tls_unread_bytes, 'x'));
  met.client->encrypt("more");
  CHECK(met.server->decrypt(met.client->take_output()).empty());
  check_words(met.server->failure(), "does not read");
}

TEST_CASE("TLS: a session goes on under a new key after much data") {
  TlsFiles files;
  const auto node = loaded(files.issue("one"));
  const Meeting met(*node, *node);
  Bytes data(16U << 10, 'x');
  constexpr std::size_t record_overhead = 22;
  std::size_t new_keys = 0;
  for (std::size_t sent = 0; sent <= limits::tls_bytes_a_key; sent += data.size()) {
    met.client->encrypt(data);
    const Bytes records = met.client->take_output();
    if (records.size() > data.size() + record_overhead) ++new_keys;
    REQUIRE(met.server->decrypt(records, data) == data.size());
  }
  CHECK(new_keys == 1);
}

TEST_CASE("TLS: bad files are refused with the reason, and the old ones stay in use") {
  using std::filesystem::perms;
  TlsFiles files;
  auto settings = files.issue("one");
  settings.hosts = {"127.0.0.1"};
  const auto node = loaded(settings);
  const auto check_refused = [&](const char* reason) {
    CHECK_FALSE(node->reload());
    check_words(node->status().reload_error, reason);
    CHECK(Meeting(*node, *node).heard == "secret");
    files.issue("one");
    CHECK(node->reload());
    CHECK(node->status().reload_error.empty());
  };
  files.write("one.key", admin_tool::make_private_key().value());
  check_refused("is not the key of");
  files.write("one.key", "");
  check_refused("must hold a private key");
  std::filesystem::resize_file(settings.certificate, 200);
  check_refused("must hold certificates");
  std::filesystem::remove(settings.key);
  check_refused("one.key cannot be read");
  std::filesystem::permissions(settings.key, perms(0666));
  check_refused("chmod o-w");
  std::filesystem::permissions(settings.certificate, perms(0666));
  check_refused("chmod o-w");
  files.issue("one", TlsFiles::Kind::node, TlsFiles::hours(-2, -1));
  check_refused("has expired");
  for (const auto mode : {perms(0440), perms(0640), perms(0644), perms(0660)}) {
    std::filesystem::permissions(settings.key, mode);
    CHECK(node->reload());
  }
}

TEST_CASE("TLS: a reload is due when changed files have come to rest, and until it succeeds") {
  TlsFiles files;
  const auto node = loaded(files.issue("one"));
  CHECK_FALSE(node->is_reload_due());
  files.write("one.key", "");
  CHECK_FALSE(node->is_reload_due());
  files.write("one.key", admin_tool::make_private_key().value());
  CHECK_FALSE(node->is_reload_due());
  CHECK(node->is_reload_due());
  CHECK_FALSE(node->reload());
  CHECK(node->is_reload_due());
  files.issue("one");
  CHECK_FALSE(node->is_reload_due());
  CHECK(node->is_reload_due());
  CHECK(node->reload());
  CHECK_FALSE(node->is_reload_due());
}

TEST_CASE("TLS: a client takes renewed files for a new connection, unless they are bad") {
  TlsFiles files;
  const auto node = loaded(files.issue("one"));
  auto settings = files.issue("app", TlsFiles::Kind::user, TlsFiles::hours(-2, -1));
  settings.reloads_at_dial = true;
  const auto client = loaded(settings);
  files.issue("app", TlsFiles::Kind::user);
  CHECK(Meeting(*client, *node, false).heard == "secret");
  const auto later = loaded(settings);
  files.write("app.key", "");
  CHECK(Meeting(*later, *node, false).heard == "secret");
}

}  // namespace
}  // namespace coterie::test
