#include "node/config/host_rules.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/text/text.h"

namespace coterie {
namespace {

bool is_ip_address(const std::string& host) {
  std::array<unsigned char, sizeof(in6_addr)> bytes{};
  // An IPv6 address may contain the name of a network interface, as in fe80::1%eth0.
  const std::string without_interface = host.substr(0, host.find('%'));
  return ::inet_pton(AF_INET, host.c_str(), bytes.data()) == 1 ||
         ::inet_pton(AF_INET6, without_interface.c_str(), bytes.data()) == 1;
}

std::string shown(std::string_view header) {
  return "\"" + std::string(header.substr(0, 100)) + "\"";
}

}  // namespace

std::string host_of(std::string_view text) {
  if (text.starts_with('[')) return lower_case(text.substr(1, text.find(']') - 1));
  text = text.substr(0, text.find(':'));
  if (text.ends_with('.')) text.remove_suffix(1);
  return lower_case(text);
}

std::string origin_of(const Address& address, bool is_encrypted) {
  std::string text = lower_case(address.text());
  if (address.port == (is_encrypted ? 443 : 80)) text.erase(text.rfind(':'));
  return (is_encrypted ? "https://" : "http://") + text;
}

HostRules::HostRules(std::vector<std::string> names) : names_(std::move(names)) {
  // Drop IP addresses from the list, because they are always allowed. Besides, host_of() would
  // truncate an IPv6 address at a colon.
  std::erase_if(names_,
                [](const std::string& name) { return name.empty() || is_ip_address(name); });
  for (auto& name : names_) name = host_of(name);
}

bool HostRules::is_known(std::string_view name) const {
  return std::ranges::any_of(names_, [name](std::string_view known) {
    if (!known.starts_with("*.")) return name == known;
    return name.size() >= known.size() && name.ends_with(known.substr(1));
  });
}

Result<void> HostRules::check(std::string_view host, std::string_view origin) const {
  const std::string asked = host_of(host);
  const bool is_local = asked == "localhost" || asked.ends_with(".localhost");
  if (!host.empty() && !is_local && !is_ip_address(asked) && !is_known(asked) &&
      !(is_own_ && is_own_(asked))) {
    return fail(ErrorCode::refused, "this node does not accept requests for the host name " +
                                        shown(host) +
                                        "; use its IP address, or add the name to "
                                        "admin.allowed_hosts in its configuration file");
  }
  if (origin.empty()) return {};
  const auto scheme = origin.find("://");
  const std::string site =
      scheme == std::string_view::npos ? "" : host_of(origin.substr(scheme + 3));
  if (!site.empty() && (site == asked || is_known(site))) return {};
  std::string words =
      "web pages of other sites may not use the admin port; this request came from " +
      shown(origin);
  if (!site.empty()) {
    words +=
        "; if the site is yours, add its host name to admin.allowed_hosts in the node's "
        "configuration file";
  }
  return fail(ErrorCode::refused, std::move(words));
}

Result<void> check_proxied_password(
    const std::function<std::string_view(const std::string&)>& header) {
  const std::string scheme = lower_case(header("x-forwarded-proto"));
  const std::string forwarded = lower_case(cut_at(header("forwarded"), ',').first);
  const auto names = [&](const std::string& wanted) {
    return scheme.empty()
               ? forwarded.contains("proto=" + wanted) || forwarded.contains("proto=\"" + wanted)
               : scheme.starts_with(wanted);
  };
  // Many proxies that end TLS name no scheme, so silence is no reason to refuse.
  if (!names("http") || names("https")) return {};
  return fail(ErrorCode::forbidden,
              "this node takes passwords only over TLS, but a proxy says that it has got this one "
              "in plain. Use https");
}

HostRules host_rules(const Config& config, const std::string& machine) {
  std::vector<std::string> names = config.admin.allowed_hosts;
  // Add the host names in [listen] and [advertise]. The values of these settings are in quotation
  // marks, as in "\"node1.example.org:7400\"".
  for (const auto& [name, value, unit, meaning] : settings_of(config)) {
    const bool is_address = name.starts_with("listen.") || name.starts_with("advertise.");
    if (!is_address || value.size() < 2 || !value.starts_with('"')) continue;
    names.push_back(value.substr(1, value.size() - 2));
  }
  names.push_back(machine);
  return HostRules(std::move(names));
}

}  // namespace coterie
