#pragma once

#include <string_view>

namespace coterie {

/// Returns true if `host` is a literal IPv4 or IPv6 address rather than a name.
[[nodiscard]] bool is_numeric_host(std::string_view host);
/// Returns true for 0.0.0.0 and ::, which stand for all addresses of a machine. A node can listen
/// on them, but other machines cannot use them to reach it.
[[nodiscard]] bool is_wildcard_host(std::string_view host);
/// Returns true for loopback addresses such as 127.0.0.1 and ::1, and for the names "localhost" and
/// "*.localhost". Only programs on this machine can reach them.
[[nodiscard]] bool is_loopback_host(std::string_view host);
/// Returns true if `host` is a valid host name: dot-separated labels of letters, digits, '-' and
/// '_'. The last label must not be a number, because that suggests a mistyped IPv4 address.
[[nodiscard]] bool is_host_name(std::string_view host);

}  // namespace coterie
