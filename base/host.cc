#include "base/host.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>

namespace coterie {
namespace {

constexpr std::size_t name_bytes = 253;
constexpr std::size_t label_bytes = 63;

/// Parses a numeric address. An IPv4 address is returned as an IPv4-mapped IPv6 address.
std::optional<in6_addr> parse(std::string_view host) {
  // Strip the network interface name that may follow '%' in an IPv6 address.
  const std::string text(host.substr(0, host.find('%')));
  in6_addr out{};
  if (inet_pton(AF_INET6, text.c_str(), &out) == 1) return out;
  in_addr v4{};
  if (text.size() != host.size() || inet_pton(AF_INET, text.c_str(), &v4) != 1) return std::nullopt;
  out.s6_addr[10] = out.s6_addr[11] = 0xff;
  std::memcpy(out.s6_addr + 12, &v4, sizeof v4);
  return out;
}

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

bool is_label(std::string_view label) {
  if (label.empty() || label.size() > label_bytes || label.front() == '-' || label.back() == '-') {
    return false;
  }
  return std::ranges::all_of(label, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || is_digit(c) || c == '-' || c == '_';
  });
}

}  // namespace

bool is_numeric_host(std::string_view host) {
  return parse(host).has_value();
}

bool is_wildcard_host(std::string_view host) {
  const auto address = parse(host);
  if (!address) return false;
  const bool is_v4 = IN6_IS_ADDR_V4MAPPED(&*address);
  return IN6_IS_ADDR_UNSPECIFIED(&*address) ||
         (is_v4 && std::all_of(address->s6_addr + 12, address->s6_addr + 16,
                               [](std::uint8_t byte) { return byte == 0; }));
}

bool is_loopback_host(std::string_view host) {
  if (host == "localhost" || host.ends_with(".localhost")) return true;
  const auto address = parse(host);
  if (!address) return false;
  return IN6_IS_ADDR_LOOPBACK(&*address) ||
         (IN6_IS_ADDR_V4MAPPED(&*address) && address->s6_addr[12] == 127);
}

bool is_host_name(std::string_view host) {
  if (host.ends_with('.')) host.remove_suffix(1);  // a fully qualified name may end in a dot
  if (host.empty() || host.size() > name_bytes) return false;
  std::string_view label;
  for (std::size_t begin = 0; begin <= host.size(); begin += label.size() + 1) {
    label = host.substr(begin, host.find('.', begin) - begin);
    if (!is_label(label)) return false;
  }
  return !std::ranges::all_of(label, is_digit);
}

}  // namespace coterie
