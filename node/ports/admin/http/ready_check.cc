#include "node/ports/admin/http/ready_check.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <fstream>
#include <memory>

#include <httplib.h>

#include "base/address.h"
#include "base/host.h"

namespace coterie::admin {

Result<void> write_url_file(const std::string& path, const Config& config) {
  Address address = config.doors.admin;
  // A port on `::` also takes IPv4, and a container may lack ::1.
  if (is_wildcard_host(address.host)) address.host = "127.0.0.1";
  const Config::Tls& tls = config.tls;
  const bool has_tls =
      !tls.certificate.empty() ||
      (!tls.public_certificate.empty() && std::ranges::count(tls.public_ports, "admin") > 0);
  std::ofstream out(path);
  out << (has_tls ? "https://" : "http://") << address.text() << '\n';
  if (!out.flush()) return fail(ErrorCode::io, "--url-file: cannot write " + path);
  return {};
}

Result<void> check_ready(const std::string& url_file) {
  std::string url;
  std::ifstream(url_file) >> url;
  const auto address = Address::parse(url.substr(url.rfind('/') + 1));
  if (!address) return fail(ErrorCode::unavailable, "no node has written its URL to " + url_file);
  auto http = std::make_unique<httplib::ClientImpl>(address->host, address->port);
#ifdef CPPHTTPLIB_OPENSSL_SUPPORT
  if (url.starts_with("https:")) {
    http = std::make_unique<httplib::SSLClient>(address->host, address->port);
    // The request has no secret, and the certificate need not name this address.
    http->enable_server_certificate_verification(false);
  }
#endif
  std::signal(SIGPIPE, SIG_IGN);
  http->set_connection_timeout(std::chrono::seconds(2));
  http->set_read_timeout(std::chrono::seconds(5));
  const auto answer = http->Get("/readyz");
  if (!answer) return fail(ErrorCode::unavailable, url + " does not answer");
  if (answer->status != 200) return fail(ErrorCode::unavailable, answer->body);
  return {};
}

}  // namespace coterie::admin
