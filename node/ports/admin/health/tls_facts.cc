#include "node/ports/admin/health/tls_facts.h"

#include <chrono>
#include <string>

#include "node/ports/admin/metrics/metrics_page.h"
#include "node/process/node_tls.h"

namespace coterie::admin {

void judge_tls(const Facts& facts, std::vector<Problem>& out) {
  const auto add = [&](const char* code, const std::string& words) {
    out.push_back({Level::degraded, code,
                   "node " + short_name(facts.self) + words +
                       "; replace the file, and the node takes it within seconds",
                   facts.self});
  };
  for (const auto& certificate : facts.tls.certificates) {
    if (certificate.expires > facts.now) continue;
    add("certificate_expired", ": " + expiry_words(certificate, facts.now));
  }
  if (!facts.tls.reload_error.empty()) {
    add("tls_reload_failed", " cannot use its new certificate files, and may not start again: " +
                                 facts.tls.reload_error);
  }
}

void write_tls(Page& page, const TlsStatus& tls) {
  const std::string expiry = "tls_certificate_expiry_timestamp_seconds";
  page.head(expiry, "gauge",
            "Time when the first certificate of a file expires, in seconds since 1970.");
  for (const auto& [what, expires] : tls.certificates) {
    page.line(expiry, label("certificate", what),
              std::chrono::floor<std::chrono::seconds>(expires).time_since_epoch().count());
  }
  page.counter("tls_handshakes_total", "TLS handshakes that were completed.", tls.handshakes);
  page.counter("tls_refusals_total",
               "Connections that ended because TLS failed or was missing. The log says why.",
               tls.refused);
  page.counter("tls_plain_connections_total",
               "Connections without TLS that the node accepted in the modes accept and send.",
               tls.plain);
  page.gauge(
      "tls_reload_failed",
      "1 if the node refuses its changed certificate files and keeps the old ones, otherwise 0.",
      tls.reload_error.empty() ? 0 : 1);
}

}  // namespace coterie::admin
