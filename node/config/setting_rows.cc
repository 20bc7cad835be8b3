#include "node/config/setting_rows.h"

#include <algorithm>

namespace coterie::values {
namespace {

Result<std::vector<std::string>> public_port_names(const SettingValue& value) {
  auto names = host_names(value);
  const auto is_port = [](const std::string& name) {
    return name == "redis" || name == "s3" || name == "http" || name == "admin";
  };
  if (names && !names->empty() && std::ranges::all_of(*names, is_port)) return names;
  return should_be(R"(a list with one or more of "redis", "s3", "http" and "admin")");
}

void add_public_certificate_rows(std::vector<Setting>& out) {
  out.push_back(path_row(
      "tls", "public_certificate",
      "A certificate from a public authority, with its chain, as PEM. Clients of "
      "`tls.public_ports` get it. It also works without `tls.certificate`.",
      [](auto& c) -> auto& { return c.tls.public_certificate; }));
  out.push_back(path_row(
      "tls", "public_certificate_key", "The private key of the public certificate, as PEM.",
      [](auto& c) -> auto& { return c.tls.public_certificate_key; }));
  out.push_back({"tls", "public_ports", "names", "The ports that use the public certificate.",
                 set_with(
                     public_port_names, [](Config & c) -> auto& { return c.tls.public_ports; }),
                 [](const Config& c) {
                   std::string names;
                   for (const auto& name : c.tls.public_ports) {
                     names += (names.empty() ? "" : ", ") + values::quoted(name);
                   }
                   return "[" + names + "]";
                 }});
  out.push_back(flag_row(
      "tls", "plain_from_localhost",
      "Whether a node with only a public certificate takes plain connections from 127.0.0.1 and "
      "::1 at its public ports. Turn it off if a proxy or a tunnel runs on the same machine.",
      [](auto& c) -> auto& { return c.tls.plain_from_localhost; }));
}

}  // namespace

void add_security_rows(std::vector<Setting>& out) {
  out.push_back(path_row(
      "tls", "certificate",
      "This node's certificate, as PEM. If it is empty, only a public certificate gives a port "
      "TLS.",
      [](auto& c) -> auto& { return c.tls.certificate; }));
  out.push_back(path_row(
      "tls", "key", "The private key of the certificate, as PEM.",
      [](auto& c) -> auto& { return c.tls.key; }));
  out.push_back(path_row(
      "tls", "authority",
      "The certificates of the cluster's authority, which signs the certificates of nodes and "
      "users.",
      [](auto& c) -> auto& { return c.tls.authority; }));
  out.push_back(path_row(
      "tls", "client_authority",
      "Further authorities that may sign the certificates of users, but not of nodes.",
      [](auto& c) -> auto& { return c.tls.client_authority; }));
  out.push_back(choice_row(
      "tls", "oldest_version", "The oldest version of TLS that the node takes: `1.3` or `1.2`.",
      {"1.2", "1.3"}, [](auto& c) -> auto& { return c.tls.oldest_version; }));
  out.push_back(choice_row(
      "tls", "mode",
      "With `require`, a node with a certificate refuses plain traffic. For an upgrade, `accept` "
      "and `send` take both kinds; only `send` encrypts what goes to other nodes.",
      {"accept", "send", "require"}, [](auto& c) -> auto& { return c.tls.mode; }));
  add_public_certificate_rows(out);
  out.push_back(path_row(
      "storage", "key_file",
      "The file with the key for encryption at rest. If it is empty, the data is not encrypted.",
      [](auto& c) -> auto& { return c.storage.key_file; }));
  out.push_back(choice_row(
      "accounts", "mode",
      "Whether clients log in: `off`, `required`, or for an upgrade `optional`.",
      {"off", "optional", "required"}, [](auto& c) -> auto& { return c.accounts.mode; }));
}

}  // namespace coterie::values
