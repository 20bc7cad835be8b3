#include "tools/coterie/moving/redis_url.h"

#include <algorithm>
#include <string>

#include "base/text/text.h"

namespace coterie::tool {
namespace {

/// Replaces each %XX by its byte. Other percent signs stay.
std::string without_percent_codes(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const auto byte =
        text.size() >= 3 && text[0] == '%' ? whole_number(text.substr(1, 2), 16) : std::nullopt;
    out += byte ? static_cast<char>(*byte) : text[0];
    text.remove_prefix(byte ? 3 : 1);
  }
  return out;
}

}  // namespace

bool is_redis_url(std::string_view text) {
  return text.starts_with("redis://") || text.starts_with("rediss://") ||
         text.starts_with("valkey://") || text.starts_with("valkeys://");
}

Result<RedisUrl> parse_redis_url(std::string_view text) {
  auto malformed =
      fail(ErrorCode::invalid_argument,
           "the URL must have the form redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]");
  if (!is_redis_url(text)) return malformed;
  if (text.starts_with("rediss") || text.starts_with("valkeys")) {
    return fail(ErrorCode::invalid_argument,
                "import cannot use TLS with the source. Fetch a snapshot with redis-cli --tls "
                "--rdb dump.rdb and import that file, or use a TLS tunnel");
  }
  text.remove_prefix(text.find("//") + 2);
  RedisUrl out;
  // People do not encode their passwords, so only the last @ ends the password.
  if (const std::size_t at = text.rfind('@'); at != std::string_view::npos) {
    const std::string_view account = text.substr(0, at);
    const std::size_t colon = account.find(':');
    // As in redis-cli, a text without a colon is the password.
    const bool has_colon = colon != std::string_view::npos;
    out.account = {.user = has_colon ? without_percent_codes(account.substr(0, colon)) : "",
                   .password = without_percent_codes(account.substr(has_colon ? colon + 1 : 0))};
    text.remove_prefix(at + 1);
  }
  const std::string host(text.substr(0, text.find('/')));
  const auto address =
      Address::parse(host.ends_with(']') || !host.contains(':') ? host + ":6379" : host);
  if (!address || host.contains('?')) return malformed;
  out.address = *address;
  text.remove_prefix(std::min(host.size() + 1, text.size()));
  if (text.empty()) return out;
  out.database = whole_number<std::uint32_t>(text);
  if (!out.database) return malformed;
  return out;
}

}  // namespace coterie::tool
