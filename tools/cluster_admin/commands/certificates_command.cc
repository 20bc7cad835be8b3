#include <algorithm>
#include <array>
#include <cctype>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include "base/env/posix/paths.h"
#include "base/env/tls/pem_content.h"
#include "tools/cluster_admin/certificates/certificates.h"
#include "tools/cluster_admin/certificates/pem_files.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/views/json.h"

namespace coterie::admin_tool {
namespace {

constexpr int authority_days = 3650;
constexpr int certificate_days = 730;
constexpr int certificate_days_most = 36500;
constexpr std::size_t certificate_name_bytes = 64;  // the longest name that X.509 allows

struct CertificatesOptions {
  std::string action;
  std::string name;
  std::string cluster;
  std::string directory = "certificates";
  std::vector<std::string> hosts;
  int days = 0;  // how long the certificate is valid; 0 means the default
  bool renews = false;

  [[nodiscard]] bool is_for_authority() const { return action == "init"; }
  [[nodiscard]] bool is_for_node() const { return action == "issue"; }
  [[nodiscard]] std::filesystem::path authority_file(const char* ending) const {
    return std::filesystem::path(directory) / (std::string("authority") + ending);
  }
  /// Returns the path of the key or certificate that the command makes.
  [[nodiscard]] std::filesystem::path file(const char* ending) const {
    if (is_for_authority()) return authority_file(ending);
    return std::filesystem::path(directory) / ((is_for_node() ? "node-" : "user-") + name + ending);
  }
};

/// Returns an error message if the command line is invalid, otherwise an empty string.
std::string mistake_in(const CertificatesOptions& own) {
  const auto is_name = [](const std::string& text, auto is_allowed) {
    return !text.empty() && text.size() <= certificate_name_bytes &&
           std::ranges::all_of(text, is_allowed);
  };
  if (own.days < 0 || own.days > certificate_days_most) {
    return "--days must be from 1 to " + std::to_string(certificate_days_most);
  }
  if (own.directory.empty()) return "--directory must not be empty";
  if (!own.hosts.empty() && !own.is_for_node()) return "--host is only for `issue`";
  if (own.is_for_authority()) {
    if (!own.name.empty() || own.renews) return "`init` takes no NAME and no --renew";
    if (is_name(own.cluster, [](char c) { return c > ' ' && c <= '~'; })) return "";
    return "`init` needs --cluster NAME, with the cluster.name in the nodes' configuration";
  }
  if (!own.cluster.empty()) return "--cluster is only for `init`";
  const auto fits_file_name = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_' || c == '@';
  };
  if (is_name(own.name, fits_file_name)) return "";
  return "`" + own.action + "` needs a NAME of 1 to 64 letters, digits and the signs . - _ @";
}

/// Returns the validity period of a new certificate. Its start is backdated by one day, so that
/// machines whose clocks are behind accept the certificate.
Validity validity_of(const CertificatesOptions& own) {
  constexpr std::time_t day = 86400;
  const std::time_t now = std::time(nullptr);
  const int usual = own.is_for_authority() ? authority_days : certificate_days;
  return {.from = now - day, .until = now + day * (own.days == 0 ? usual : own.days)};
}

bool is_path_taken(const std::filesystem::path& path) {
  std::error_code ignored;
  return std::filesystem::exists(std::filesystem::symlink_status(path, ignored));
}

Result<CertificateFacts> read_certificate_file(const std::filesystem::path& path) {
  const auto text = read_pem_file(path);
  if (!text) return std::unexpected(text.error());
  auto facts = read_certificate(*text);
  if (!facts) facts.error().message = path.string() + ": " + facts.error().message;
  return facts;
}

Result<void> write_authority(const CertificatesOptions& own) {
  if (is_path_taken(own.file(".key")) || is_path_taken(own.file(".crt"))) {
    return fail(ErrorCode::refused, own.directory +
                                        " has an authority already, which stays as it is. For a "
                                        "new one, give another --directory");
  }
  const auto authority = make_authority(own.cluster, validity_of(own));
  if (!authority) return std::unexpected(authority.error());
  if (auto made = make_pem_directory(own.directory); !made) return made;
  if (auto written = write_key_file(own.file(".key"), authority->key); !written) return written;
  return write_certificate_file(own.file(".crt"), authority->certificate);
}

Result<Authority> read_authority(const CertificatesOptions& own) {
  const auto certificate = read_pem_file(own.authority_file(".crt"));
  if (!certificate) {
    return fail(ErrorCode::not_found,
                certificate.error().message +
                    "\nGive the --directory of the authority, or make one: cluster-admin "
                    "certificates init --cluster NAME");
  }
  if (const auto facts = read_certificate(*certificate);
      facts && facts->until <= std::time(nullptr)) {
    return fail(ErrorCode::refused, "the authority has expired; make one in another --directory");
  }
  const auto key = read_pem_file(own.authority_file(".key"));
  if (!key) return std::unexpected(key.error());
  if (const auto why = pem_misfit(*certificate, PemKind::certificate)) {
    return fail(ErrorCode::invalid_argument, own.authority_file(".crt").string() + " " + *why);
  }
  if (const auto why = pem_misfit(*key, PemKind::private_key)) {
    return fail(ErrorCode::invalid_argument,
                "cannot read the key: " + own.authority_file(".key").string() + " " + *why);
  }
  return Authority{.certificate = *certificate, .key = *key};
}

Result<std::vector<std::string>> hosts_to_certify(const CertificatesOptions& own) {
  auto hosts = own.hosts;
  if (!own.is_for_node()) return hosts;
  if (hosts.empty() && own.renews) {
    const auto before = read_certificate_file(own.file(".crt"));
    if (!before) return fail(before.error().code, before.error().message + "; give --host");
    return before->hosts;
  }
  if (hosts.empty()) hosts.push_back(own.name);
  // Tools on the node's own machine connect to a loopback address.
  for (const char* host : {"localhost", "127.0.0.1", "::1"}) {
    if (std::ranges::find(hosts, host) == hosts.end()) hosts.emplace_back(host);
  }
  return hosts;
}

Result<void> write_issued(const CertificatesOptions& own) {
  const auto authority = read_authority(own);
  if (!authority) return std::unexpected(authority.error());
  const auto key_file = own.file(".key");
  if (!own.renews && is_path_taken(key_file)) {
    return fail(ErrorCode::refused, key_file.string() +
                                        " exists, and a key is never overwritten. Add --renew for "
                                        "a new certificate with this key, or move the file away");
  }
  const auto key = own.renews ? read_pem_file(key_file) : make_private_key();
  if (!key) return std::unexpected(key.error());
  const auto hosts = hosts_to_certify(own);
  if (!hosts) return std::unexpected(hosts.error());
  const Holder holder{.kind = own.is_for_node() ? Holder::Kind::node : Holder::Kind::user,
                      .name = own.name,
                      .hosts = *hosts,
                      .key = *key};
  const auto certificate = issue_certificate(*authority, holder, validity_of(own));
  if (!certificate) return std::unexpected(certificate.error());
  if (!own.renews) {
    if (auto written = write_key_file(key_file, *key); !written) return written;
  }
  return write_certificate_file(own.file(".crt"), *certificate);
}

std::string path_for_shell(const std::filesystem::path& path) {
  std::string out = "'";
  for (const char c : std::filesystem::absolute(path).string()) {
    out += c == '\'' ? R"('\'')" : std::string(1, c);
  }
  return out + "'";
}

/// Returns instructions that tell the user what to do with the new files.
std::string next_steps(const CertificatesOptions& own) {
  if (own.is_for_authority()) {
    return "Whoever has authority.key can enter the cluster. No node needs it: keep it elsewhere.\n"
           "Next, for each node: cluster-admin certificates issue NAME --host HOST" +
           (own.directory == CertificatesOptions().directory
                ? ""
                : " --directory " + path_for_shell(own.directory));
  }
  if (!own.is_for_node()) {
    return "The tools log in as " + own.name + " with these variables:\n" +
           "\nexport COTERIE_TLS_AUTHORITY=" + path_for_shell(own.authority_file(".crt")) +
           "\nexport COTERIE_TLS_CERTIFICATE=" + path_for_shell(own.file(".crt")) +
           "\nexport COTERIE_TLS_KEY=" + path_for_shell(own.file(".key"));
  }
  if (own.renews) return "Copy the certificate to the node, which takes it within seconds.";
  const std::string there = "\"/etc/coterie/node-" + own.name;
  return "Copy both files and authority.crt to /etc/coterie on the node. The key must belong to "
         "the\nuser who runs coterie-node. Add these lines to the node's configuration:\n\n"
         "[tls]\ncertificate = " +
         there + ".crt\"\nkey = " + there + ".key\"\nauthority = \"/etc/coterie/authority.crt\"";
}

void show_certificate(const Options& options, const CertificatesOptions& own,
                      const CertificateFacts& facts) {
  if (options.json) {
    const Json document = {{"format", 1},
                           {"action", own.action},
                           {"certificate", own.file(".crt").string()},
                           {"key", own.file(".key").string()},
                           {"authority", own.authority_file(".crt").string()},
                           {"cluster", facts.cluster},
                           {"hosts", facts.hosts},
                           {"expires_ms", facts.until * 1000}};
    std::printf("%s\n", document.dump().c_str());
    return;
  }
  std::tm until{};
  std::array<char, 16> date{};
  std::strftime(date.data(), date.size(), "%F", gmtime_r(&facts.until, &until));
  std::string hosts;
  for (const auto& host : facts.hosts) hosts += (hosts.empty() ? "\nhosts        " : ", ") + host;
  std::printf("certificate  %s\nkey          %s\ncluster      %s%s\nexpires      %s\n\n%s\n",
              own.file(".crt").c_str(), own.file(".key").c_str(), facts.cluster.c_str(),
              hosts.c_str(), date.data(), next_steps(own).c_str());
}

int run_certificates(const Options& options, const CertificatesOptions& own) {
  if (const auto mistake = mistake_in(own); !mistake.empty()) return usage_error(options, mistake);
  if (auto fit = check_directory_argument(own.directory); !fit) {
    return complain(options, exit_degraded, fit.error());
  }
  const auto written = own.is_for_authority() ? write_authority(own) : write_issued(own);
  if (!written) {
    const bool is_wrong_input = written.error().code == ErrorCode::invalid_argument;
    return complain(options, is_wrong_input ? exit_usage : exit_degraded, written.error());
  }
  const auto facts = read_certificate_file(own.file(".crt"));
  if (!facts) return complain(options, exit_degraded, facts.error());
  show_certificate(options, own, *facts);
  return exit_well;
}

void declare_certificates(OptionList& list, CertificatesOptions& own) {
  list.add("ACTION", own.action,
           "init: make the cluster's authority; issue: make the key and certificate of a node; "
           "issue-user: make those of a user",
           {.is_required = true, .choices = {"init", "issue", "issue-user"}});
  list.add("NAME", own.name, "name of the node or user");
  list.add("--cluster", own.cluster, "for init: the cluster.name in the nodes' configuration");
  list.add("--directory", own.directory, "the directory of the authority and of all new files");
  list.add("--host", own.hosts,
           "for issue: the names and IP addresses at which others reach the node; NAME if not "
           "given; loopback is always included");
  list.add("--days", own.days,
           "how long the certificate is valid; " + std::to_string(certificate_days) +
               " if not given, and " + std::to_string(authority_days) + " for init");
  list.add_flag("--renew", own.renews, "keep the key and the hosts, and replace the certificate");
}

}  // namespace

Command certificates_command() {
  return command_with<CertificatesOptions>(
      {.name = "certificates",
       .summary = "Make an authority, and TLS certificates for nodes and users",
       .details = "The command only writes files, and asks no node. It never overwrites a key. "
                  "docs/guides/install.md shows all steps.",
       .examples = R"(
  cluster-admin certificates init --cluster shop
                                              make the authority in ./certificates
  cluster-admin certificates issue one --host 10.0.0.1
                                              make the key and certificate of a node
  cluster-admin certificates issue-user backup
                                              let a user log in without a password)",
       .logs_in = false},
      declare_certificates, run_certificates);
}

}  // namespace coterie::admin_tool
