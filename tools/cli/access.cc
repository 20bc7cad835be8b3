#include "tools/cli/access.h"

#include <array>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include <CLI/CLI.hpp>

#include "base/env/posix/secret_file.h"
#include "base/env/tls/tls.h"
#include "base/host.h"
#include "base/utf8.h"

namespace coterie::tool {
namespace {

struct AccessOption {
  const char* name;
  const char* type;
  const char* variable;
  const char* meaning;
  std::string& value;
};

std::array<AccessOption, 6> access_options(Access& access) {
  return {
      {{"--tls-authority", "FILE", "COTERIE_TLS_AUTHORITY",
        "use TLS, and trust the nodes that this authority has signed", access.tls.authority},
       {"--tls-public-authority", "FILE", "COTERIE_TLS_PUBLIC_AUTHORITY",
        "only at admin and Redis ports: use TLS, and trust public certificates of these "
        "authorities",
        access.public_authority},
       {"--tls-certificate", "FILE", "COTERIE_TLS_CERTIFICATE",
        "log in with this certificate of a user", access.tls.certificate},
       {"--tls-key", "FILE", "COTERIE_TLS_KEY", "private key of the certificate", access.tls.key},
       {"--user", "NAME", "COTERIE_USER", "log in as this user, with a password",
        access.account.user},
       {"--password-file", "FILE", "COTERIE_PASSWORD_FILE",
        "file with the password, if it is not in COTERIE_PASSWORD", access.password_file}}};
}

void warn_of_secret_file(const std::string& path) {
  if (const auto warning = secret_file_warning(path)) {
    std::fprintf(stderr, "warning: %s\n", warning->c_str());
  }
}

Result<std::string> password_of(const Access& access) {
  if (!access.password_file.empty()) return read_password_file(access.password_file);
  std::string password = variable_value("COTERIE_PASSWORD");
  if (!password.empty()) return password;
  return fail(ErrorCode::invalid_argument,
              "the user needs a password: give --password-file, or set COTERIE_PASSWORD");
}

Result<void> load_tls_files(Access& access) {
  client::TlsOptions files = access.tls;
  // With only a public authority, the client port has no TLS, and so no use for a certificate.
  if (!access.public_authority.empty() && files.authority.empty() &&
      files.certificate.empty() == files.key.empty()) {
    access.tls = {};
  }
  auto tls = client::load_tls(access.tls);
  if (!tls) return std::unexpected(tls.error());
  access.loaded_tls = *tls;
  if (!files.key.empty()) warn_of_secret_file(files.key);
  if (!access.public_authority.empty()) {
    tls = Tls::load({.authority = std::move(files.authority),
                     .certificate = std::move(files.certificate),
                     .key = std::move(files.key),
                     .reloads_at_dial = true,
                     .public_authority = access.public_authority});
    if (!tls) return std::unexpected(tls.error());
  }
  access.public_ports_tls = *std::move(tls);
  return {};
}

}  // namespace

std::string variable_value(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

void add_access_options(CLI::App& command, Access& access) {
  for (const AccessOption& option : access_options(access)) {
    command
        .add_option(option.name, option.value,
                    std::string(option.meaning) + "; or set " + option.variable)
        ->type_name(option.type)
        // Refuse empty values, so that an unset shell variable cannot silently turn TLS off.
        ->check([](const std::string& text) { return text.empty() ? "must not be empty" : ""; })
        ->group("TLS and accounts");
  }
}

Result<void> complete_access(Access& access) {
  const bool is_password_typed = !access.password_file.empty();
  for (const AccessOption& option : access_options(access)) {
    if (option.value.empty()) option.value = variable_value(option.variable);
  }
  if (!access.account.user.empty()) {
    auto password = password_of(access);
    if (!password) return std::unexpected(password.error());
    access.account.password = *std::move(password);
  } else if (is_password_typed) {
    return fail(ErrorCode::invalid_argument, "--password-file needs --user");
  }
  return load_tls_files(access);
}

Result<void> check_client_port(const Access& access, const std::string& seed) {
  if (!access.lacks_client_tls()) return {};
  const auto address = Address::parse(seed);
  if (address && is_loopback_host(address->host)) return {};
  return fail(
      ErrorCode::invalid_argument,
      seed + " is a client port, which has no public certificate; add --tls-authority FILE");
}

Result<std::string> read_password_file(const std::string& path) {
  const auto text = read_secret_file(path);
  if (!text) return std::unexpected(text.error());
  warn_of_secret_file(path);
  if (text->starts_with("\xff\xfe") || text->starts_with("\xfe\xff")) {
    return fail(ErrorCode::invalid_argument, path + " is UTF-16; save it as UTF-8");
  }
  std::string password = text->substr(0, text->find_first_of("\r\n"));
  if (!bare_line(password).empty()) return password;
  return fail(ErrorCode::invalid_argument, path + " has no password in its first line");
}

}  // namespace coterie::tool
