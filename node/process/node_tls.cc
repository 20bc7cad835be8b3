#include "node/process/node_tls.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <filesystem>
#include <system_error>
#include <utility>

#include "base/env/posix/paths.h"
#include "base/env/posix/secret_file.h"
#include "base/env/posix/system.h"
#include "base/env/tls/tls.h"
#include "base/limits/tls_limits.h"

namespace coterie {

Result<std::shared_ptr<Tls>> load_node_tls(const Config& config, Log* log, bool is_check) {
  if (config.tls.certificate.empty() && config.tls.public_certificate.empty()) return nullptr;
  const Announced doors = announced(config);
  auto tls = Tls::load({.authority = config.tls.authority,
                        .certificate = config.tls.certificate,
                        .key = config.tls.key,
                        .client_authority = config.tls.client_authority,
                        .cluster = config.cluster.name,
                        .hosts = {doors.peer.host, doors.gossip.host},
                        .oldest_version = config.tls.oldest_version,
                        .mode = config.tls.mode,
                        .public_certificate = config.tls.public_certificate,
                        .public_key = config.tls.public_certificate_key,
                        .public_ports = config.tls.public_ports,
                        .accepts_expired_public_certificate = !is_check,
                        .plain_from_localhost = config.tls.plain_from_localhost},
                       log);
  if (!tls) return fail(tls.error().code, "[tls]: " + tls.error().message);
  return tls;
}

std::shared_ptr<Tls> tls_at(std::string_view port, const std::shared_ptr<Tls>& tls) {
  return tls != nullptr && (tls->has_own_certificate() || tls->is_public(port)) ? tls : nullptr;
}

bool is_public_name(std::string_view port, Tls* tls, std::string_view host) {
  const Wildcards wildcards = port == "s3" ? Wildcards::are_literal : Wildcards::match;
  return tls != nullptr && tls->is_public_name(port, host, wildcards);
}

namespace {

void log_reload(const Result<void>& done, Tls& tls, Log& log) {
  if (!done)
    return log.error("tls", "this node keeps its old certificates: " + done.error().message);
  log.info("tls", "this node has read its certificates again");
  log_next_expiry(tls, log);
}

}  // namespace

Result<void> reload_node_tls(Tls& tls, Log& log) {
  auto done = tls.reload();
  log_reload(done, tls, log);
  return done;
}

std::optional<Result<void>> follow_node_tls(Tls& tls, Log& log) {
  if (!tls.is_reload_due()) return std::nullopt;
  const std::string known = tls.status().reload_error;
  auto done = tls.reload();
  if (!done && done.error().message == known) return std::nullopt;
  log_reload(done, tls, log);
  return done;
}

void log_next_expiry(Tls& tls, Log& log) {
  const auto all = tls.status().certificates;
  const auto next = std::ranges::min(all, {}, &TlsStatus::Certificate::expires);
  const WallTime now = SystemClock().wall_now();
  for (const auto& each : all) {
    const auto soon = each.what == "public_certificate" ? limits::tls_public_expiry_warning
                                                        : limits::tls_expiry_warning;
    if (each.expires - now <= soon) {
      log.warn("tls", expiry_words(each, now) + "; replace the file");
    } else if (each.what == next.what) {
      log.info("tls", expiry_words(each, now));
    }
  }
}

std::string expiry_words(const TlsStatus::Certificate& certificate, WallTime now) {
  const std::time_t seconds =
      std::chrono::floor<std::chrono::seconds>(certificate.expires).time_since_epoch().count();
  std::tm time{};
  ::gmtime_r(&seconds, &time);
  std::array<char, 64> date{};
  std::strftime(date.data(), date.size(), "%Y-%m-%d %H:%M UTC", &time);
  return "tls." + (certificate.what == "node" ? "certificate" : certificate.what) +
         (certificate.expires > now ? " expires on " : " has expired on ") + date.data();
}

void warn_of_permissions(const Config& config, const std::string& config_path, Log& log) {
  using std::filesystem::perms;
  for (const std::string& key : {config.tls.key, config.tls.public_certificate_key}) {
    if (const auto warning = secret_file_warning(key)) log.warn("tls", *warning);
  }
  for (const std::string& path : {config_path, config.node.data_directory}) {
    std::error_code missing;
    const perms mode = std::filesystem::status(path, missing).permissions();
    if (missing || (mode & perms::others_write) == perms::none) continue;
    log.warn("node", "every user may change this node's files; run: chmod o-w " + path);
  }
}

Result<void> check_node_paths(const Config& config) {
  for (const auto& [setting, fit] :
       {std::pair("node.data_directory: ", check_directory_path(config.node.data_directory)),
        std::pair("log.file: ", check_file_path(config.log.file)),
        std::pair("log.audit_file: ", check_file_path(config.log.audit_file))}) {
    if (!fit) return fail(fit.error().code, setting + fit.error().message);
  }
  return {};
}

}  // namespace coterie
