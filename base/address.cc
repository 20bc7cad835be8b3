#include "base/address.h"

#include <algorithm>
#include <charconv>

#include "base/host.h"

namespace coterie {

std::string Address::text() const {
  const bool is_v6 = host.find(':') != std::string::npos;
  return (is_v6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

Result<Address> Address::parse(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  text = text.substr(0, text.find_last_not_of(blanks) + 1);
  const auto wrong = [text](std::string_view why) {
    return fail(ErrorCode::invalid_argument, "'" + std::string(text) +
                                                 "' is not an address: " + std::string(why) +
                                                 "; write host:port, as in 127.0.0.1:7101");
  };
  if (text.contains("://")) return wrong("leave out the scheme, such as https://");
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return wrong("it has no port");
  std::string_view host = text.substr(0, colon);
  const std::string_view digits = text.substr(colon + 1);
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != std::string_view::npos) {
    return wrong("write the IPv6 address in brackets, as in [::1]:7400");
  }
  if (host.empty()) return wrong("it has no host");
  if (!is_numeric_host(host) && !is_host_name(host)) {
    return wrong("'" + std::string(host) + "' is neither a host name nor an IP address");
  }
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  if (error != std::errc{} || end != digits.data() + digits.size()) {
    return wrong("its port is not a number from 0 to 65535");
  }
  return Address{.host = std::string(host), .port = port};
}

}  // namespace coterie
