#include "node/config/setting_rows.h"

#include <algorithm>

#include "base/host.h"
#include "base/ids.h"
#include "base/limits.h"
#include "base/text/text.h"
#include "base/wire/upgrade_hold.h"
#include "ring/epoch_check.h"
#include "ring/node_names.h"

namespace coterie::values {
namespace {

bool is_graphic(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

constexpr std::string_view setting_blanks = " \t\r\n";

void add_texts(std::string_view list, std::vector<std::string>& out) {
  for (const auto text : pieces_of(list, ',', setting_blanks)) out.emplace_back(text);
}

std::optional<std::vector<std::string>> list(const SettingValue& value) {
  std::vector<std::string> out;
  if (const auto* text = std::get_if<std::string>(&value)) {
    add_texts(*text, out);
  } else if (const auto* texts = std::get_if<std::vector<std::string>>(&value)) {
    for (const auto& each : *texts) add_texts(each, out);
  } else {
    return std::nullopt;
  }
  return out;
}

/// Returns true for a host name such as "node1.example.org", and for "*.example.org", which stands
/// for all names that end with ".example.org".
bool is_name_or_pattern(std::string_view text) {
  return is_host_name(text.starts_with("*.") ? text.substr(2) : text);
}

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

std::unexpected<Error> should_be(const std::string& what) {
  return fail(ErrorCode::invalid_argument, "should be " + what);
}

Result<std::int64_t> integer(const SettingValue& value, std::int64_t least, std::int64_t most) {
  const auto* number = std::get_if<std::int64_t>(&value);
  if (number == nullptr || *number < least || *number > most) {
    return should_be("a whole number from " + std::to_string(least) + " to " +
                     std::to_string(most));
  }
  return *number;
}

Result<std::string> word(const SettingValue& value, std::size_t most_bytes) {
  const auto* text = std::get_if<std::string>(&value);
  if (text == nullptr || text->empty() || text->size() > most_bytes || !is_graphic(*text)) {
    return should_be("a name of 1 to " + std::to_string(most_bytes) +
                     " visible ASCII characters without spaces, in quotes");
  }
  return *text;
}

Result<std::string> zone(const SettingValue& value) {
  const auto* text = std::get_if<std::string>(&value);
  if (text == nullptr || !is_zone_name(*text)) {
    return should_be("a name of 1 to " + std::to_string(limits::zone_name_bytes) +
                     " ASCII characters in quotes, without a space at the beginning or end");
  }
  return *text;
}

Result<std::string> node_name(const SettingValue& value) {
  const auto* text = std::get_if<std::string>(&value);
  if (text != nullptr && (text->empty() || is_node_name(*text))) return *text;
  return should_be("a name in quotes of at most " + std::to_string(node_name_bytes) +
                   " letters, digits, dots, hyphens and underscores, with a letter or digit first");
}

Result<Address> address(const SettingValue& value) {
  const auto* text = std::get_if<std::string>(&value);
  if (text == nullptr) return should_be("an address in quotes, as in \"127.0.0.1:7400\"");
  return Address::parse(*text);
}

Result<std::optional<Address>> optional_address(const SettingValue& value) {
  const auto* text = std::get_if<std::string>(&value);
  if (text != nullptr && text->empty()) return std::nullopt;
  const auto parsed = address(value);
  if (!parsed) return std::unexpected(parsed.error());
  return *parsed;
}

Result<std::string> host(const SettingValue& value) {
  const auto* text = std::get_if<std::string>(&value);
  if (text == nullptr) return should_be("a name or an IP address in quotes, without a port");
  std::string_view host = trimmed(*text, setting_blanks);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (!host.empty() && !is_numeric_host(host) && !is_host_name(host)) {
    return should_be("a name or an IP address without a port, as in \"db1.example.org\"");
  }
  return std::string(host);
}

Result<bool> truth(const SettingValue& value) {
  const auto* flag = std::get_if<bool>(&value);
  if (flag == nullptr) return should_be("true or false");
  return *flag;
}

Result<std::vector<Address>> addresses(const SettingValue& value) {
  const auto texts = list(value);
  if (!texts || texts->size() > limits::nodes) {
    return should_be(
        "a list of the gossip addresses of all nodes that make the cluster, as in "
        "[\"10.0.0.1:7402\", \"10.0.0.2:7402\"]");
  }
  std::vector<Address> out;
  for (const auto& text : *texts) {
    auto parsed = Address::parse(text);
    if (!parsed) return std::unexpected(parsed.error());
    if (std::ranges::find(out, *parsed) != out.end()) {
      return should_be("a list in which each address stands once; " + text + " appears twice");
    }
    out.push_back(*std::move(parsed));
  }
  return out;
}

Result<std::vector<std::string>> host_names(const SettingValue& value) {
  auto texts = list(value);
  if (!texts || !std::ranges::all_of(*texts, is_name_or_pattern)) {
    return should_be(
        "a list of host names without ports, as in [\"node1.example.org\", \"*.example.org\"]");
  }
  return *std::move(texts);
}

Result<std::uint32_t> partitions(const SettingValue& value) {
  const auto number = integer(value, limits::partitions_least, limits::partitions_most);
  if (!number) return std::unexpected(number.error());
  if ((*number & (*number - 1)) != 0) return should_be("a power of two, such as 1024");
  return static_cast<std::uint32_t>(*number);
}

Result<std::string> gossip_key(const SettingValue& value) {
  const auto* text = std::get_if<std::string>(&value);
  if (text == nullptr || (!text->empty() && !hex_to_128(*text))) {
    return should_be("32 hexadecimal digits (0-9, a-f), the same on every node, or empty");
  }
  return *text;
}

Result<std::string> held_version(const SettingValue& value) {
  const auto* text = std::get_if<std::string>(&value);
  if (text != nullptr && text->empty()) return *text;
  std::string known;
  for (const wire::Release& release : wire::held_releases) {
    if (text != nullptr && *text == release.version) return *text;
    known.append("\"").append(release.version).append("\", ");
  }
  return should_be(known + "or empty");
}

Result<std::string> level(const SettingValue& value) {
  const auto* text = std::get_if<std::string>(&value);
  for (const auto* known : {"debug", "info", "warn", "error"}) {
    if (text != nullptr && *text == known) return *text;
  }
  return should_be("\"debug\", \"info\", \"warn\" or \"error\"");
}

Result<std::string> path(const SettingValue& value) {
  const auto* text = std::get_if<std::string>(&value);
  if (text == nullptr) return should_be("a path in quotes");
  return *text;
}

Result<std::vector<std::string>> paths(const SettingValue& value) {
  auto texts = list(value);
  const auto is_bad = [&](const std::string& one) {
    return one.empty() || std::ranges::count(*texts, one) > 1;
  };
  if (!texts || std::ranges::any_of(*texts, is_bad)) {
    return should_be(R"(a list of different paths, as in ["/mnt/a", "/mnt/b"])");
  }
  return *std::move(texts);
}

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
