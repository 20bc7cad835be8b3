#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.h"
#include "node/config/config.h"

namespace coterie {

/// Extracts the host from "host", "host:port" or "[::1]:port". Converts it to lower case and
/// removes a trailing dot.
[[nodiscard]] std::string host_of(std::string_view text);

/// Returns "http://host:port" as a browser writes it, that is, without the scheme's usual port.
[[nodiscard]] std::string origin_of(const Address& address, bool is_encrypted);

/// Says whether a host name belongs to this node now. Any thread may call it.
using IsOwnHost = std::function<bool(std::string_view host)>;

/// Checks the `Host` and `Origin` headers of requests to the admin door. A web page cannot forge
/// these headers. So other sites cannot use the admin door through an operator's browser, even if
/// an attacker's host name resolves to this node (DNS rebinding). This class does no I/O.
class HostRules {
 public:
  /// Accepts IP addresses, localhost and the host names in `names`. "*.example.org" stands for all
  /// names that end with ".example.org".
  explicit HostRules(std::vector<std::string> names = {});

  /// Accepts further names in `Host`, but not as the `Origin` of another host: a wildcard
  /// certificate also names other people's sites.
  void also_accept(IsOwnHost is_own) { is_own_ = std::move(is_own); }

  /// Checks a request's `Host` and `Origin` headers. Pass an empty string for a missing header. If
  /// the request is not allowed, returns `refused` with a message that names the setting that would
  /// allow it.
  [[nodiscard]] Result<void> check(std::string_view host, std::string_view origin) const;

 private:
  [[nodiscard]] bool is_known(std::string_view name) const;

  std::vector<std::string> names_;
  IsOwnHost is_own_;
};

/// Checks a plain request with a password, at a port that takes such requests only from its own
/// machine. `header` returns a header by its name in lower case. Errors: forbidden, if a proxy says
/// that its client has used plain HTTP.
[[nodiscard]] Result<void> check_proxied_password(
    const std::function<std::string_view(const std::string&)>& header);

/// Returns the rules for a node. They accept the host names in the sections [doors] and [advertise]
/// of the configuration, those in admin.allowed_hosts, and the name of this machine (`machine`).
[[nodiscard]] HostRules host_rules(const Config& config, const std::string& machine);

}  // namespace coterie
